"""Tests which certificates the real sender process accepts, and the manual's URLs."""

import asyncio
import re
from contextlib import asynccontextmanager, suppress

import pytest
import trustme
from aiohttp import test_utils, web
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from support.machines.ports import free_port
from support.smtp.tls import EXPIRED, LONG_AGO, SOON, context

from rrdns.features.alerts.apprise_sender import url_problem
from rrdns.features.alerts.channels import Apprise, UnavailableError
from tools.packages import ROOT

ADDRESS = "127.0.0.1"
ALERT = {
    "status": "firing",
    "labels": {"instance": "ns1"},
    "annotations": {"summary": "filter2 is down", "mail": "Mail flows"},
    "startsAt": "2026-12-24T03:12:04Z",
    "endsAt": "0001-01-01T00:00:00Z",
}
MESSAGE = {"status": "firing", "truncatedAlerts": 0, "alerts": [ALERT]}


@pytest.fixture
def authority(tmp_path, monkeypatch):
    """A trusted CA without the key usage extension, as a plain `openssl req -x509` makes it."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=Ours")
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), 1, LONG_AGO, SOON)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
        .public_bytes(Encoding.PEM)
    )
    (tmp_path / "ca.pem").write_bytes(certificate)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    monkeypatch.delenv("REQUESTS_CA_BUNDLE", raising=False)
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return trustme.CA.from_pem(certificate, private)


@pytest.fixture
def notify(tmp_path):
    """Send a notification to a URL."""

    async def send(url):
        (tmp_path / "notify.urls").write_text(url)
        await Apprise(str(tmp_path / "notify.urls")).send(MESSAGE)

    return send


@asynccontextmanager
async def relay(certificate, received, **options):
    """Run a relay that requires STARTTLS, and yield its port."""

    class Handler:
        async def handle_DATA(self, server, session, envelope):  # noqa: N802
            received.append(envelope)
            return "250 ok"

    server = Controller(
        Handler(), ADDRESS, free_port(), tls_context=context(certificate), require_starttls=True,
        server_hostname="relay.example", ready_timeout=60, **options,
    )  # fmt: skip
    server.start()
    try:
        yield server.port
    finally:
        server.stop()


@asynccontextmanager
async def https_service(certificate, received):
    """Run an HTTPS service that accepts every request, and yield its port."""

    async def accept(request):
        await request.read()
        received.append(request.url)
        return web.Response()

    server = test_utils.RawTestServer(accept)
    await server.start_server(ssl=context(certificate))
    async with server:
        yield server.port


@asynccontextmanager
async def https_proxy(authority, port):
    """Run a proxy that leads every tunnel to a local port, and yield its https:// URL."""

    async def copy(reader, writer):
        with suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.transport.abort()

    async def tunnel(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        far_reader, far_writer = await asyncio.open_connection(ADDRESS, port)
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))

    tls = context(authority.issue_cert(ADDRESS))
    async with asyncio.TaskGroup() as tunnels:
        server = await asyncio.start_server(
            lambda *streams: tunnels.create_task(tunnel(*streams)), ADDRESS, 0, ssl=tls
        )
        async with server:
            yield f"https://{ADDRESS}:{server.sockets[0].getsockname()[1]}"


def issued_by_a_leaf(authority):
    leaf = authority.issue_cert("other.example")
    issuer = trustme.CA.from_pem(leaf.cert_chain_pems[0].bytes(), leaf.private_key_pem.bytes())
    issuer.parent_cert = authority
    return issuer.issue_cert(ADDRESS)


each_receiver = pytest.mark.parametrize(
    ("receiver", "url"),
    [(relay, "mailtos://{}:{}?from=a@a.test&to=b@b.test"), (https_service, "jsons://{}:{}")],
    ids=["relay", "https"],
)


@each_receiver
async def test_a_trusted_private_ca_is_accepted(authority, notify, receiver, url):
    received = []
    async with receiver(authority.issue_cert(ADDRESS), received) as port:
        await notify(url.format(ADDRESS, port))
    assert len(received) == 1


async def test_a_trusted_private_ca_is_accepted_behind_a_proxy(authority, notify, monkeypatch):
    received = []
    async with (
        https_service(authority.issue_cert("chat.example"), received) as port,
        https_proxy(authority, port) as proxy,
    ):
        monkeypatch.setenv("https_proxy", proxy)
        await notify("jsons://chat.example/hook")
    assert list(map(str, received)) == ["https://chat.example/hook"]


@each_receiver
@pytest.mark.parametrize(
    ("issue", "reason"),
    [
        (lambda _: trustme.CA().issue_cert(ADDRESS), "unable to get local issuer"),
        (lambda ours: ours.issue_cert(ADDRESS, not_after=EXPIRED), "has expired"),
        (lambda ours: ours.issue_cert("other.example"), "mismatch"),
        (issued_by_a_leaf, "invalid CA"),
    ],
    ids=["unknown CA", "expired", "wrong name", "leaf as issuer"],
)
async def test_a_bad_certificate_is_refused(authority, notify, receiver, url, issue, reason):
    received = []
    async with receiver(issue(authority), received) as port:
        with pytest.raises(UnavailableError, match="TLS failed") as error:
            await notify(url.format(ADDRESS, port))
    assert reason in error.value.detail
    assert received == []


@pytest.mark.filterwarnings("ignore:Session.login_data:DeprecationWarning")
async def test_the_manuals_line_for_a_relay_logs_in(authority, notify):
    # If Apprise decodes the password twice, "%41" becomes "A".
    user, password = "alerts@example.org", "up/50%41"
    page = (ROOT / "docs/alerts.md").read_text()
    [line] = re.findall(r"(?m)^mailtos://.+", page)
    encoding = str.maketrans(dict(re.findall(r"`(.)` as `(%\w+)`", page)))
    logins, received = [], []

    def log_in(server, session, envelope, mechanism, login):
        logins.append((login.login.decode(), login.password.decode()))
        return AuthResult(success=True)

    async with relay(authority.issue_cert(ADDRESS), received, authenticator=log_in) as port:
        url = line.replace("smtp.example.net:587", f"{ADDRESS}:{port}")
        url = url.replace("rrdns", user.translate(encoding), 1)
        url = url.replace("PASSWORD", password.translate(encoding))
        assert url_problem(url) is None
        await notify(url)
    assert logins == [(user, password)]
    [mail] = received
    assert (mail.mail_from, mail.rcpt_tos) == ("rrdns@example.net", ["ops@example.net"])


@pytest.mark.parametrize("route", ["direct", "direct/cu/17"])
async def test_the_manuals_line_for_teams_reaches_the_workflow(
    authority, notify, monkeypatch, route
):
    tenant, signature = "default7c.e1.environment", "Zq3-x_81Lm"
    path = f"automations/{route}/workflows/5be0c41d/triggers/manual/paths/invoke"
    query = "api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0"
    [line] = re.findall(r"(?m)^# .*Teams.*\n(.+)", (ROOT / "docs/alerts.md").read_text())
    url = line.replace("HOST", tenant).replace("SIGNATURE", signature)
    url = url.replace("...", f"{path}?{query}")
    host, received = f"{tenant}.api.powerplatform.com", []
    assert url_problem(url) is None
    # Apprise recognizes the URL by Microsoft's domain. The proxy keeps the request on this machine.
    async with (
        https_service(authority.issue_cert(host), received) as port,
        https_proxy(authority, port) as proxy,
    ):
        monkeypatch.setenv("https_proxy", proxy)
        await notify(url)
    [posted] = received
    assert (posted.host, posted.path) == (host, f"/powerautomate/{path}")
    assert dict(posted.query) == {
        "api-version": "1", "sp": "/triggers/manual/run", "sv": "1.0", "sig": signature,
    }  # fmt: skip
