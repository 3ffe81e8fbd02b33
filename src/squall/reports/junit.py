"""The JUnit XML format, for runs and comparisons.

The reason of a case is both in the attribute `message` and in the element's text: Jenkins shows the one, GitLab the
other. Characters that XML does not allow are replaced.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final, Literal
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from squall.reports.document import printable

Colour = Literal["passed", "failure", "error", "skipped"]

_UNFIT: Final = re.compile(r"[^A-Za-z0-9_-]+")


@dataclass(frozen=True, slots=True, kw_only=True)
class Case:
    """A test case. `reason` is why it did not pass, `said` its output."""

    group: str
    name: str
    colour: Colour
    reason: str = ""
    said: str = ""


def suite_xml(
    title: str,
    cases: Sequence[Case],
    *,
    started_wall_ns: int,
    duration_s: float | None,
    facts: Mapping[str, str],
    output: Iterable[str],
) -> bytes:
    """A file with one suite; `facts` become its properties."""
    counted = Counter(case.colour for case in cases)
    numbers = {
        "tests": str(len(cases)),
        "failures": str(counted["failure"]),
        "errors": str(counted["error"]),
        "skipped": str(counted["skipped"]),
    }
    if duration_s is not None:
        numbers["time"] = f"{duration_s:.3f}"
    root = Element("testsuites", {"name": "squall"} | numbers)
    started = datetime.fromtimestamp(started_wall_ns // 1_000_000_000, tz=UTC)
    stamp = {"timestamp": started.strftime("%Y-%m-%dT%H:%M:%S")}
    suite = SubElement(root, "testsuite", {"name": f"squall: {printable(title)}"} | numbers | stamp)
    properties = SubElement(suite, "properties")
    for name, value in facts.items():
        if value:
            SubElement(properties, "property", {"name": name, "value": printable(value)})
    package = _UNFIT.sub("_", title)
    used: Counter[tuple[str, str]] = Counter()
    for case in cases:
        used[case.group, case.name] += 1
        again = used[case.group, case.name]
        name = case.name if again == 1 else f"{case.name} ({again})"
        _write_case(suite, case, {"classname": f"{package}.{case.group}", "name": name})
    SubElement(suite, "system-out").text = "\n".join(map(printable, output))
    indent(root)
    return bytes(tostring(root, encoding="utf-8", xml_declaration=True)) + b"\n"


def _write_case(suite: Element, case: Case, named: Mapping[str, str]) -> None:
    element = SubElement(suite, "testcase", {key: printable(value) for key, value in named.items()})
    if case.colour != "passed":
        attributes = {"message": printable(case.reason)}
        if case.colour != "skipped":
            attributes["type"] = f"squall.{case.group}"
        SubElement(element, case.colour, attributes).text = attributes["message"]
    if case.said:
        SubElement(element, "system-out").text = printable(case.said)
