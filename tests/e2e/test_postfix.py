"""A real Postfix, with and without postscreen, passes all health checks and logs no complaint."""

import asyncio
import re
import socket
from collections.abc import Iterator
from dataclasses import replace

import pytest
from support.smtp.fake_servers import PATIENT
from support.smtp.postfix import HOST, RECIPIENT, Postfix, postfix
from support.smtp.tls import issued, trusted
from support.waiting import wait_until

from rrdns.model.targets import Check, ProbeResult, ProxyProtocol, Reason, Target
from rrdns.prober.probe import probe

# Matches Postfix's log messages about clients that talk early, disconnect or violate the protocol.
FAULTS = re.compile(
    r"warning|error|fatal|panic|PREGREET|PIPELINING|NON-SMTP|BARE NEWLINE|HANGUP|TIMEOUT|timeout"
    r"|lost connection|improper|too many errors|reject|refused"
)
# postscreen's greylisting: after its deep protocol tests, it defers a new client once with this
# reply.
GREYLISTED = "450 4.3.2 Service currently unavailable"
CHECKS = (Check.BANNER, Check.EHLO, Check.STARTTLS, Check.RCPT)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Postfix]:
    with pytest.MonkeyPatch.context() as patch, postfix(issued(HOST)) as running:
        patch.setenv("SSL_CERT_FILE", trusted(tmp_path_factory.mktemp("trust")))
        yield running


def ask(port: int, check: Check, address: str = "127.0.0.1", source: str | None = None) -> Target:
    settings = replace(
        PATIENT, port=port, check=check, recipient=RECIPIENT, verify=True, source_ipv4=source
    )
    return Target(address, settings, HOST)


def run(*targets: Target) -> list[ProbeResult]:
    async def all_at_once() -> list[ProbeResult]:
        return await asyncio.gather(*(probe(target, helo="probe.test") for target in targets))

    return asyncio.run(all_at_once())


def faults(server: Postfix) -> list[str]:
    return [line for line in server.log if FAULTS.search(line) and GREYLISTED not in line]


@pytest.mark.parametrize("address", ["127.0.0.1", pytest.param("::1", marks=pytest.mark.ipv6)])
def test_smtpd(server: Postfix, address: str) -> None:
    targets = [ask(server.plain, check, address) for check in CHECKS]
    results = run(*targets)
    assert [result.reason for result in results] == [Reason.OK] * 4
    assert [result.code for result in results] == [220, 250, 250, 250]
    assert [result.tls is not None for result in results] == [False, False, True, False]
    assert results[2].tls is not None
    assert (results[2].tls.version, results[2].tls.names) == ("TLSv1.3", (HOST,))
    server.wait_for(4, f"]: disconnect from unknown[{address}]")
    assert faults(server) == []


def test_smtpd_behind_a_balancer(server: Postfix) -> None:
    plain = ask(server.proxied, Check.EHLO)
    targets = [
        # The address published in DNS differs from the one that is health-checked.
        replace(
            plain,
            address="192.0.2.11",
            check_address="127.0.0.1",
            settings=replace(plain.settings, proxy_protocol=version),
        )
        for version in (ProxyProtocol.V1, ProxyProtocol.V2)
    ]
    assert [(result.reason, result.code) for result in run(*targets)] == [(Reason.OK, 250)] * 2
    assert faults(server) == []


def test_postscreen(server: Postfix) -> None:
    # Each check uses its own source address, so that postscreen treats each as a new client.
    targets = [
        ask(server.screened, check, source=f"127.0.0.{number}")
        for number, check in enumerate(CHECKS, start=21)
    ]
    strangers = run(*targets)
    assert [result.reason for result in strangers[:3]] == [Reason.OK] * 3
    # The wait may begin before a delayed client notices that it is connected.
    assert all(each.seconds["connect"] + each.seconds["banner"] > 0.9 for each in strangers)
    assert strangers[0].text == f"{HOST} waits to see who speaks first"
    rcpt = strangers[3]
    assert (rcpt.reason, rcpt.phase, rcpt.code) == (Reason.BUSY, "rcpt", 450)
    server.wait_for(4, "]: DISCONNECT [127.0.0.2")
    server.wait_for(1, "PASS NEW [127.0.0.24]")
    # On their second connection the clients are known to postscreen, and are passed on to smtpd.
    assert [result.reason for result in run(*targets)] == [Reason.OK] * 4
    server.wait_for(1, "PASS OLD [127.0.0.24]")
    assert faults(server) == []


def test_postscreen_does_see_who_hurries(server: Postfix) -> None:
    # A client that is delayed misses postscreen's short wait, so each attempt is a new client.
    sources = (f"127.0.0.{number}" for number in range(31, 255))

    def hurry():
        with socket.create_connection(
            ("127.0.0.1", server.screened), 20, source_address=(next(sources), 0)
        ) as hasty:
            hasty.sendall(b"EHLO probe.test\r\nQUIT\r\n")
            while hasty.recv(4096):
                pass
        return [line for line in faults(server) if "PREGREET" in line]

    assert wait_until(hurry, 60, "postscreen logs PREGREET", pause_seconds=0.5)
