"""Reads two shorthands: a node written as bare addresses, and the section `delegated`.

`delegated` is expanded into `zones` before anything else reads the configuration, so all later
checks use the paths of the long form. `WrittenPaths` maps those paths back to the file's lines.
"""

from typing import Any

from rrdns.config import scalars
from rrdns.config.document import InvalidValue, Path, Scalar, Tree
from rrdns.config.schema_reader import Finding, JsonSchema, Read, ValidationError, reshapes

DEFAULT_ROLE = "primary"
_TEXT: JsonSchema = {"type": "string"}
_TEXTS: list[JsonSchema] = [_TEXT, {"type": "array", "items": _TEXT, "minItems": 1}]


def _hosts_schema(mapping: JsonSchema) -> JsonSchema:
    host = {"anyOf": [{"type": "null"}, mapping["additionalProperties"]]}
    return {"anyOf": [*_TEXTS, {**mapping, "additionalProperties": host, "minProperties": 1}]}


@reshapes(lambda mapping: {"anyOf": [*_TEXTS, mapping]})
def node_forms(value: Any, read: Read) -> Any:
    """Read a node: a mapping, or an address or a list of addresses for the default role."""
    if not isinstance(value, Scalar | list):
        return read(value)
    try:
        return read({DEFAULT_ROLE: value})
    except ValidationError as error:
        # Error paths must match the file, so remove the parts that the shorthand omits: the role's
        # key, and the list index of a single address.
        start = 1 if isinstance(value, list) else 2
        findings = (each._replace(path=each.path[start:]) for each in error.findings)
        raise ValidationError(findings) from None


@reshapes(_hosts_schema)
def host_forms(value: Any, read: Read) -> Any:
    """Read `delegated.hosts`: a name, a list of names, or a mapping of names to host keys."""
    if isinstance(value, InvalidValue):
        return read(value)
    if not value:
        raise ValueError("the list is empty: write the MX host names, such as [mx1.example.com]")
    if isinstance(value, dict):
        return read({name: {} if keys is None else keys for name, keys in value.items()})
    hosts: dict[str, Any] = {}
    findings = []
    for index, item in enumerate(value if isinstance(value, list) else [value]):
        try:
            hosts[_new_name(item, hosts)] = {}
        except ValueError as error:
            findings.append(Finding((index,), "value", item, str(error)))
    if findings:
        raise ValidationError(findings)
    return read(hosts)


def _new_name(item: Any, hosts: dict[str, Any]) -> str:
    if isinstance(item, dict):
        raise ValueError(
            "must be a name: to give a host its own settings, write `hosts` as a mapping instead"
            " of a list"
        )
    name = scalars.text(item)
    if name in hosts:
        raise ValueError(f"{name} is listed twice: remove one")
    return name


class WrittenPaths:
    """Maps YAML paths of the expanded configuration back to the shorthand used in the file."""

    def __init__(self, tree: Tree) -> None:
        self._nodes = _section(tree, "nodes")
        hosts = _section(tree, "delegated").get("hosts")
        steps: dict[str, str | int]
        if isinstance(hosts, dict):
            steps = {name: name for name in hosts}
        else:
            items = hosts if isinstance(hosts, list) else [hosts]
            steps = {item.text: n for n, item in enumerate(items) if isinstance(item, Scalar)}
        zones = _section(tree, "zones")
        self.delegated_hosts = {name: ("delegated", "hosts", step) for name, step in steps.items()}
        self._delegated_zones = self.delegated_hosts.keys() - zones.keys()

    def __call__(self, path: Path) -> Path:
        """Return the path under which the value is written in the file."""
        match path:
            case ("nodes", name, "primary", *rest) if isinstance(
                self._nodes.get(name), Scalar | list
            ):
                return ("nodes", name, *rest)
            case ("zones", str(name), *rest) if name in self._delegated_zones:
                return _delegated_path(self.delegated_hosts[name], tuple(rest))
        return path


def _delegated_path(host: Path, in_zone: Path) -> Path:
    if not in_zone or in_zone[0] == "records":
        return (*host, *in_zone)
    if in_zone[0] == "hosts":
        return (*host, *in_zone[2:])
    # `nameservers` is a list in `delegated` but a mapping in a zone, so report its errors at the
    # list as a whole.
    return ("delegated", *(in_zone[:1] if in_zone[0] == "nameservers" else in_zone))


def _section(tree: Tree, key: str) -> dict[str | int, Tree]:
    section = tree.get(key)
    return section if isinstance(section, dict) else {}
