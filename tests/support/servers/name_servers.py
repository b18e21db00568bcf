"""An operator's name servers: rrdns peers, BIND and PowerDNS, with a panel and a shifted clock.

`NameServers` knows what the operator and the customers have asked for, and which DS records
resolvers may hold. `faults` compares that with the answers of every running server.
"""

import json
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import chain, product
from pathlib import Path

from rrdns.model.names import from_text
from support.machines.clock import Clock
from support.machines.hosts import Host, install_programs
from support.machines.processes import Background
from support.machines.programs import require_program
from support.machines.segment import segment
from support.servers import secondary_files
from support.servers.control import Control
from support.servers.forking import REPLACEMENTS, RRDNS, TIME_LIMITS, with_constants
from support.servers.validation import BadAnswerError, Client, signed_answer, validate
from support.waiting import DEADLINE_SECONDS, wait_until
from support.worlds.signing import WINDOWS

HOUR, DAY = 3600, 86400
# The clock jumps by less than the seven days for which signatures and a secondary's zones last.
LONGEST_JUMP_SECONDS = 6 * DAY + 12 * HOUR
DS_TTL_SECONDS = DAY
ADDRESSES = {
    "ns1": "198.51.100.1",
    "ns2": "198.51.100.2",
    "ns3": "198.51.100.3",
    "bind": "198.51.100.4",
    "powerdns": "198.51.100.5",
    "panel": "198.51.100.6",
}
SECONDARIES = ("bind", "powerdns")
MX_NAMES = ("mx1.example.com", "mx2.example.com")
HOSTED = "shop.test"
_SECRET = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
_ZONE = """\
$ORIGIN shop.test.
@ 300 SOA ns.panel.test. root {0} 7200 900 604800 300
@ 300 NS ns.panel.test.
@ 300 MX 10 mail.shop.test.
www 300 A 203.0.113.{0}
"""
# While the test waits, the clock runs this much faster, so that a secondary's back-off of minutes
# ends. A wait still ends before the SOA refresh of two hours could hide a missing NOTIFY.
_HASTE = 30
_WORKER = "rrdns.process.worker_process._COMMAND"
# These intervals are on the monotonic clock, which is not shifted.
_CONSTANTS = {
    "rrdns.features.dnssec.service._CLOCK_SECONDS": 0.2,
    "rrdns.features.dnssec.peer_keys._POLL_SECONDS": 3.0,
    "rrdns.features.dnssec.rollover_peers._POLL_SECONDS": 1.0,
    "rrdns.features.peers.service._TRANSFER_SECONDS": 3.0,
    "rrdns.features.secondaries.service._STEP_SECONDS": 3.0,
    _WORKER: REPLACEMENTS[_WORKER],
    **dict.fromkeys(TIME_LIMITS, DEADLINE_SECONDS),
}


class NameServers:
    """The machines, and what their answers should be.

    - `peers`: the rrdns servers in the configuration.
    - `delegated`: the servers in the parents' NS records.
    - `version`: a number that shows in the MX records, the MX hosts' addresses and the hosted zone.
    """

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        for program in ("named", "pdns_server", "sqlite3"):
            require_program(program)
        self.clock = Clock(directory)
        self.peers = ["ns1", "ns2"]
        self.delegated = [*self.peers, *SECONDARIES]
        self.version = 1
        self.by_api: list[str] = []
        self.listed: list[str] = []
        self._directory, self._stack, self._start = directory, stack, self.clock.now()
        # For each zone, its DS records and the time until which resolvers may hold them.
        self._ds: dict[str, dict[str, float]] = {}
        machines = {name: [f"{address}/24"] for name, address in ADDRESSES.items()}
        self._networks = stack.enter_context(segment(machines))
        self._client = stack.enter_context(closing(Client(self._networks["panel"])))
        self._programs: dict[str, Background] = {}
        install_programs(directory, [*with_constants(_CONSTANTS), *RRDNS])
        self.hosts: dict[str, Host] = {}
        for name in ("ns1", "ns2", "ns3"):
            host = Host(directory, name, self._networks[name], self.clock)
            stack.callback(host.kill)
            self.hosts[name] = host
        (directory / "panel").mkdir()
        web = [sys.executable, "-u", "-m", "http.server", "-d", str(directory / "panel"), "80"]
        self._run("panel", web).wait_for_output("Serving HTTP")

    def _run(self, name: str, command: list[str]) -> Background:
        command = self._networks[name].command(*command)
        program = Background(command, self._directory / f"{name}.log", self.clock.env)
        self._stack.callback(program.kill)
        self._programs[name] = program
        return program

    @property
    def day(self) -> float:
        """The days since the installation."""
        return (self.clock.now() - self._start) / DAY

    @property
    def running(self) -> list[Host]:
        """The rrdns servers that are running."""
        return [host for host in self.hosts.values() if host.is_running]

    @property
    def serving(self) -> list[str]:
        """The names of the delegated servers that are running."""
        return [one for one in self.delegated if one in SECONDARIES or self.hosts[one].is_running]

    @property
    def customers(self) -> list[str]:
        """The domains of today's customers."""
        return [*self.by_api, *self.listed, HOSTED]

    # --- what the operator sets up ---------------------------------------------------------------

    def configure(self, host: Host) -> None:
        """Write the current configuration and hosted zone to a server."""
        names = [f"{name}.example.com." for name in (*self.peers, *SECONDARIES)]
        config = {
            "health": {"check": "none"},
            "nodes": {"filter1": f"192.0.2.{self.version}"},
            "delegated": {"nameservers": names, "hosts": MX_NAMES, "dnssec": True},
            "profiles": {"default": {"nameservers": names, "mx": self._mx(), "dnssec": True}},
            "domains": [
                {"api": True},
                {"url": {"url": f"http://{ADDRESSES['panel']}/domains", "refresh": "3s"}},
                {"zone_files": "*.zone"},
            ],
            "peers": {
                "servers": [ADDRESSES[name] for name in self.peers],
                "secret_file": "peers.key",
            },
            "transfers": {
                "keys": {"fleet": {"secret_file": "fleet.key"}},
                "secondaries": [
                    *({"address": ADDRESSES[name], "key": "fleet"} for name in SECONDARIES),
                    {"address": ADDRESSES["powerdns"], "notify": False},
                ],
                "catalog": {"name": "catalog.example.com"},
            },
        }
        (host.etc / "rrdns.yaml").write_text(json.dumps(config, indent=2))
        (host.etc / f"{HOSTED}.zone").write_text(_ZONE.format(self.version))
        for name in ("fleet.key", "peers.key"):
            (host.etc / name).touch(0o600)
            (host.etc / name).write_text(_SECRET)
        self._stamp(*host.etc.iterdir())

    def _mx(self) -> list[str]:
        return [f"{self.version} {name}." for name in MX_NAMES]

    def _stamp(self, *paths: Path) -> None:
        # The kernel's clock is not shifted, and both rsync and HTTP go by a file's time.
        self.clock.put_forward(1)
        for path in paths:
            os.utime(path, (self.clock.now(),) * 2)

    def publish_list(self) -> None:
        """Put `listed` on the panel's web server."""
        draft = self._directory / "panel/draft"
        draft.write_text("".join(f"{name}\n" for name in self.listed))
        self._stamp(draft)
        draft.replace(draft.with_name("domains"))

    def start_secondaries(self) -> None:
        """Start BIND and PowerDNS from the shipped files, with all peers as their primaries."""
        commands = {}
        for kind in SECONDARIES:
            directory = self._directory / kind
            directory.mkdir()
            place = secondary_files.Place(
                ADDRESSES[kind], 53, ADDRESSES["ns1"], 53, _SECRET, directory
            )
            commands[kind] = secondary_files.command(kind, place)
        self._add_primary("ns2")
        # Otherwise BIND tries to refresh the root's keys after each jump of the clock.
        path = self._directory / "bind/named.conf"
        path.write_text(path.read_text().replace("notify no;", "notify no; dnssec-validation no;"))
        self._run("bind", [*commands["bind"], "-n", "1"])
        self._run("powerdns", commands["powerdns"])

    def add_primary(self, name: str) -> None:
        """Add a primary on the running secondaries."""
        self._add_primary(name)
        self._programs["bind"].send(signal.SIGHUP)

    def _add_primary(self, name: str) -> None:
        path, address = self._directory / "bind/named.conf", ADDRESSES[name]
        last = 'key "fleet"; }'
        path.write_text(path.read_text().replace(last, f'key "fleet"; {address} port 53 {last}'))
        update = f"UPDATE domains SET master = master || ',{address}:53' WHERE type = 'CONSUMER'"
        database = str(self._directory / "powerdns/pdns.sqlite3")
        self._networks["powerdns"].run("sqlite3", "-cmd", ".timeout 60000", database, update)

    def submit_ds(self, host: Host, *zones: str) -> None:
        """Give the parents the DS records that a server prints; the old ones stay in caches."""
        for zone in zones:
            (record,) = (
                line.partition(" DS ")[2]
                for line in host.run(f"rrdns dnssec ds {zone}").splitlines()
                if line.startswith(f"{zone}.")
            )
            expiry = self.clock.now() + DS_TTL_SECONDS
            cached = {ds: min(until, expiry) for ds, until in self._ds.get(zone, {}).items()}
            self._ds[zone] = cached | {record: float("inf")}

    # --- what resolvers get ----------------------------------------------------------------------

    def key_count(self, server: str, zone: str) -> int:
        """Return the number of a zone's keys on a server; 0 if it does not serve the zone."""
        try:
            return len(signed_answer(self._client.ask(ADDRESSES[server], zone, "DNSKEY"))[0])
        except BadAnswerError:
            return 0

    def settle_renewals(self) -> None:
        """Wait until the secondaries have each customer's last renewal, and none is due soon."""

        def renewals(ahead_seconds: int = 0) -> dict[str, int]:
            at = int(self.clock.now()) + ahead_seconds
            return {zone: WINDOWS.start(from_text(f"{zone}."), at) for zone in self.customers}

        # This wait and the next can each advance the clock by an hour.
        while renewals(3 * HOUR) != renewals():
            self.clock.put_forward(HOUR)
        renewed_at = renewals()

        def is_renewed(server: str, zone: str) -> bool:
            # A server that was outdated a moment ago has the same signatures, but a lower serial.
            try:
                (soa,), _ = signed_answer(self._client.ask(ADDRESSES[server], zone, "SOA"))
            except BadAnswerError:
                return False
            return soa.serial >= renewed_at[zone]

        places = list(product(SECONDARIES, self.customers))
        self.wait_for(lambda: [each for each in places if not is_renewed(*each)], "the renewals")

    def faults(self, server: str) -> Iterator[str]:
        """Describe a server's answers that are stale, or would not validate until the next jump."""
        ask = partial(self._client.ask, ADDRESSES[server])
        wanted = [
            *((name, name, "A", {f"192.0.2.{self.version}"}) for name in MX_NAMES),
            *((name, name, "MX", set(self._mx())) for name in self.customers),
            (HOSTED, f"www.{HOSTED}", "A", {f"203.0.113.{self.version}"}),
        ]
        for zone, name, rrtype, values in wanted:
            anchors = tuple(ds for ds, until in self._ds[zone].items() if until > self.clock.now())
            try:
                found = validate(ask(name, rrtype), ask(zone, "DNSKEY"), anchors)
            except BadAnswerError as error:
                yield f"{server}: {name}: {error}"
                continue
            now = self.clock.now()
            if not found.inception <= now <= found.expiration - LONGEST_JUMP_SECONDS:
                yield f"{server}: the signatures of {name} do not last: {found} at {now:.0f}"
            if found.values != values:
                yield f"{server}: {name} has {set(found.values)} instead of {values}"

    def wait_for(self, problems: Callable[[], object], what: str) -> None:
        """Wait until `problems` returns nothing; a failure shows its last result."""
        last, looked = None, time.monotonic()

        def is_solved() -> bool:
            nonlocal last, looked
            passed, looked = time.monotonic() - looked, time.monotonic()
            # A longer step could exceed TSIG's five minutes during a transfer.
            self.clock.put_forward(min(round(passed * _HASTE), 60))
            last = problems()
            return not last

        try:
            wait_until(is_solved, DEADLINE_SECONDS, what, pause_seconds=0.1)
        except AssertionError as error:
            raise AssertionError(f"day {self.day:.0f}, {self._directory}: {last}") from error

    def check(self) -> None:
        """Wait until every delegated server that is running has the right answers, and is healthy.

        A problem that stays in `/healthz` would send a page.
        """
        self.wait_for(
            lambda: next(chain.from_iterable(map(self.faults, self.serving)), None), "right answers"
        )
        self.wait_for(lambda: list(filter(None, map(self._problems, self.running))), "/healthz")

    def _problems(self, host: Host) -> list[str]:
        control = Control(host.path("/run/rrdns/control.sock"))
        if control.code("/healthz") == 200:
            return []
        return [host.name, *control.status()["troubles"]]

    def live_until(self, day: float) -> None:
        """Let the time pass, and check the answers before their signatures could expire."""
        while (left := round((day - self.day) * DAY)) > 0:
            self.clock.put_forward(min(left, LONGEST_JUMP_SECONDS))
            self.check()


@contextmanager
def name_servers(directory: Path) -> Iterator[NameServers]:
    """Make the machines, with nothing configured yet; needs root."""
    with ExitStack() as stack:
        yield NameServers(directory, stack)
