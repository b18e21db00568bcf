"""Compares `check-config --diff` with what a real server answers before and after the reload."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import dns.rdatatype
import pytest
from support.machines.ports import free_port
from support.servers.control import Control
from support.servers.serving import rrdns, serving
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.asking import Dig

CONFIGURATION = """\
server:
  listen: ["127.0.0.1:PORT"]
  http: null
  control: control.sock
  state_directory: state
  udp_workers: 1
health: {check: none}
nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}
  server2: {primary: 192.0.2.21, secondary: 192.0.2.22}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    soa: {refresh: 7200}
    file: example.zone
    hosts:
      mx1: {role: primary}
      mx2: {role: secondary}
    records:
      www: {type: A, ttl: 300, values: [192.0.2.80, 192.0.2.81]}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    soa: {minimum: 60}
  hosted: {nameservers: [ns1.example.com, ns2.example.com], mx: [10 mx1.example.com]}
  parked: {nameservers: [ns1.example.com, ns2.example.com], mx: none}
domains:
  - {profile: default, file: domains.txt}
  - {profile: hosted, zone_files: "zones/*.zone"}
"""
FILES = {
    "example.zone": 'ftp 600 IN A 192.0.2.90\n@ 600 IN TXT "v=spf1 -all"\n',
    "domains.txt": "a.test\nb.test\n",
    "zones/shop.test.zone": "$TTL 1h\n@ SOA ns1.panel.test. hostmaster 1 7200 900 1209600 300\n"
    "@ NS ns1.panel.test.\n@ A 192.0.2.70\n",
}
OWN_NAMES = ["example.com."] + [
    f"{label}.example.com." for label in ("ns1", "ns2", "mx1", "mx2", "mx3", "www", "ftp", "new")
]
CUSTOMERS = ["a.test.", "b.test.", "c.test.", "shop.test."]
TYPES = ["SOA", "NS", "MX", "A", "AAAA", "TXT"]
SERVER2 = "  server2: {primary: 192.0.2.21, secondary: 192.0.2.22}\n"
SERVER3 = "  server3: {primary: 192.0.2.31, secondary: 192.0.2.32}\n"


class Edit(NamedTuple):
    """A replacement in a file. `named` has the customers that the summary names."""

    what: str
    old: str
    new: str
    file: str = "rrdns.yaml"
    named: tuple[str, ...] = ()


EDITS = [
    Edit("a record's value", "192.0.2.81", "192.0.2.82"),
    Edit("a new record", "records:\n", "records:\n      new: {type: TXT, value: two words}\n"),
    Edit("a record's TTL", "ttl: 300", "ttl: 120"),
    Edit("the zone's TTL", "    file:", "    ttl: 1800\n    file:"),
    Edit("a host's TTL", "{role: secondary}", "{role: secondary, ttl: 30}"),
    Edit("the zone file", "A 192.0.2.90", "AAAA 2001:db8::90", "example.zone"),
    Edit("a new node", SERVER2, SERVER2 + SERVER3),
    Edit("a removed node", SERVER2, ""),
    Edit("a renumbered node", "192.0.2.11", "192.0.2.13"),
    Edit("a new host", "hosts:\n", "hosts:\n      mx3: {role: secondary}\n"),
    Edit("a profile's MX", "20 mx2", "30 mx3"),
    Edit("a zone's SOA", "refresh: 7200", "refresh: 3600, retry: 600"),
    Edit("a profile's SOA", "minimum: 60", "minimum: 30, expire: 7d"),
    Edit("a removed host", "      mx2: {role: secondary, ttl: 30}\n", ""),
    Edit("a new customer", "b.test\n", "b.test\nc.test\n", "domains.txt", ("c.test.",)),
    Edit("a removed customer", "a.test\n", "", "domains.txt", ("a.test.",)),
    Edit("a parked zone", "profile: hosted", "profile: parked", named=("shop.test.",)),
]


class Site:
    """The files of a server, and the commands and queries of its operator."""

    def __init__(self, directory: Path, port: int) -> None:
        self.path, self.state = directory / "rrdns.yaml", directory / "state"
        self.control = Control(directory / "control.sock")
        self.port = port
        (directory / "zones").mkdir()
        self.path.write_text(CONFIGURATION.replace("PORT", str(port)))
        for name, text in FILES.items():
            (directory / name).write_text(text)

    def edit(self, old: str, new: str, file: str = "rrdns.yaml") -> None:
        path = self.path.parent / file
        assert path.read_text().count(old) == 1, old
        path.write_text(path.read_text().replace(old, new))

    def run(self, *words: str) -> dict[str, Any]:
        done = rrdns("-c", str(self.path), *words, "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout)

    def preview(self) -> dict[str, Any]:
        return self.run("check-config", "--diff")["diff"]

    def wait_until_saved(self) -> None:
        """Wait until the server has saved the files, so that the preview has no changes."""
        wait_until((self.state / "accepted.zip").exists, DEADLINE_SECONDS, "the saved copy")
        wait_until(lambda: self.preview()["changed"] is False, DEADLINE_SECONDS, "no changes")

    def reload(self) -> dict[str, Any]:
        reply = self.run("reload")
        self.wait_until_saved()
        return reply

    def answers(self) -> set[str]:
        """Return all records in zone-file text, with 0 as the serial, as in the preview."""
        dig, records = Dig("127.0.0.1", self.port), set()
        for name in OWN_NAMES + CUSTOMERS:
            for rrset in (each for rrtype in TYPES for each in dig.message(name, rrtype).answer):
                for rdata in rrset:
                    shown = rdata.replace(serial=0) if rdata.rdtype == dns.rdatatype.SOA else rdata
                    records.add(f"{rrset.name} {rrset.ttl} IN {rrset.rdtype.name} {shown}")
        return records


@pytest.fixture
def site(tmp_path: Path, port: int) -> Site:
    return Site(tmp_path, port)


@pytest.fixture
def running(site: Site) -> Iterator[Site]:
    with serving(site.path):
        site.wait_until_saved()
        yield site


def _owned_by(names: tuple[str, ...], records: set[str]) -> set[str]:
    return {record for record in records if record.split()[0] in names}


def _announced(
    diff: dict[str, Any], before: set[str], customers: list[str]
) -> tuple[set[str], set[str]]:
    """Return the records that go and come according to the preview.

    `customers` are the domains of the profile `default`.
    """
    removed, added = set(), set()
    for detail in diff["details"]:
        kind, name = detail["subject"].split()[:2]
        for records, lines in (removed, detail["removed"]), (added, detail["added"]):
            if kind == "profile":
                assert detail["subject"] == f"profile default, used by {len(customers)} domains"
                records |= {
                    re.sub(r"@|DOMAIN\.", domain, line) for domain in customers for line in lines
                }
            else:
                records |= {
                    line.replace("HOST.", f"{each}.").partition(" ; ")[0]
                    for each in detail["names"] or [name]
                    for line in lines
                }
        for line in detail["changed"]:
            if kind == "host" and (ttl := re.fullmatch(r"ttl: (\d+) -> (\d+)", line)):
                addresses = [record.split(maxsplit=2)[2] for record in _owned_by((name,), before)]
                removed |= {f"{name} {ttl[1]} {address}" for address in addresses}
                added |= {f"{name} {ttl[2]} {address}" for address in addresses}
    return removed, added


def test_the_preview_shows_exactly_the_answers_that_a_reload_changes(running: Site) -> None:
    before = running.answers()
    for edit in EDITS:
        running.edit(edit.old, edit.new, edit.file)
        diff = running.preview()
        assert (diff["changed"], diff["not_compared"]) == (True, []), edit.what
        assert running.answers() == before, edit.what

        assert diff["changes"] == running.reload()["changes"], edit.what
        after = running.answers()
        assert after != before, edit.what
        customers = running.path.with_name("domains.txt").read_text().split()
        removed, added = _announced(diff, before, [f"{name}." for name in customers])
        assert removed == before - after, edit.what
        assert added == after - before, edit.what
        named = [name for name in CUSTOMERS if name.removesuffix(".") in " ".join(diff["changes"])]
        assert tuple(named) == edit.named, edit.what
        before = after


def test_a_listed_domain_that_becomes_hosted_is_not_called_removed(running: Site) -> None:
    running.edit("a.test\n", "", "domains.txt")
    (running.path.parent / "zones/a.test.zone").write_text(FILES["zones/shop.test.zone"])
    assert running.preview()["changes"] == running.reload()["changes"] == ["zones: added a.test."]


def test_a_fetched_list_that_turns_unsigned_is_one_loss(site: Site) -> None:
    site.edit("  hosted: {", "  hosted: {dnssec: true, ")
    _add_source(site, "profile: hosted, command: {run: [echo, d.test]}")
    with serving(site.path):
        wait_until((site.state / "accepted.zip").exists, DEADLINE_SECONDS, "the saved copy")
        wait_until(
            lambda: site.run("check-config", "--diff", "--fetch")["diff"]["changed"] is False,
            DEADLINE_SECONDS,
            "the saved list",
        )
        site.edit("hosted, command", "default, command")
        for options, named in ([], "the domains of echo"), (["--fetch"], "d.test"):
            problems = site.run("check-config", "--diff", *options)["problems"]
            [text] = (each["message"] for each in problems if "signed" in each["message"])
            assert text.startswith(f"{named} would no longer be signed")


def test_a_comment_changes_nothing(running: Site) -> None:
    before = running.answers()
    running.edit("nodes:\n", "nodes:  # the filters\n")
    running.edit("a.test\n", "a.test  # since May\n", "domains.txt")
    running.edit("ftp", "; for uploads\nftp", "example.zone")
    diff = running.preview()
    assert (diff["changed"], diff["changes"], diff["details"]) == (False, [], [])
    assert running.reload()["changes"] == []
    assert running.answers() == before


def test_key_files_that_the_server_has_not_read_are_named(site: Site) -> None:
    keys = site.state / "keys"

    def is_named_after_an_edit() -> bool:
        # File times are coarse, so the first edit may seem no later than the reload.
        next(keys.glob("K*.key")).touch()
        return f"the DNSSEC keys in {keys}" in "".join(site.preview()["not_compared"])

    site.edit("    file:", "    dnssec: true\n    file:")
    with serving(site.path):
        site.wait_until_saved()
        wait_until(is_named_after_an_edit, DEADLINE_SECONDS, "the edited key to be named")
        site.reload()
        assert site.preview()["changed"] is False
    assert is_named_after_an_edit()


def test_a_pending_restart_is_repeated(running: Site) -> None:
    running.edit("udp_workers: 1", "udp_workers: 2")
    diff = running.preview()
    assert diff["changes"] == ["server: udp_workers changed, which takes effect after a restart"]
    assert diff["restart_needed"] == []
    assert running.reload()["changes"] == diff["changes"]

    running.edit("192.0.2.81", "192.0.2.82")
    diff = running.preview()
    text = rrdns("-c", str(running.path), "check-config", "--diff").stdout
    assert "  still waiting for a restart: server.udp_workers\n" in text
    reply = running.reload()
    assert diff["restart_needed"] == reply["restart_needed"] == ["server.udp_workers"]
    assert diff["changes"] == reply["changes"]


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("rrdns.yaml", "192.0.2.81", "192.0.2.82"),
        ("example.zone", "192.0.2.90", "192.0.2.91"),
        ("domains.txt", "b.test", "c.test"),
        ("zones/shop.test.zone", "192.0.2.70", "192.0.2.71"),
    ],
)
def test_a_revert_is_not_hidden_by_a_lagging_baseline(running, file, old, new):
    copies = running.state / "accepted.zip", *running.state.glob("sources/*")
    older = {path: path.read_bytes() for path in copies}
    running.edit(old, new, file)
    running.reload()
    running.edit(new, old, file)

    def gaps() -> list[str]:
        # The server may repair its copy at any time; the preview then shows the revert itself.
        for path, data in older.items():
            path.with_name("older").write_bytes(data)
            path.with_name("older").replace(path)
        diff = running.preview()
        assert diff["changed"] is not False
        return diff["not_compared"]

    [gap] = wait_until(gaps, DEADLINE_SECONDS, "a preview with the older copy")
    assert gap.startswith("the files that the server read last")
    assert running.run("reload")["changes"]


def test_renaming_a_drained_node_is_announced(running: Site) -> None:
    record = "mx1.example.com. 60 IN A 192.0.2.11"
    running.control.put("server1", "down")
    assert record not in running.answers()
    running.edit("server1:", "filter1:")
    diff = running.preview()
    assert any("192.0.2.11 is back in DNS" in line for line in diff["changes"])
    assert record not in running.answers()
    assert diff["changes"] == running.reload()["changes"]
    assert record in running.answers()


def _contents(directory: Path) -> dict[Path, tuple[bytes | None, int]]:
    """Return the bytes and the modification time of everything in a directory."""
    return {
        path: (path.read_bytes() if path.is_file() else None, path.stat().st_mtime_ns)
        for path in (directory, *directory.rglob("*"))
    }


def _add_source(site: Site, source: str) -> None:
    # Nothing listens at the primary's port.
    primaries = f"primaries: [{{address: 127.0.0.1, port: {free_port('127.0.0.1')}}}]"
    site.edit("domains:\n", f"domains:\n  - {{{source.replace('PRIMARIES', primaries)}}}\n")


SOURCES = [
    "names: [d.test]",
    "names: [d.test], PRIMARIES",
    "catalog: z.test, PRIMARIES",
    "api: true",
]


@pytest.mark.parametrize("source", SOURCES)
def test_a_preview_writes_nothing(site: Site, source: str) -> None:
    _add_source(site, source)
    directory = site.path.parent
    before = _contents(directory)
    done = rrdns("-c", str(site.path), "check-config", "--diff")
    assert (done.returncode, "cannot compare with" in done.stderr) == (2, True)
    site.run("check-config", "--from", str(site.path))
    assert not site.state.exists()
    assert _contents(directory) == before

    with serving(site.path):
        wait_until((site.state / "accepted.zip").exists, DEADLINE_SECONDS, "the saved copy")
        site.control.put("server1", "down")
        if "api" in source:
            assert rrdns("-c", str(site.path), "domain", "add", "d.test").returncode == 0
    site.edit("server1:", "filter1:")
    site.edit("a.test\n", "", "domains.txt")
    site.edit("    file:", "    dnssec: true\n    file:")
    before = _contents(directory)
    assert site.preview()["changed"] is True
    assert _contents(directory) == before
