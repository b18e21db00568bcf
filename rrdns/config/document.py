"""Parses YAML text into plain data, keeping the line and column of each value.

Each scalar keeps its source text. YAML 1.1 reads ``no`` as false and ``1:30`` as 90; here the
schema decides what a scalar means, and keys always stay text.
"""

import re
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from rrdns.config.yaml_hints import UNRENDERED, advice, join_surrogates, odd_key, odd_value
from rrdns.model.errors import Problem

# Fall back to the pure-Python loader if PyYAML was built without libyaml.
_Loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

Path = tuple[str | int, ...]

MAX_DEPTH = 32
MAX_CHARACTERS = 32 << 20
MAX_VALUES = 2_000_000
MAX_ALIASED = 1_000_000
# Towards the limit on values repeated by aliases, a long scalar counts as one extra value per this
# many characters.
_VALUE_CHARACTERS = 100
# Characters that YAML forbids. libyaml rejects them too, but with a less helpful message.
_UNPRINTABLE = re.compile("[\0-\x08\v\f\x0e-\x1f\x7f-\x84\x86-\x9f\ud800-\udfff\ufffe\uffff]")
_TAG = "tag:yaml.org,2002:"
_SCALARS = frozenset({"str", "int", "float", "bool", "null", "timestamp", "value"})


@dataclass(frozen=True, slots=True)
class Scalar:
    """A scalar's text in the file; `kind` is how YAML reads it (str, int, float, bool...)."""

    text: str
    kind: str


@dataclass(frozen=True, slots=True)
class InvalidValue:
    """A placeholder for an invalid value, so that later checks do not report its error again."""


Tree = Any
"""A parsed YAML value: None | Scalar | InvalidValue | list[Tree] | dict[str, Tree]."""


class Document:
    """A parsed YAML file: its tree of values, and their positions in the text.

    `unsure` is the set of top-level keys whose sections contain an unreadable value. If it
    contains ``""``, every section may be affected.
    """

    def __init__(self, file: str, root: yaml.Node | None) -> None:
        self.file = file
        self.tree: Tree = {}
        self.unsure = frozenset([""])
        self._root = root
        self._index: dict[int, dict[str, tuple[yaml.Node, yaml.Node]]] = {}

    def locate(self, path: Path) -> tuple[int, int, Path]:
        """Return the 1-based line and column of a path, and its longest prefix that exists.

        For a mapping or a list, the position is that of its key, if it has a key.
        """
        node = mark = self._root
        existing: list[str | int] = []
        for step in path:
            if step == 0 and isinstance(step, int) and not isinstance(node, yaml.SequenceNode):
                continue  # a single value is accepted as a list of one
            key, child = self._child(node, step)
            if child is None:
                break
            node = child
            mark = child if key is None or isinstance(child, yaml.ScalarNode) else key
            existing.append(step)
        return (*_mark(mark), tuple(existing))

    def locate_key(self, path: Path) -> tuple[int, int]:
        """Return the line and column of a path's last key, or of its nearest existing ancestor."""
        node = self._root
        for step in path[:-1]:
            if step != 0 or isinstance(node, yaml.SequenceNode):
                _, node = self._child(node, step)
        key, _ = self._child(node, path[-1])
        return _mark(key) if key is not None else self.locate(path)[:2]

    def is_blank(self, path: Path) -> bool:
        """Return whether a key is present with nothing after its colon, not even `null`."""
        node = self._root
        for step in path:
            _, node = self._child(node, step)
        return node is not None and node.start_mark.index == node.end_mark.index

    def _child(
        self, node: yaml.Node | None, step: str | int
    ) -> tuple[yaml.Node | None, yaml.Node | None]:
        if isinstance(node, yaml.MappingNode) and isinstance(step, str):
            if id(node) not in self._index:
                pairs = reversed(node.value)
                self._index[id(node)] = {str(k.value): (k, v) for k, v in pairs}
            return self._index[id(node)].get(step, (None, None))
        if isinstance(node, yaml.SequenceNode) and isinstance(step, int) and step < len(node.value):
            return None, node.value[step]
        return None, None


def _mark(node: yaml.Node | yaml.Event | None) -> tuple[int, int]:
    mark = None if node is None else node.start_mark
    return (1, 1) if mark is None else (mark.line + 1, mark.column + 1)


def path_text(path: Sequence[Hashable]) -> str:
    """Return a path as messages show it: ``zones.example.com.hosts."".addresses[0]``."""
    shown = ""
    for step in path:
        if isinstance(step, int):
            shown += f"[{step}]"
        else:
            text = str(step)
            plain = text and text.isprintable()
            shown += ("." if shown else "") + (text if plain else repr(text).replace("'", '"'))
    return shown


def read_document(file: str, text: str) -> tuple[Document, list[Problem]]:
    """Parse YAML text; the tree is ``{}`` if the text cannot be parsed at all."""
    document = Document(file, None)
    if len(text) > MAX_CHARACTERS:
        message = f"the file exceeds the size limit of {MAX_CHARACTERS >> 20} MiB"
        return document, [Problem(file, 1, 1, "", f"{message}: move domains to a list file")]
    bad = _UNPRINTABLE.search(text)
    if bad:
        line = text.count("\n", 0, bad.start()) + 1
        column = bad.start() - (text.rfind("\n", 0, bad.start()) + 1) + 1
        character = "a NUL byte" if bad[0] == "\0" else f"the control character U+{ord(bad[0]):04X}"
        return document, [
            Problem(file, line, column, "", f"{character} is not allowed here: remove it")
        ]
    try:
        if problem := _exceeded_limit(file, text):
            return document, [problem]
        # The C loader behaves as a SafeLoader, without being a subclass of it.
        root = yaml.compose(text, Loader=_Loader)
    except yaml.MarkedYAMLError as error:
        if "nesting depth" in str(error.problem) and error.problem_mark is not None:
            # libyaml fails at 1,000 levels of nesting before it yields any event. Parse the text up
            # to that point, so that our own depth check reports the error.
            return read_document(file, text[: error.problem_mark.index])
        if "Unicode character escape" in str(error.problem) and join_surrogates(text) != text:
            return read_document(file, join_surrogates(text))
        return document, [_syntax_problem(file, text, error)]
    if root is None:
        return document, [
            Problem(file, 1, 1, "", "the file is empty: it needs at least a `nodes` section")
        ]
    if not isinstance(root, yaml.MappingNode):
        message = "the file must be a mapping (server:, nodes:, zones: ...)"
        return document, [Problem(file, *_mark(root), "", message)]
    document = Document(file, root)
    converter = _Converter(document)
    tree = converter.convert(root, ())
    document.tree = {} if isinstance(tree, InvalidValue) else tree
    document.unsure = frozenset(converter.unsure)
    return document, converter.problems


@dataclass(slots=True)
class _Extent:
    """The number of values and of nesting levels in a value, with its aliases expanded."""

    values: int = 1
    levels: int = 0
    is_open: bool = False


def _exceeded_limit(file: str, text: str) -> Problem | None:
    """Return an error for the first size limit that a text exceeds, without expanding aliases."""
    parents = [_Extent()]
    anchors: dict[str | None, _Extent] = {}
    written = aliased = 0
    for event in yaml.parse(text, Loader=_Loader):
        if isinstance(event, yaml.ScalarEvent):
            written += 1
            values = 1 + len(event.value) // _VALUE_CHARACTERS
            if event.anchor is None and written <= MAX_VALUES:
                # Fast path: nearly all events are scalars without an anchor, which need no further
                # limit checks.
                parents[-1].values += values
                continue
            extent = anchors[event.anchor] = _Extent(values)
        elif isinstance(event, yaml.CollectionStartEvent):
            written += 1
            anchors[event.anchor] = _Extent(levels=1, is_open=True)
            parents.append(anchors[event.anchor])
            extent = _Extent(values=0)
        elif isinstance(event, yaml.CollectionEndEvent):
            extent = parents.pop()
            extent.is_open = False
        elif isinstance(event, yaml.AliasEvent):
            # An undefined alias is ignored here, because `yaml.compose` reports it later.
            extent = anchors.get(event.anchor, _Extent())
            aliased += extent.values
        else:
            continue
        parent = parents[-1]
        parent.values += extent.values
        if extent.levels >= parent.levels:
            parent.levels = extent.levels + 1
        if extent.is_open:
            message = "this YAML alias contains itself: write the value out"
        elif len(parents) - 1 + extent.levels > MAX_DEPTH:
            message = f"nested deeper than {MAX_DEPTH} levels: no setting is that deep"
        elif aliased > MAX_ALIASED:
            message = (
                f"the YAML aliases expand to more than the limit of {MAX_ALIASED:,} keys and values"
            )
        elif written > MAX_VALUES:
            message = f"the file exceeds the limit of {MAX_VALUES:,} keys and values"
        else:
            continue
        return Problem(file, *_mark(event), "", message)
    return None


def _syntax_problem(file: str, text: str, error: yaml.MarkedYAMLError) -> Problem:
    mark = error.problem_mark or error.context_mark
    line, column = (mark.line, mark.column) if mark else (0, 0)
    context = ""
    if error.context and error.context_mark and error.context_mark.line != line:
        context = f" ({error.context} that starts on line {error.context_mark.line + 1})"
    if "another document" in str(error.problem):
        return Problem(file, line + 1, column + 1, "", "a second document starts here: remove it")
    hint = advice(text, _Loader, str(error.problem), line, column)
    message = f"not valid YAML: {error.problem}{context}{hint}"
    return Problem(file, line + 1, column + 1, "", message)


def _is_placeholder(node: yaml.MappingNode) -> bool:
    """Return whether a mapping is a template's ``{{ name }}``: its only key is a mapping."""
    return bool(node.flow_style) and [type(key) for key, _ in node.value] == [yaml.MappingNode]


class _Converter:
    """Turns composed nodes into a tree and reports YAML that a configuration may not use."""

    def __init__(self, document: Document) -> None:
        self.document = document
        self.problems: list[Problem] = []
        self.unsure: set[str] = set()

    def convert(self, node: yaml.Node, path: Path) -> Tree:
        if isinstance(node, yaml.SequenceNode) and node.tag == _TAG + "seq":
            return [self.convert(item, (*path, n)) for n, item in enumerate(node.value)]
        if isinstance(node, yaml.MappingNode) and node.tag == _TAG + "map":
            if _is_placeholder(node):
                return self._broken(node, path, f"{{{{ }}}} {UNRENDERED}")
            return dict(self._pairs(node, path))
        kind = node.tag.removeprefix(_TAG)
        if isinstance(node, yaml.ScalarNode) and kind in _SCALARS:
            hint = None if node.style else odd_value(node.value)
            if hint is not None:
                return self._broken(node, path, hint)
            return None if kind == "null" else Scalar(node.value, kind)
        if kind == "merge":
            return self._broken(node, path, "put << in quotes if it is meant as text")
        shown = kind if kind != node.tag else node.tag
        return self._broken(node, path, f"the tag {shown} is not supported: remove it")

    def _pairs(self, node: yaml.MappingNode, path: Path) -> Iterator[tuple[str, Tree]]:
        first: dict[str, int] = {}
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                self._broken(key, path, "a key must be plain text, not a mapping or a list")
            elif key.tag == _TAG + "merge":
                self._broken(key, path, "merge keys (<<) are not supported: write the keys out")
            elif key.value == "" and not key.style:
                self._broken(key, path, 'the key is missing: write "" (in quotes) for the apex')
            elif not key.style and (hint := odd_key(key.value)):
                self._broken(key, path, hint)
            elif key.value in first:
                message = f"this key appears twice (first on line {first[key.value]}): remove one"
                self._broken(key, (*path, key.value), message)
            else:
                first[key.value] = key.start_mark.line + 1
                yield key.value, self.convert(value, (*path, key.value))

    def _broken(self, node: yaml.Node, path: Path, message: str) -> InvalidValue:
        line, column = _mark(node)
        self.unsure.add(str(path[0]) if path else "")
        self.problems.append(Problem(self.document.file, line, column, path_text(path), message))
        return InvalidValue()
