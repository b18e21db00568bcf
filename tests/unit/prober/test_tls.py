"""Tests TLS in a probe: session details, SNI, certificate verification, and closing."""

import asyncio
import os
import ssl
import subprocess
import sys
import threading
from dataclasses import replace
from pathlib import Path

import pytest
import trustme
from support.smtp.fake_servers import PATIENT, Handler, outcome, peer
from support.smtp.tls import (
    EXPIRED,
    INSIDE,
    NAME,
    SOON,
    TlsByHand,
    authority,
    context,
    issued,
    issued_without_names,
    secured,
    trusted,
    until_go,
)
from support.stages.clocks import in_idle_time
from support.waiting import until

from rrdns.model.targets import Check, ProbeResult, Reason, Target
from rrdns.prober import tls
from rrdns.prober.probe import TranscriptLine, probe
from rrdns.smtp.dialogue import Dialogue, Event

STARTTLS = replace(PATIENT, check=Check.STARTTLS)


@pytest.fixture(autouse=True)
def trust(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> str:
    path = trusted(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", path)
    return path


async def ask(
    handler: Handler, *, verify: bool = False, name: str | None = NAME
) -> tuple[ProbeResult, list[str]]:
    """Probe with STARTTLS; return the result and the transcript."""
    lines: list[TranscriptLine] = []
    async with peer(handler) as port:
        target = Target("127.0.0.1", replace(STARTTLS, port=port, verify=verify), name)
        result = await probe(target, helo="probe.test", transcript=lines)
    return result, [f"{line.direction} {line.text}" for line in lines]


@in_idle_time
async def test_the_session_of_a_good_peer() -> None:
    result, transcript = await ask(secured(lambda: context(version=ssl.TLSVersion.TLSv1_3)))
    assert outcome(result) == (Reason.OK, None, 250, "inside")
    assert result.tls is not None
    assert (result.tls.version, result.tls.names) == ("TLSv1.3", (NAME,))
    assert result.tls.earliest_expiry == SOON.timestamp()
    assert result.tls.cipher is not None
    assert [*result.seconds] == ["connect", "banner", "ehlo", "starttls", "tls", "quit"]
    assert transcript[1:9] == [
        "< 220-mx",
        "< 220 ready",
        "> EHLO probe.test",
        "< 250-mx",
        "< 250-SIZE",
        "< 250 STARTTLS",
        "> STARTTLS",
        "< 220 go",
    ]
    assert transcript[9] == f"* TLS for {NAME}, certificates are not verified"
    assert transcript[10] == f"* TLSv1.3 with {result.tls.cipher}"
    assert transcript[11] == f"* certificate for {NAME}"
    expires = "* valid until 2100-01-01 00:00:00 UTC ("
    assert transcript[12].startswith(expires)
    assert transcript[13:] == [
        "> EHLO probe.test",
        "< 250-inside",
        "< 250 SIZE",
        "> QUIT",
        "< 221 bye",
        "* closing",
    ]


async def test_no_other_check_uses_tls() -> None:
    async with peer(secured()) as port:
        target = Target("127.0.0.1", replace(PATIENT, port=port), NAME)
        assert (await probe(target, helo="probe.test")).tls is None


@pytest.mark.parametrize("verify", [False, True])
async def test_an_expired_certificate_is_reported_whether_it_counts_or_not(verify: bool) -> None:
    expired = issued(NAME, "mx2.example.com", not_after=EXPIRED)
    result, transcript = await ask(secured(lambda: context(expired)), verify=verify)
    assert result.reason is (Reason.TLS if verify else Reason.OK)
    assert result.tls is not None
    assert result.tls.earliest_expiry == EXPIRED.timestamp()
    assert result.tls.names == (NAME, "mx2.example.com")
    assert ("* certificate has expired" in transcript) is verify
    assert [line for line in transcript if "valid until 2021-01-01 00:00:00 UTC (-" in line]


@pytest.mark.parametrize("verify", [False, True])
async def test_an_unneeded_certificate_does_not_count(tmp_path: Path, verify: bool) -> None:
    leaf, spare = issued(NAME), issued("other.example.com", not_after=EXPIRED)
    chain = tmp_path / "chain.pem"
    chain.write_bytes(
        leaf.private_key_and_cert_chain_pem.bytes() + spare.cert_chain_pems[0].bytes()
    )

    def make() -> ssl.SSLContext:
        server_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server_context.load_cert_chain(chain)
        return server_context

    result, _ = await ask(secured(make), verify=verify)
    assert result.tls is not None
    assert result.tls.earliest_expiry == SOON.timestamp()


@pytest.mark.parametrize("cipher", ["AES128-GCM-SHA256", "AES256-SHA", "ECDHE-RSA-AES256-SHA"])
async def test_old_ciphers_do_for_a_sender_that_verifies_nothing(cipher: str) -> None:
    def make() -> ssl.SSLContext:
        certificate = authority().issue_cert(NAME, key_type=trustme.KeyType.RSA)
        server_context = context(certificate, version=ssl.TLSVersion.TLSv1_2)
        server_context.set_ciphers(f"{cipher}:@SECLEVEL=0")
        return server_context

    assert (await ask(secured(make)))[0].ok


@pytest.mark.parametrize("verify", [False, True])
def test_no_suite_lets_the_node_choose_a_finite_field(verify: bool) -> None:
    suites = tls._context(verify, False, ()).get_ciphers()
    assert suites
    assert "kx-dhe" not in {dict(suite)["kea"] for suite in suites}


@pytest.mark.parametrize("verify", [False, True])
def test_the_client_hello_fits_into_one_packet(verify: bool) -> None:
    client = tls.open_tls(verify=verify, server_name="mx1.example.com")
    client.start(Dialogue(Check.STARTTLS, "ns1.example.com", ""))
    assert 0 < len(client.outgoing()) < 1200


OPENSSL_CNF = """\
openssl_conf = machine
[machine]
ssl_conf = protocols
[protocols]
system_default = handshake
[handshake]
"""
STRICT = """\
MinProtocol = TLSv1.3
CipherString = DEFAULT:@SECLEVEL=3
Ciphersuites = TLS_AES_256_GCM_SHA384
Groups = P-384
SignatureAlgorithms = ECDSA+SHA384
"""
HELLO_SIZES = """\
from rrdns.prober.tls import open_tls
for verify in False, True:
    client = open_tls(verify=verify, server_name=None)
    client.start(None)
    print(len(client.outgoing().rstrip(bytes(1))))
"""


@pytest.mark.parametrize(
    "settings",
    [STRICT, "MaxProtocol = TLSv1.2", "Protocol = -TLSv1.2", "Options = -MiddleboxCompat"],
    ids=["strict", "without-1.3", "without-1.2", "options"],
)
def test_the_machine_s_settings_do_not_narrow_the_client_hello(tmp_path, settings) -> None:
    def sizes(text: str) -> bytes:
        (tmp_path / "openssl.cnf").write_text(text)
        environment = {**os.environ, "OPENSSL_CONF": str(tmp_path / "openssl.cnf")}
        return subprocess.check_output([sys.executable, "-c", HELLO_SIZES], env=environment)

    assert sizes(f"{OPENSSL_CNF}{settings}\n") == sizes("")


async def test_a_handshake_that_computes_long_holds_up_no_other_probe(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    computing, enough = threading.Event(), threading.Event()
    really = tls.TlsDialogue.receive

    def receive(self: tls.TlsDialogue, data: bytes) -> list[Event]:
        computing.set()
        assert enough.wait(20)
        return really(self, data)

    monkeypatch.setattr(tls.TlsDialogue, "receive", receive)
    probing = asyncio.create_task(ask(secured()))
    await until(computing.is_set, "the handshake")
    enough.set()
    assert (await probing)[0].ok


async def test_a_handshake_without_a_certificate_reports_no_details() -> None:
    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await until_go(reader, writer)
        await reader.read(65536)

    result, _ = await ask(handler)
    assert (result.reason, result.phase, result.tls) == (Reason.TLS, "tls", None)


async def asked_names(name: str | None) -> list[str | None]:
    asked: list[str | None] = []

    def make() -> ssl.SSLContext:
        server_context = context()
        server_context.sni_callback = lambda _, server_name, __: asked.append(server_name)
        return server_context

    result, _ = await ask(secured(make), name=name)
    assert result.ok
    # The name comes twice if the machine's settings make the peer ask for another key share.
    return list(dict.fromkeys(asked))


async def test_the_name_sent_in_sni() -> None:
    assert await asked_names(NAME) == [NAME]
    assert await asked_names("mx_1.example.com") == ["mx_1.example.com"]
    assert await asked_names(None) == [None]


@pytest.mark.parametrize(
    ("names", "ours", "asked", "verified"),
    [
        ((NAME,), True, NAME, True),
        (("mx2.example.com", NAME), True, NAME, True),
        (("*.example.com",), True, NAME, True),
        (("*.example.com",), True, "a.b.example.com", False),
        (("mx2.example.com",), True, NAME, False),
        ((NAME,), False, NAME, False),
        # Without a server name, only the certificate chain is verified.
        (("mx2.example.com",), True, None, True),
        (("mx2.example.com",), False, None, False),
    ],
)
async def test_verification(
    names: tuple[str, ...], ours: bool, asked: str | None, verified: bool
) -> None:
    certificate = issued(*names, ours=ours)
    result, transcript = await ask(secured(lambda: context(certificate)), verify=True, name=asked)
    if verified:
        assert outcome(result) == (Reason.OK, None, 250, "inside")
    else:
        assert (result.reason, result.phase, result.code) == (Reason.TLS, "tls", None)
        assert result.text
        assert f"* {result.text}" in transcript
    assert result.tls is not None
    assert result.tls.names == names


async def test_a_name_that_is_only_the_common_name_does_not_count() -> None:
    certificate = issued_without_names(NAME)
    result, _ = await ask(secured(lambda: context(certificate)), verify=True)
    assert result.reason is Reason.TLS
    assert "only the certificate's subject alternative names (SAN) are checked" in result.text


async def test_a_trust_store_that_changed_is_read_again(trust: str) -> None:
    stranger = trustme.CA()
    certificate = stranger.issue_cert(NAME)
    handler = secured(lambda: context(certificate))
    assert (await ask(handler, verify=True))[0].reason is Reason.TLS
    stranger.cert_pem.write_to_path(trust, append=True)
    os.utime(trust, (2_000_000_000, 2_000_000_000))
    assert (await ask(handler, verify=True))[0].ok
    assert (await ask(secured(), verify=True))[0].ok


async def test_a_missing_trust_store_trusts_no_certificate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", "/nowhere/at-all.pem")
    monkeypatch.setenv("SSL_CERT_DIR", "/nowhere")
    assert (await ask(secured(), verify=True))[0].reason is Reason.TLS
    assert (await ask(secured()))[0].ok


@in_idle_time
async def test_tls_ends_with_close_notify() -> None:
    said: list[bytes] = []

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await until_go(reader, writer)
        tls = TlsByHand(reader, writer, context())
        await tls.do(tls.server.do_handshake)
        for reply in (*INSIDE, b""):
            said.append(await tls.do(tls.server.read))
            if reply:
                tls.server.write(reply)

    result, _ = await ask(handler)
    assert result.ok
    # The final empty read proves that the probe sent close_notify; without it the read would have
    # raised.
    assert said == [b"EHLO probe.test\r\n", b"QUIT\r\n", b""]
