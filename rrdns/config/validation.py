"""Checks a document against the schema and turns the findings into plain messages.

A part with an error is left out and the checks continue with the rest, so that one run reports the
errors of the schema together with those of `resolve`.
"""

from dataclasses import dataclass
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from rrdns.config.document import Broken, Document, Path, Scalar, path_text, read_document
from rrdns.config.schema import DomainsModel, NodeModel, RootModel, root_model
from rrdns.config.schema_reader import Finding, Model, ValidationError
from rrdns.config.yaml_hints import odd_dash, unseen
from rrdns.model.errors import Problem
from rrdns.model.similar_names import near_names

_CONTAINERS = {"mapping": "a mapping of keys and values", "list": "a list"}
# Where one of these required keys is missing, Broken takes its place, so that the keys beside it
# are still checked.
_FILLED = ("nameservers", "mx")


@dataclass(frozen=True)
class Checked:
    """A configuration that was checked against the schema; `root` lacks the parts with errors."""

    document: Document
    root: RootModel
    problems: list[Problem]
    unsure: frozenset[str]


def check(file: str, text: str, item: type[DomainsModel] = DomainsModel) -> Checked:
    """Read a configuration's text and check it against the schema.

    `item` is the schema of each item of `domains`, with the kinds of sources that there are.
    """
    schema = root_model(item)  # type: ignore[arg-type]
    document, problems = read_document(file, text)
    unsure: set[str] = set()
    tree = document.tree
    unsure.update(RootModel.model_fields if "" in document.unsure else document.unsure)
    told = False
    while True:
        try:
            root = schema.model_validate(tree)
            break
        except ValidationError as error:
            # Each round leaves out a part, so the loop ends. Errors that only a later round finds
            # are consequences of that.
            findings = error.findings
        for finding in findings:
            path = finding.path
            if not told:
                problem = _problem(schema, document, finding)
                if problem is not None:
                    problems.append(problem)
            unsure.update(_unsure(path, finding.kind))
            if finding.kind != "missing":
                tree = _without(tree, path)
            elif path[-1] in _FILLED:
                tree = _changed(tree, path, Broken())
            else:
                tree = _without(tree, path[:-1])
        told = True
    return Checked(document, root, problems, frozenset(unsure))


def _unsure(path: Path, kind: str) -> set[str]:
    if not path or (len(path) == 1 and kind == "unknown"):
        return set(RootModel.model_fields)
    return {str(path[0])}


def _without(tree: Any, path: Path) -> Any:
    """Return the tree without the part at `path`, or without its whole list if it is an item."""
    path = _written(tree, path)
    while path and isinstance(path[-1], int):
        path = path[:-1]
    return _changed(tree, path, None)


def _written(tree: Any, path: Path) -> Path:
    """Return the path up to where a value stands for a mapping, such as an address alone."""
    here = tree
    for place, step in enumerate(path):
        if isinstance(here, dict):
            if step not in here:
                break  # a larger part around it was left out before
            here = here[step]
        elif isinstance(step, str):
            return path[:place]
        elif isinstance(here, list):
            here = here[step]
    return path


def _changed(tree: Any, path: Path, filler: Any) -> Any:
    """Return the tree with the part at `path` replaced, or left out if the filler is None."""
    step, rest = path[0], path[1:]
    if isinstance(step, int):
        if not isinstance(tree, list):
            return _changed(tree, rest, filler)
        return [_changed(item, rest, filler) if n == step else item for n, item in enumerate(tree)]
    if not isinstance(tree, dict) or (rest and step not in tree):
        return tree  # a larger part around it was left out before
    changed = dict(tree)
    if rest:
        changed[step] = _changed(tree[step], rest, filler)
    elif filler is None:
        changed.pop(step, None)
    else:
        changed[step] = filler
    return changed


def _problem(schema: type[RootModel], document: Document, finding: Finding) -> Problem | None:
    path = finding.path
    if isinstance(finding.value, Broken):
        return None
    if finding.kind == "unknown":
        line, column = document.locate_key(path)
        shown = path_text((*document.locate(path[:-1])[2], path[-1]))
        said = _unknown_key(_keys_at(schema, path[:-1]), str(path[-1]))
        return Problem(document.file, line, column, shown, said)
    if finding.kind == "missing":
        line, column, known = document.locate(path[:-1])
        shown = path_text(known)
        return Problem(document.file, line, column, shown, f"{path[-1]} is missing: it is required")
    line, column, known = document.locate(path)
    said = _message(finding)
    if finding.kind == "mapping" and finding.value is not None:
        keys = _keys_at(schema, path)
        if path[0] == "nodes" and keys == list(NodeModel.model_fields):
            keys.insert(0, "the node's roles (such as primary)")
        said += f": the keys here are {', '.join(keys)}" if keys else ""
    return Problem(document.file, line, column, path_text(known), said)


def _message(finding: Finding) -> str:
    path, kind, value, message = finding
    if kind == "value":
        if len(path) > 2 and path[0] == "nodes":
            message += _role_hint(str(path[2]), value)
        return message
    wanted = _CONTAINERS[kind]
    if value is None:
        return f"must be {wanted}; it is empty: fill it in or remove the key"
    found, first = "a single value", ""
    if isinstance(value, dict):
        found, first = "a mapping", next(iter(value), "")
    elif isinstance(value, list):
        found = "a list"
    else:
        first = value.text
    return f"must be {wanted}, not {found}{odd_dash(first) if kind == 'list' else ''}"


def _role_hint(role: str, value: Any) -> str:
    meant = near_names(role, NodeModel.model_fields, likeness=0.7)
    is_word = isinstance(value, Scalar) and value.text.isalpha()
    if role in NodeModel.model_fields or not (meant or is_word):
        return ""
    hint = f"; did you mean {meant[0]}?" if meant else ", such as primary: 192.0.2.11"
    return f" (every key but weight, tier, pool and health is a role{hint})"


def _unknown_key(keys: list[str], written: str) -> str:
    key, _, value = written.partition(":")
    if value and key in keys:
        return f"unknown key: put a blank after the colon: {key}: {value}"
    if slip := unseen(written):
        return f"unknown key: {slip}"
    meant = near_names(written, keys)
    if meant:
        return f"unknown key: did you mean {meant[0]}?"
    return f"unknown key: the keys here are {', '.join(keys)}"


def _keys_at(schema: type[RootModel], path: Path) -> list[str]:
    current: Any = schema
    for step in path:
        current = _stripped(current)
        if isinstance(current, type) and issubclass(current, Model):
            current = current.model_fields[str(step)].annotation
        else:
            current = get_args(current)[-1]
    # Where people choose the keys, there are none to tell.
    return list(getattr(_stripped(current), "model_fields", ()))


def _stripped(annotation: Any) -> Any:
    while get_origin(annotation) in (Annotated, Union, UnionType):
        annotation = get_args(annotation)[0]
    return annotation
