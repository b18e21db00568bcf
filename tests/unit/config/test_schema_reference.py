"""Tests that the configuration reference gives the right type and default for each key."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from support.wrong import wrong

from rrdns.config import schema, slow_checks
from rrdns.config.document import read_document
from rrdns.config.schema_reader import Model, ValidationError
from rrdns.features.domain_sources.schema import Item
from rrdns.features.secondaries import schema as transferschema

PAGE = (Path(__file__).parents[3] / "docs/configuration.md").read_text()
MODELS: dict[str, type[Model]] = {
    "server": schema.ServerModel,
    "server.log": schema.LogModel,
    "limits": schema.LimitsModel,
    "dnssec": schema.DnssecModel,
    "health": schema.HealthModel,
    "health.source": schema.SourceModel,
    "health.transaction": slow_checks.TransactionModel,
    "health.agent": slow_checks.AgentModel,
    "health.command": slow_checks.CommandModel,
    "nodes": schema.NodeModel,
    "zones": schema.ZoneModel,
    "soa": schema.SoaModel,
    "hosts": schema.HostModel,
    "records": schema.RecordModel,
    "profiles": schema.ProfileModel,
    "domains": Item,
    "transfers": transferschema.TransfersModel,
    "transfers.keys": transferschema.TsigKeyModel,
    "transfers.secondaries": transferschema.SecondaryModel,
    "transfers.catalog": transferschema.CatalogModel,
}
# The required keys of each section, which are added to the key under test.
REST = {
    "health.command": "run: [/bin/true]\n",
    "records": "type: A\n",
    "profiles": "nameservers: [ns1.example]\nmx: none\n",
    "transfers.keys": "secret_file: fleet.key\n",
    "transfers.catalog": "name: catalog.example\n",
}
# For each type named in the reference: example values that are accepted, and ones that are refused.
KINDS: dict[str, tuple[list[str], list[str]]] = {
    "": ([], ["nonsense"]),
    "IPv4 address": (["192.0.2.1"], ["example.com", '"2001:db8::1"']),
    "IPv6 address": (['"2001:db8::1"'], ["example.com", "192.0.2.1"]),
    "URL": (["{url: 'https://a.example'}"], ["{}"]),
    "address": (["192.0.2.1", '"2001:db8::1"'], ["example.com", "[192.0.2.1]"]),
    "address or list": (["192.0.2.1", '[192.0.2.1, "2001:db8::1"]'], ["example.com", "{}"]),
    "address or with or without a port": (["192.0.2.1", '"[::1]:53"'], ["example.com", "{}"]),
    "address with port": (['"127.0.0.1:80"', '"[::1]:80"'], ["127.0.0.1", "80", '"::1:80"']),
    "addresses with ports": (['["127.0.0.1:53"]', '"[::1]:53"'], ["[127.0.0.1]", "[53]"]),
    "arguments": (["[/bin/true]", "{run: [/bin/true]}"], ["/bin/true", "true", "[]", "{}"]),
    "boolean": (["true", "false"], ["1", "maybe", "[]"]),
    "command": (["{run: [/bin/true]}"], ["{}"]),
    "database": (["{url: 'sqlite:///a.db', query: select 1}"], ["{}"]),
    "duration": (["5", "5s", "2m", "1h", "1d"], ["soon", "-1s", "1 s", "[5s]"]),
    "group": (["adm"], ["a b", "[adm]"]),
    "host": (["mx1"], ["[mx1]"]),
    "host name": (["mx.example.com"], ["a b", "[mx.example.com]"]),
    "list": (["[a, b]"], []),
    "list of names": (["[a.example]"], ["{}"]),
    "list of these": (["[mx, records]", "[]"], ["{}", "[a]"]),
    "list of mappings": (["[]", "[{}]"], ["word", "{}", "[a]"]),
    "list of primaries": (["[]", "[{address: 192.0.2.1}]"], ["word", "{}", "[{}]"]),
    "mail address": (["postmaster@example.com"], ["[a@b.example]", "a b"]),
    "mapping": (["{}"], ["word", "[a]"]),
    "name": (["ns1"], ["[ns1]"]),
    "name and group": (["{name: catalog.example}"], ["{}", "word"]),
    "name or mail address": (["hostmaster", "a@b.example"], ["[hostmaster]"]),
    "names with addresses": (["{ns1: 192.0.2.1, ns2.a.example: []}"], ["{}", "ns1", "[ns1]"]),
    "network": (["192.0.2.0/24", "10.1.2.3"], ["example.com", "192.0.2.1/24", "[]"]),
    "networks": (["[192.0.2.0/24, 10.1.2.3]"], ["10.0.0.0/8", "[example.com]"]),
    "one value": (["x", "{a: b}"], []),
    "path": (["/a/b", "a.txt"], ['""', "[a]"]),
    "percentage": (["0%", "100%"], ["101%", "50 %"]),
    "records or list": (['"2 1 0 00"', '["2 0 0 00", {certificate: a.pem}]'], ["{}", "{file: x}"]),
    "record type": (["A", "TYPE65280"], ["[A]"]),
    "sample or list": (["gtube", "[gtube, eicar]"], ["spam", "{}"]),
    "size": (["1000000", "512KiB", "1GiB"], ["1 GiB", "1GB", "-1", "[1GiB]"]),
    "text": (["ns1", "some words"], ["yes", "[a]"]),
    "user": (["rrdns"], ["a b", "[rrdns]"]),
    "word": (["lab"], ["a b", "[[lab]]"]),
    "word or list": (["lab", "[lab, other]"], ["a b", "{}"]),
}
# The minimum of each TTL-like key. The reference gives these once, under "How values are written".
TTLS = {"ttl": 0, "ipv6_ttl": 0, "minimum": 0, "refresh": 1, "retry": 1, "expire": 1, "validity": 1}
# Defaults that the reference describes in words, each with the value that the schema has instead.
IN_WORDS: dict[str, Any] = {
    "the first name server": None,
    "`hostmaster` in the zone": None,
    "as `ttl`": None,
    "the zone's": None,
    "the zone's or profile's": None,
    "none, with a warning": {},
}


class Row(NamedTuple):
    """One row of a table of keys in the configuration reference."""

    section: str
    key: str
    kind: str
    default: str


def _rows() -> Iterator[Row]:
    for section in MODELS:
        found = re.search(rf"^##+ `{section}`\n(.*?)(?=^##|\Z)", PAGE, re.DOTALL | re.MULTILINE)
        assert found is not None
        for line in re.findall(r"^\| `\w+` \|.*$", found[1], re.MULTILINE):
            key, kind, default, _ = (cell.strip() for cell in line.strip("|").split("|"))
            yield Row(section, key.strip("`"), kind, default)


ROWS = {f"{row.section}: {row.key}": row for row in _rows()}


def read(row: Row, text: str) -> Any:
    """Parse `text` as the value of the row's key; raises an error if the schema refuses it."""
    rest = REST.get(row.section, "")
    text = f"{row.key}: {text}\n" + "".join(
        line for line in rest.splitlines(keepends=True) if not line.startswith(row.key)
    )
    document, problems = read_document("rrdns.yaml", text)
    if problems:
        raise ValueError(problems[0].message)
    return getattr(MODELS[row.section].model_validate(document.tree), row.key)


def accepts(row: Row, text: str) -> bool:
    """Return whether a key accepts a value."""
    try:
        read(row, text)
    except ValidationError, ValueError:
        return False
    return True


def test_the_page_has_all_tables() -> None:
    assert {(row.section, row.key) for row in ROWS.values()} == {
        (section, key) for section, model in MODELS.items() for key in model.model_fields
    }


def test_the_defaults_match_the_reference() -> None:
    assert wrong(ROWS, _check_default) == {}


def _check_default(row: Row) -> None:
    field = MODELS[row.section].model_fields[row.key]
    if row.default == "**required**":
        assert field.is_required()
    elif row.default in IN_WORDS:
        assert field.default == IN_WORDS[row.default]
    elif row.default == "":
        # If the reference gives no default, the key has none, or is a section with its own table.
        assert field.default is None or isinstance(field.default, Model)
    elif (row.section, row.key) == ("hosts", "pool"):
        # The default pool is filled in after parsing, because a host with `addresses` must not have
        # one.
        assert (row.default, field.default) == ("`default`", None)
    else:
        # Setting the documented default explicitly must equal omitting the key.
        written, default = read(row, row.default.strip("`")), field.default
        if row.key == "listen":
            # Compare listen addresses as text, to ignore the flag that marks an address as a
            # default.
            written, default = [*map(str, written)], [*map(str, default)]
        assert written == default


def test_null_is_taken_where_the_page_says() -> None:
    assert wrong(ROWS, _check_null) == {}


def _check_null(row: Row) -> None:
    default = MODELS[row.section].model_fields[row.key].default
    if row.default == "null" or row.kind.endswith(", or null"):
        assert read(row, "null") is None
    elif default is not ...:
        assert read(row, "null") == default
    elif row.key != "mx":
        assert not accepts(row, "null")


def test_the_types_match_the_reference() -> None:
    assert wrong(ROWS, _check_type) == {}


def _check_type(row: Row) -> None:
    parts = re.split(r", or | or |, ", row.kind.removesuffix(", or null"))
    words = [part.strip("`") for part in parts if part.startswith("`")]
    numbers = [match for part in parts if (match := re.fullmatch(r"(\d+) to (\d+)", part))]
    # Rejoin the remaining parts below, because a type such as "word or list" is a single entry of
    # KINDS.
    others = [part for part in parts if not part.startswith("`") and " to " not in part]
    taken, refused = KINDS[" or ".join(others)]
    for text in (*words, *taken):
        assert accepts(row, text), text
    for text in refused:
        assert not accepts(row, text), text
    for match in numbers:
        low, high = map(int, match.groups())
        assert [accepts(row, str(number)) for number in (low, high)] == [True, True]
        assert [accepts(row, str(number)) for number in (low - 1, high + 1)] == [False, False]
    if row.kind == "duration":
        ends = [("1ms", "0"), ("1d", "86401")]
        if row.key in TTLS:
            least, most = TTLS[row.key], 2**31 - 1
            ends = [(str(least), str(least - 1)), (str(most), str(most + 1)), ("1", "1500ms")]
        for inside, outside in ends:
            assert (accepts(row, inside), accepts(row, outside)) == (True, False)
