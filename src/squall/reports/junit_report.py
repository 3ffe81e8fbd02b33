"""The verdict as JUnit XML, for CI systems: a case for each judged bound.

The file reports a failure exactly if the exit code is not 0. GitLab and Jenkins both treat `<failure>` and `<error>` as
failed, but not `<skipped>`, so

- a required bound that failed is a failure; an unknown one is an error, because nothing was decided (112);
- a bound that is not required is passed or skipped, with the reason, whatever its result;
- two cases concern the run itself: that it was completed, and that it is valid. Otherwise they are errors;
- a failed stability check counts like the bound on all of them: it is skipped if none is required.

Names of cases contain no figures, so that a CI system can compare a bound between runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from squall.errors import ExitCode
from squall.findings.finding import finding_of
from squall.metrics.summary_document import Summary
from squall.record.run import RunRecord
from squall.record.verdicts import Judgement
from squall.reports.junit import Case, Colour, suite_xml
from squall.reports.wording import notes, verdict_sentence
from squall.verdict.readiness import STABILITY_CHECKS

_JUDGED_CODES: Final = frozenset((ExitCode.PASSED, ExitCode.FAILED, ExitCode.INVALID, ExitCode.UNKNOWN))
"""Exit codes of a judgement; any other means an error of the run itself."""

_CHECKS_MAX: Final = 1_000
"""With more stability checks than this only failed ones have a case, and at most so many."""


def junit_xml(record: RunRecord, summary: Summary) -> bytes:
    """The file: one suite, of one run."""
    judged = summary.verdict.judgements or ()
    cases = [*_of_the_run(record, summary), *map(_of_a_bound, judged), *_of_checks(record, judged)]
    return suite_xml(
        summary.name,
        cases,
        started_wall_ns=summary.started_wall_ns,
        duration_s=summary.duration_s,
        facts=_facts(record, summary),
        output=[verdict_sentence(record, summary), *notes(record, summary)],
    )


def _of_the_run(record: RunRecord, summary: Summary) -> Iterator[Case]:
    verdict = summary.verdict
    ended = verdict.exit_code is not None and verdict.exit_code in _JUDGED_CODES
    reason = "" if ended else verdict_sentence(record, summary)
    if not ended and verdict.stopped_by:
        reason = f"stopped by: {verdict.stopped_by}"
    yield Case(group="run", name="came to its end", colour="passed" if ended else "error", reason=reason)
    if verdict.valid is None:
        yield Case(group="run", name="is valid", colour="skipped", reason="not judged: there is no verdict")
    elif verdict.valid:
        yield Case(group="run", name="is valid", colour="passed", said="; ".join(verdict.warnings or ()))
    else:
        reasons = record.verdict.validity.reasons if record.verdict is not None else ()
        yield Case(
            group="run", name="is valid", colour="error", reason="; ".join(reasons) or "no reason given"
        )


def _of_a_bound(judged: Judgement) -> Case:
    bound = judged.bound.partition(" (")[0] if judged.source == "readiness" else judged.bound
    text = f"{judged.truth}: {'. '.join(filter(None, (judged.cause or judged.evidence, judged.advice)))}"
    reason = "" if judged.truth == "passed" else text if judged.required else f"not required; {text}"
    return Case(
        group=judged.source, name=f"{judged.name} {bound}", colour=_colour(judged), reason=reason, said=text
    )


def _of_checks(record: RunRecord, judged: Iterable[Judgement]) -> Iterator[Case]:
    """A case for each stability check. Whether a failed one matters depends on the bound on all of them."""
    bounds = (each for each in judged if (each.source, each.name) == ("readiness", STABILITY_CHECKS))
    bound = next(bounds, None)
    failed_is: Colour = "skipped" if bound is None else _colour(bound)
    names = {phase.id: phase.name for phase in record.phases}
    shown = record.checks
    if len(shown) > _CHECKS_MAX:
        shown = tuple(each for each in shown if not each.passed)[:_CHECKS_MAX]
    for each in shown:
        required = "" if failed_is != "skipped" else "not required; "
        yield Case(
            group="stability",
            name=f"check {each.index + 1} of {names.get(each.phase, each.phase)}",
            colour="passed" if each.passed else failed_is,
            reason="" if each.passed else f"{required}{finding_of(each).text}",
        )


def _colour(judged: Judgement) -> Colour:
    if judged.truth == "passed":
        return "passed"
    if not judged.required:
        return "skipped"
    return "failure" if judged.truth == "failed" else "error"


def _facts(record: RunRecord, summary: Summary) -> dict[str, str]:
    verdict = summary.verdict
    return {
        "run": summary.run_id,
        "squall": summary.squall_version,
        "seed": str(summary.seed),
        "outcome": verdict.outcome or "no verdict",
        "exit_code": "" if verdict.exit_code is None else str(verdict.exit_code),
        "test_environment": summary.test_environment,
        "command": record.header.command,
    }
