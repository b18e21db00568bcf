"""A resolver validates continuously during a key rollover, and while a zone becomes unsigned."""

from collections.abc import Callable
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.serving import rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

# rrdns also serves the parent of the zone whose key is rolled over, so the DS changes at the right
# moment.
CONFIGURATION = """\
server: {{listen: ["127.0.0.1:{port}"], http: null, control: control.sock, state_directory: .}}
health: {{check: none}}
nodes: {{server1: {{primary: 192.0.2.11}}, server2: {{primary: 192.0.2.12}}}}
zones:
  example.com:
    dnssec: true
    ttl: 1s
    nameservers: {{ns1: 127.0.0.1}}
  mail.example.com:
    dnssec: true
    ttl: 1s
    nameservers: {{ns1.example.com.: []}}
    hosts: {{mx1: {{role: primary, ttl: 1s}}}}
"""
UNBOUND = """\
server:
  interface: 127.0.0.1@{resolver}
  do-daemonize: no
  use-syslog: no
  chroot: ""
  username: ""
  pidfile: ""
  module-config: "validator iterator"
  trust-anchor: "{anchor}"
  do-not-query-localhost: no
  val-log-level: 2
stub-zone:
  name: "example.com"
  stub-addr: 127.0.0.1@{port}
"""
ZONE, MX = "mail.example.com", "mx1.mail.example.com"


def test_a_roll_and_a_withdrawal_never_make_a_bogus_answer(tmp_path: Path) -> None:
    unbound, path = require_program("unbound"), tmp_path / "rrdns.yaml"
    port, resolver = free_port(), free_port()
    path.write_text(CONFIGURATION.format(port=port))

    def do(*words: str) -> str:
        done = rrdns("-c", str(path), "dnssec", *words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    with serving(path):
        text = UNBOUND.format(resolver=resolver, port=port, anchor=do("ds", "example.com").strip())
        (tmp_path / "unbound.conf").write_text(text)
        command = [unbound, "-d", "-c", str(tmp_path / "unbound.conf")]
        with background(command, tmp_path / "unbound.log") as program:
            program.wait_for_output("start of service")
            ask = Dig("127.0.0.1", resolver)

            def keys() -> set[str]:
                return set(ask(ZONE, "DNSKEY").values)

            def wait_for(is_there: Callable[[], bool], what: str, flags: set[str]) -> None:
                """Wait for a condition, asserting that all answers validate in the meantime."""

                def validated() -> bool:
                    for name, rrtype in ((MX, "A"), (MX, "MX"), (f"x.{MX}", "A"), (ZONE, "DNSKEY")):
                        reply = ask("+adflag", name, rrtype)
                        assert reply.status == ("NXDOMAIN" if name.startswith("x") else "NOERROR")
                        assert {"ad"} & reply.flags in ({"ad"}, flags), reply.text
                    return is_there()

                wait_until(validated, 60, what)

            (old,) = keys()
            do("roll", ZONE)
            wait_for(lambda: len(keys()) == 2, "the new key", {"ad"})
            wait_for(lambda: len(keys()) == 1, "the end of the roll", {"ad"})
            assert keys() != {old}
            do("withdraw", ZONE)
            wait_for(lambda: not keys(), "the unsigned zone", set())
            assert "ad" in ask("+adflag", ZONE, "DS").flags
            assert "ad" not in ask("+adflag", MX, "A").flags
