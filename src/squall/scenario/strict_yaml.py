"""Reads YAML for scenarios: plain data, with the line of every key.

Nothing is guessed. `on`, `off`, `yes`, `no`, dates and `1:30` stay text (YAML 1.2's core rules), a repeated key is a
mistake, tags and objects are refused, and anchors cannot expand a small file into a huge one. Messages name lines and
never quote them, because they may contain a secret.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any, NoReturn

import yaml

from squall.errors import ScenarioError
from squall.scenario.mistakes import Mistake, Path
from squall.scenario.text_files import yaml_advice
from squall.units import read_float

_VALUES_MAX = 100_000
_INT_DIGITS_MAX = 30


@dataclass
class YamlFile:
    """The content of a YAML text."""

    tree: Any
    lines: dict[Path, int]
    """The line, from 1, of every key and list item by its path."""
    mistakes: list[Mistake]


def read_yaml(text: str, *, shown_as: str) -> YamlFile:
    """The data of one YAML document; repeated keys are among its `mistakes`.

    Raises:
        ScenarioError: it is not YAML, or not plain data; `shown_as` is the file's name in the message.
    """
    try:
        documents = _documents(_Core(text))
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        where = f":{mark.line + 1}:{mark.column + 1}" if mark is not None else ""
        advice = yaml_advice(text, mark.line + 1) if mark is not None else ""
        raise ScenarioError(
            f"{shown_as}{where}: not valid YAML: {_without_quotations(error.problem or '')}{advice}"
        ) from None
    except yaml.reader.ReaderError as error:
        line = len(re.findall("\r\n|\r|\n", text[: error.position])) + 1
        character = f"U+{error.character:04X}"
        raise ScenarioError(
            f"{shown_as}:{line}: not valid YAML: it contains characters that text cannot have ({character})"
        ) from None
    except RecursionError:
        raise ScenarioError(f"{shown_as}: nested too deep to be a scenario") from None
    if len(documents) > 1:
        line = documents[1].start_mark.line + 1
        raise ScenarioError(
            f"{shown_as}:{line}: not valid YAML for one scenario: a second one begins after ---"
        )
    root = documents[0] if documents else None
    walk = _Walk(shown_as)
    tree = walk.value(root, (), ()) if root is not None else None
    return YamlFile(tree, walk.lines, walk.mistakes)


def _documents(parser: _Core) -> list[yaml.Node]:
    """The non-empty documents of a file."""
    documents = []
    while parser.check_node():
        node = parser.get_node()
        if node is not None and node.start_mark.index != node.end_mark.index:
            documents.append(node)
    return documents


class _Core(yaml.SafeLoader):
    """The parser with YAML 1.2's core rules for plain scalars, except octal and hexadecimal numbers.

    Three more rules of 1.2 that PyYAML does not follow: within braces, text without quotes may contain a `?`, as URLs
    do, and begin with `?` or `:`, as `::1` does; a tab separates like a space, except in the indentation.
    """

    yaml_implicit_resolvers = {}  # noqa: RUF012 - its base declares it so, and this class must not share it
    _in_plain = False

    def scan_plain(self) -> yaml.ScalarToken:
        """Plain text, in which a `?` is an ordinary character."""
        self._in_plain = True
        try:
            return super().scan_plain()
        finally:
            self._in_plain = False

    def peek(self, index: int = 0) -> str:
        """The character that decides the next token; `prefix` reads text itself."""
        character = super().peek(index)
        return "x" if self._in_plain and character == "?" else character

    def check_plain(self) -> bool:
        """Whether plain text begins here."""
        return super().check_plain() or (self.peek() in "?:" and not self._is_mark())

    def check_key(self) -> bool:
        """Whether a `?` here marks a key."""
        return super().check_key() and self._is_mark()

    def check_value(self) -> bool:
        """Whether a `:` here comes before a value."""
        return super().check_value() and self._is_mark()

    def _is_mark(self) -> bool:
        """Whether a `?` or `:` has its special meaning: before a blank or the end of a value, or, as in JSON, after a
        quote.
        """
        if self.peek(1) in "\0 \t\r\n\x85\u2028\u2029,[]{}":
            return True
        before = self.pointer - 1
        while before > 0 and self.buffer[before] in " \t":
            before -= 1
        return self.peek() == ":" and before >= 0 and self.buffer[before] in "\"']}"

    def scan_to_next_token(self) -> None:
        """Skip spaces, comments, line ends and tabs."""
        super().scan_to_next_token()
        while self.peek() == "\t" and not self._indents():
            self.forward()
            super().scan_to_next_token()

    def _indents(self) -> bool:
        """Whether a tab here is before the first setting of its line, outside of braces."""
        if self.flow_level:
            return False
        before = self.buffer[self.pointer - self.column : self.pointer]
        behind = re.compile(r"[ \t]*").match(self.buffer, self.pointer)
        is_blank = behind is not None and self.buffer[behind.end()] in "#\r\n\0"
        return not (before.strip() or is_blank)


for _tag, _pattern, _first in (
    ("null", r"~|null|Null|NULL|", ["~", "n", "N", ""]),
    ("bool", r"true|True|TRUE|false|False|FALSE", list("tTfF")),
    ("int", r"[-+]?(?:0|[1-9][0-9]*)", list("-+0123456789")),
    ("float", r"[-+]?(?:\.[0-9]+|(?:0|[1-9][0-9]*)(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?", list("-+.0123456789")),
    ("merge", r"<<", ["<"]),
):
    _Core.add_implicit_resolver(f"tag:yaml.org,2002:{_tag}", re.compile(rf"^(?:{_pattern})$"), _first)


@dataclass
class _Walk:
    """One walk over the nodes of a document."""

    shown_as: str
    lines: dict[Path, int] = field(default_factory=dict)
    mistakes: list[Mistake] = field(default_factory=list)
    values: int = 0

    def value(self, node: yaml.Node, path: Path, above: tuple[yaml.Node, ...]) -> Any:
        """The data of a node at a path; `above` are its parent nodes."""
        self.values += 1
        if self.values > _VALUES_MAX:
            self._refuse(node, f"more than {_VALUES_MAX:,} values")
        if node in above:
            self._refuse(node, "an anchor that contains itself")
        if isinstance(node, yaml.MappingNode):
            return self._mapping(node, path, (*above, node))
        if isinstance(node, yaml.SequenceNode):
            if node.tag != "tag:yaml.org,2002:seq":
                self._refuse(node, "a tag that is not supported")
            items = []
            for index, item in enumerate(node.value):
                self.lines[(*path, index)] = item.start_mark.line + 1
                items.append(self.value(item, (*path, index), (*above, node)))
            return items
        if isinstance(node, yaml.ScalarNode) and (unquoted := _unquoted(node)) is not None:
            meant, mistake = unquoted
            self.mistakes.append(Mistake(path, mistake))
            return meant
        return self._scalar(node)

    def _mapping(self, node: yaml.MappingNode, path: Path, above: tuple[yaml.Node, ...]) -> dict[str, Any]:
        if node.tag != "tag:yaml.org,2002:map":
            self._refuse(node, "a tag that is not supported")
        mapping: dict[str, Any] = {}
        merged: dict[str, Any] = {}
        for key_node, value_node in node.value:
            if not isinstance(key_node, yaml.ScalarNode):
                self._refuse(
                    key_node, "a key that is a list or a mapping; text that begins with { needs quotes"
                )
            if key_node.tag == "tag:yaml.org,2002:merge":
                several = isinstance(value_node, yaml.SequenceNode)
                for source in value_node.value if several else [value_node]:
                    # The first of several sources has priority, and a mapping's own keys override all.
                    merged = {**self._merged(source, path, above), **merged}
                continue
            key, line = key_node.value, key_node.start_mark.line + 1
            if key in mapping:
                self.mistakes.append(
                    Mistake((*path, key), f"given twice, first on line {self.lines[(*path, key)]}")
                )
            self.lines[(*path, key)] = line
            if path[-1:] != ("types",) and _has_no_colon(key_node, value_node):
                alone = len(node.value) == 1
                text = 'a placeholder needs quotes: "{column}"' if alone else "text with a comma needs quotes"
                self.mistakes.append(Mistake((*path, key), f"has no value; {text}"))
            mapping[key] = self.value(value_node, (*path, key), above)
        return {**merged, **mapping}

    def _merged(self, node: yaml.Node, path: Path, above: tuple[yaml.Node, ...]) -> dict[str, Any]:
        own = dict(self.lines)
        merged = self.value(node, path, above)
        self.lines.update(own)
        if not isinstance(merged, dict):
            self._refuse(node, "<< merges mappings only")
        return merged

    def _scalar(self, node: yaml.Node) -> Any:
        kind, text = node.tag.removeprefix("tag:yaml.org,2002:"), str(node.value)
        if kind == "null":
            return None
        if kind == "bool" and text.lower() in ("true", "false"):
            return text.lower() == "true"
        if kind in ("int", "float"):
            return self._number(node, kind, text)
        if kind not in ("str", "merge"):
            self._refuse(node, "a tag that is not supported; text that begins with ! needs quotes")
        try:
            # JSON writes an emoji as two escapes, one for each half.
            return text.encode("utf-16", "surrogatepass").decode("utf-16")
        except UnicodeDecodeError:
            self._refuse(node, "an escape that is half a character")

    def _number(self, node: yaml.Node, kind: str, text: str) -> int | float | str:
        try:
            if kind == "float":
                return read_float(text)
            return int(text) if len(text) <= _INT_DIGITS_MAX else text
        except ValueError:
            self._refuse(node, "no number where a tag demands one")

    def _refuse(self, node: yaml.Node, what: str) -> NoReturn:
        raise ScenarioError(f"{self.shown_as}:{node.start_mark.line + 1}: not plain YAML: {what}")


def _has_no_colon(key: yaml.Node, value: yaml.Node) -> bool:
    """Whether a key is alone in braces, like the end of a text that was split at its comma."""
    text = key.end_mark.buffer or ":"
    if value.start_mark.pointer < key.end_mark.pointer:  # an alias: its value was written before
        return False
    return ":" not in text[key.end_mark.pointer : value.start_mark.pointer]


def _unquoted(node: yaml.ScalarNode) -> tuple[str, str] | None:
    """Text with typographic quotes, or without the quotes that it needs: what was meant, and the mistake."""
    text = node.value
    if node.style is None and len(text) > 1 and text[0] in "“”„‘«" and text[-1] in "“”‘’»":
        return text[1:-1], f"is in typographic quotes ({text[0]}{text[-1]}): write plain ones around it"
    if node.style in ("|", ">") and not text.strip():
        return str(node.style), f"is empty: text that begins with {node.style} needs quotes"
    return None


def _without_quotations(problem: str) -> str:
    """The parser's message without quotations from the text; its own names for tokens stay."""
    return re.sub(r"(['\"])(?!<)(.{2,}?)\1", "…", problem)
