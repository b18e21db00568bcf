"""Hosted zones transferred from real primaries, with their MX records pointed at the filter."""

from contextlib import ExitStack
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest
from differential.questions import Question
from differential.replies import Client, Said, said
from support.machines.ports import free_port
from support.servers.primaries import Primary, primary
from support.servers.serving import configuration, rrdns, serving
from support.waiting import wait_until
from support.zones.owners import owned

pytestmark = pytest.mark.slow

DEADLINE_SECONDS = 60
SECRET = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
# BIND gets 127.0.0.1, because it listens only on addresses that are assigned to an interface.
ADDRESSES = {"knot": "127.0.0.71", "bind": "127.0.0.1", "powerdns": "127.0.0.73"}
SILENT = "127.0.0.74"
ZONE = """\
$TTL 300
@ SOA ns.panel.test. host.panel.test. 7 3600 1 1209600 60
@ NS ns.panel.test.
@ NS ns2.panel.test.
@ MX 10 mail
@ A 192.0.2.80
@ TXT "v=spf1 mx -all"
mail A 192.0.2.25
mail MX 5 mail
*.wild TXT "anything"
www CNAME @
deep.er.down AAAA 2001:db8::1
_sip._tcp SRV 10 20 5060 sip
sub NS ns.sub
ns.sub A 192.0.2.53
"""
TYPES = ("A", "AAAA", "MX", "NS", "SOA", "TXT", "CNAME", "SRV", "CAA", "TYPE65280")
NAMES = (
    "", "mail.", "www.", "a.wild.", "b.a.wild.", "wild.", "er.down.", "deep.er.down.", "no.",
    "_sip._tcp.", "_tcp.", "sub.", "x.sub.", "ns.sub.", "*.wild.", "no.www.",
)  # fmt: skip
# The size and seed of the random zones; a failure message includes the seed.
PLACES, SEED = 30, 1


class Estate:
    """An rrdns server, and Knot, BIND and PowerDNS as primaries, each with its own zone.

    `silent` is a fourth primary that sends no NOTIFY, and whose zone expires within seconds.
    """

    def __init__(self, directory: Path, port: int) -> None:
        self.directory, self.port = directory, port
        self.path = directory / "rrdns.yaml"
        self.places = {
            kind: self._place(kind, address, port, ZONE + owned(kind, PLACES, SEED).text)
            for kind, address in ADDRESSES.items()
        }
        timers = ZONE.replace("3600 1 1209600", "1 1 4")
        self.silent = self._place("silent", SILENT, free_port(), timers)
        items = []
        for place in (*self.places.values(), self.silent):
            is_listed = place.zone in ("bind.test", "silent.test")
            what = f"names: [{place.zone}]" if is_listed else f"catalog: {place.catalog}"
            server = f"{{address: {place.address}, port: {place.port}, key: panel}}"
            items.append(f"  - {{profile: default, {what}, primaries: {server}}}\n")
        text = configuration(
            listen=[f"127.0.0.1:{port}"], nodes={"server1": "127.0.28.1"}, directory=directory
        ).replace("state_directory: null", f"state_directory: {directory}")
        (directory / "panel.key").write_text(SECRET)
        keys = "transfers: {keys: {panel: {secret_file: panel.key}}}\n"
        self.path.write_text(text + "".join(items) + keys)

    def _place(self, kind: str, address: str, notified: int, text: str) -> Primary:
        own, zone = self.directory / kind, f"{kind}.test"
        own.mkdir()
        return Primary(
            address, free_port(address), f"127.0.0.1:{notified}", SECRET, own, zone,
            f"$ORIGIN {zone}.\n{text}",
        )  # fmt: skip

    def ask(self, name: str, rrtype: str) -> Said:
        """Query rrdns, and return the parsed reply."""
        with Client("127.0.0.1", self.port) as client:
            return said(client.ask(_query(name, rrtype), tcp=False))

    def data(self, name: str, rrtype: str) -> list[str]:
        """Return the records of an answer of rrdns, or its RCODE."""
        reply = self.ask(name, rrtype)
        return sorted(str(line) for line in reply.answer) or [str(reply.rcode)]

    def wait_for(self, name: str, rrtype: str, wanted: list[str]) -> None:
        """Wait for an answer of rrdns."""
        wait_until(
            lambda: self.data(name, rrtype) == wanted,
            DEADLINE_SECONDS,
            f"{wanted} for {name}; the logs are in {self.directory}",
        )


def _query(name: str, rrtype: str) -> bytes:
    return Question(name, rrtype, "plain", tcp=False).packet


@pytest.fixture
def estate(tmp_path: Path, port: int) -> Estate:
    return Estate(tmp_path, port)


def _filtered(zone: str) -> list[str]:
    return [f"{zone}. 3600 MX {10 * number} mx{number}.example.com." for number in (1, 2)]


def _comparable(reply: Said) -> Said:
    """Drop the optional records that BIND and Knot add, and BIND's RA flag."""
    reply = replace(reply, flags=reply.flags - {"RA"})
    if "AA" not in reply.flags:
        # Keep the additional section of a referral, which holds the glue.
        return reply
    reply = replace(reply, additional=frozenset())
    return replace(reply, authority=frozenset()) if reply.answer else reply


def test_hidden_primaries_are_answered_for_with_the_filter_in_front(estate: Estate) -> None:
    with ExitStack() as stack:
        running = stack.enter_context(serving(estate.path))
        # Before the first transfer, the MX records are served and other names get SERVFAIL.
        assert estate.data("bind.test", "MX") == _filtered("bind.test")
        assert estate.data("www.bind.test", "A") == ["2"]
        for kind, place in estate.places.items():
            stack.enter_context(primary(kind, place))
        silent = estate.silent
        with primary("knot", silent):
            estate.wait_for(f"mail.{silent.zone}", "A", [f"mail.{silent.zone}. 300 A 192.0.2.25"])
            # Without a NOTIFY, the change is found at the SOA refresh interval.
            silent.add(f"new.{silent.zone}. 60 IN A 192.0.2.99")
            estate.wait_for(f"new.{silent.zone}", "A", [f"new.{silent.zone}. 60 A 192.0.2.99"])
        for kind, place in estate.places.items():
            zone = place.zone
            estate.wait_for(f"mail.{zone}", "A", [f"mail.{zone}. 300 A 192.0.2.25"])
            assert estate.data(zone, "MX") == _filtered(zone)
            differences = []
            with (
                Client("127.0.0.1", estate.port) as ours,
                Client(place.address, place.port) as theirs,
            ):
                apexes = [f"{name}." for name in owned(kind, PLACES, SEED).names]
                # In PowerDNS's database, the name `both` also has a conflicting TXT record; only
                # that record is dropped.
                apexes += ["both."] * (kind == "powerdns")
                for name, rrtype in product((*NAMES, *apexes), TYPES):
                    query = _query(name + zone, rrtype)
                    one, other = (
                        _comparable(said(client.ask(query, tcp=False))) for client in (ours, theirs)
                    )
                    # The apex MX is expected to differ, since rrdns replaces it; `www` is a CNAME
                    # to the apex.
                    if one != other and not (rrtype == "MX" and name in ("", "www.")):
                        differences.append(f"{name}{zone} {rrtype}\nrrdns: {one}\n{kind}: {other}")
            assert not differences, "\n".join([f"seed {SEED}", *differences])
        # The primaries send NOTIFY long before the refresh is due. Knot and BIND then transfer only
        # the change (IXFR).
        for kind, place in estate.places.items():
            line = f"new.{place.zone}. 60 IN A 192.0.2.99"
            if kind == "powerdns":
                place.insert(line)
            else:
                place.add(line)
            estate.wait_for(f"new.{place.zone}", "A", [f"new.{place.zone}. 60 A 192.0.2.99"])
        running.wait_for_output("zone=knot.test. serial=8 kind=ixfr")
        running.wait_for_output("zone=bind.test. serial=8 kind=ixfr")
        shown = rrdns("-c", str(estate.path), "domain", "show", "bind.test").stdout
        assert "current, from 127.0.0.1:" in shown
        assert "`mx` in the SPF record now means" in shown
        # The silent primary's zone has expired by now, but its MX records are still served.
        estate.wait_for(f"www.{silent.zone}", "A", ["2"])
        assert estate.data(silent.zone, "MX") == _filtered(silent.zone)
    # After a restart, rrdns serves the saved zones even though the primaries are down.
    with serving(estate.path):
        assert estate.data(f"www.{silent.zone}", "A") == ["2"]
        for place in estate.places.values():
            assert estate.data(place.zone, "MX") == _filtered(place.zone)
            assert estate.data(f"new.{place.zone}", "A") == [f"new.{place.zone}. 60 A 192.0.2.99"]
