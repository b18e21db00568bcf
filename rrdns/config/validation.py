"""Validates a configuration against the schema, and turns the errors into plain messages.

Invalid values are dropped and validation continues with the rest, so that one run reports the
schema errors together with the errors of `resolve`.
"""

from dataclasses import dataclass
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from rrdns.config.document import Document, InvalidValue, Path, Scalar, path_text, read_document
from rrdns.config.schema import DomainsModel, NodeModel, RootModel, root_model
from rrdns.config.schema_reader import Finding, Model, ValidationError
from rrdns.config.template_leftovers import blank_switches, template_leftovers
from rrdns.config.yaml_hints import odd_dash, unseen
from rrdns.model.errors import Problem
from rrdns.model.similar_names import near_names

_CONTAINERS = {"mapping": "a mapping of keys and values", "list": "a list"}
# If one of these required keys is missing, it is set to InvalidValue, so that its sibling keys are
# still validated.
_FILLED = ("nameservers", "mx")


@dataclass(frozen=True)
class ValidatedConfig:
    """A configuration after schema validation; invalid values are omitted from `root`."""

    document: Document
    root: RootModel
    problems: list[Problem]
    unsure: frozenset[str]


def check(file: str, text: str, item: type[DomainsModel] = DomainsModel) -> ValidatedConfig:
    """Parse a configuration's text and validate it against the schema.

    `item` is the schema for the items of `domains`; it defines the available kinds of sources.
    """
    schema = root_model(item)  # type: ignore[arg-type]
    document, problems = read_document(file, text)
    unsure: set[str] = set()
    tree = document.tree
    unsure.update(RootModel.model_fields if "" in document.unsure else document.unsure)
    is_reported = False
    while True:
        try:
            root = schema.model_validate(tree)
            break
        except ValidationError as error:
            # Each round of validation drops the invalid values, so the loop ends. Only the first
            # round's errors are reported: later errors are side effects of the dropped values.
            findings = error.findings
        for finding in findings:
            path = finding.path
            if not is_reported:
                problem = _problem(schema, document, finding)
                if problem is not None:
                    problems.append(problem)
            unsure.update(_unsure(path, finding.kind))
            if finding.kind != "missing":
                tree = _without(tree, path)
            elif path[-1] in _FILLED:
                tree = _changed(tree, path, InvalidValue())
            else:
                tree = _without(tree, path[:-1])
        is_reported = True
    problems += template_leftovers(document)
    problems += blank_switches(document)
    return ValidatedConfig(document, root, problems, frozenset(unsure))


def _unsure(path: Path, kind: str) -> set[str]:
    if not path or (len(path) == 1 and kind == "unknown"):
        return set(RootModel.model_fields)
    return {str(path[0])}


def _without(tree: Any, path: Path) -> Any:
    """Return the tree without the value at `path`; for a list item, without the whole list."""
    path = _written(tree, path)
    while path and isinstance(path[-1], int):
        path = path[:-1]
    return _changed(tree, path, None)


def _written(tree: Any, path: Path) -> Path:
    """Truncate a path where the file uses a shorthand (such as an address) instead of a mapping."""
    here = tree
    for place, step in enumerate(path):
        if isinstance(here, dict):
            if step not in here:
                break  # a parent of this value was already dropped as invalid
            here = here[step]
        elif isinstance(step, str):
            return path[:place]
        elif isinstance(here, list):
            here = here[step]
    return path


def _changed(tree: Any, path: Path, filler: Any) -> Any:
    """Return the tree with the value at `path` replaced by `filler`, or removed if that is None."""
    step, rest = path[0], path[1:]
    if isinstance(step, int):
        if not isinstance(tree, list):
            return _changed(tree, rest, filler)
        return [_changed(item, rest, filler) if n == step else item for n, item in enumerate(tree)]
    if not isinstance(tree, dict) or (rest and step not in tree):
        return tree  # a parent of this value was already dropped as invalid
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
    if isinstance(finding.value, InvalidValue):
        return None
    if finding.kind == "unknown":
        line, column = document.locate_key(path)
        shown = path_text((*document.locate(path[:-1])[2], path[-1]))
        message = _unknown_key(_keys_at(schema, path[:-1]), str(path[-1]))
        return Problem(document.file, line, column, shown, message)
    if finding.kind == "missing":
        line, column, known = document.locate(path[:-1])
        shown = path_text(known)
        return Problem(document.file, line, column, shown, f"{path[-1]} is missing: it is required")
    line, column, known = document.locate(path)
    message = _message(finding)
    if finding.kind == "mapping" and finding.value is not None:
        keys = _keys_at(schema, path)
        message += f": the keys here are {', '.join(keys)}" if keys else ""
    return Problem(document.file, line, column, path_text(known), message)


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
    return f" (any key other than `weight`, `tier`, `pool` and `health` is read as a role{hint})"


def _unknown_key(keys: list[str], written: str) -> str:
    key, _, value = written.partition(":")
    if value and key in keys:
        return f"unknown key: put a space after the colon, as in `{key}: {value}`"
    if hint := unseen(written):
        return f"unknown key: {hint}"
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
    # A mapping with user-defined keys, such as `nodes`, has no keys to suggest.
    return list(getattr(_stripped(current), "model_fields", ()))


def _stripped(annotation: Any) -> Any:
    while get_origin(annotation) in (Annotated, Union, UnionType):
        annotation = get_args(annotation)[0]
    return annotation
