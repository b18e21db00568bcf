"""Certificates for the MX hosts from a real ACME CA, which queries the second name server."""

import os
import subprocess

import pytest
from cryptography import x509
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.serving import configuration, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

SECRET = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
AUTHORITY = """\
{{
	admin off
	skip_install_trust
	storage file_system {directory}
	auto_https disable_redirects
	http_port {http}
	https_port {https}
}}
localhost:{https} {{
	tls internal
	acme_server {{
		challenges dns-01
		resolvers 127.0.0.1:{resolver}
	}}
}}
"""


@pytest.fixture
def servers(tmp_path):
    """Two name servers that are each other's peers, with the ports of both."""
    ports = [free_port(), free_port()]
    paths = []
    for port, other in (ports, ports[::-1]):
        directory = tmp_path / str(port)
        directory.mkdir()
        (directory / "acme.key").write_text(SECRET)
        path = directory / "rrdns.yaml"
        path.write_text(
            configuration(
                listen=[f"127.0.0.1:{port}"], nodes={"server1": "192.0.2.11"}, directory=directory
            )
            + f'other_servers: ["127.0.0.1:{other}"]\n'
            + "transfers: {keys: {acme: {secret_file: acme.key}}}\nacme: {key: acme}\n"
        )
        paths.append(path)
    with serving(paths[0]), serving(paths[1]):
        yield ports, paths


@pytest.fixture
def authority(servers, tmp_path):
    """The address and certificate of an ACME server that queries the second name server."""
    caddy, https = require_program("caddy"), free_port()
    directory = tmp_path / "authority"
    path = tmp_path / "Caddyfile"
    path.write_text(
        AUTHORITY.format(directory=directory, http=free_port(), https=https, resolver=servers[0][1])
    )
    command = [caddy, "run", "--adapter", "caddyfile", "--config", str(path)]
    with background(command, tmp_path / "caddy.log", env={**os.environ, "HOME": str(tmp_path)}):
        root = directory / "pki/authorities/local/root.crt"
        wait_until(lambda: list(directory.glob("certificates/local/*/*.crt")), 30, "an authority")
        yield f"https://localhost:{https}/acme/local/directory", root


def _run(*command, **env):
    done = subprocess.run(
        [*map(str, command)],
        env={**os.environ, **env},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def _names(path):
    certificate = x509.load_pem_x509_certificate(path.read_bytes())
    alternative_names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    return set(alternative_names.value.get_values_for_type(x509.DNSName))


def test_lego_gets_a_certificate(servers, authority, tmp_path):
    address, root = authority
    (first, _), _ = servers
    _run(
        require_program("lego"), "--server", address, "--email", "ops@example.com", "--accept-tos",
        "--dns", "rfc2136", "--dns.disable-cp", "--dns.resolvers", f"127.0.0.1:{first}",
        "--path", tmp_path, "--domains", "mx1.example.com", "run",
        LEGO_CA_CERTIFICATES=str(root), RFC2136_NAMESERVER=f"127.0.0.1:{first}",
        RFC2136_TSIG_KEY="acme", RFC2136_TSIG_SECRET=SECRET,
        RFC2136_TSIG_ALGORITHM="hmac-sha256.",
    )  # fmt: skip
    assert _names(tmp_path / "certificates/mx1.example.com.crt") == {"mx1.example.com"}


def test_certbot_gets_one_for_all_hosts(servers, authority, tmp_path):
    address, root = authority
    (first, _), _ = servers
    credentials = tmp_path / "rfc2136.ini"
    credentials.write_text(
        f"dns_rfc2136_server = 127.0.0.1\ndns_rfc2136_port = {first}\n"
        f"dns_rfc2136_name = acme\ndns_rfc2136_secret = {SECRET}\n"
        "dns_rfc2136_algorithm = HMAC-SHA256\n"
    )
    credentials.chmod(0o600)
    _run(
        require_program("certbot"), "certonly", "--non-interactive", "--agree-tos",
        "--register-unsafely-without-email", "--server", address,
        "--dns-rfc2136", "--dns-rfc2136-credentials", credentials,
        "--dns-rfc2136-propagation-seconds", "0", "--config-dir", tmp_path, "--work-dir", tmp_path,
        "--logs-dir", tmp_path, "-d", "mx1.example.com", "-d", "mx2.example.com",
        REQUESTS_CA_BUNDLE=str(root),
    )  # fmt: skip
    hosts = {"mx1.example.com", "mx2.example.com"}
    assert _names(tmp_path / "live/mx1.example.com/cert.pem") == hosts


def test_nsupdate_and_the_command_reach_both_servers(servers, tmp_path):
    ports, paths = servers
    digs = [Dig("127.0.0.1", port) for port in ports]
    key = tmp_path / "acme.conf"
    key.write_text(f'key "acme" {{ algorithm hmac-sha256; secret "{SECRET}"; }};\n')

    def update(what):
        """Send a dynamic update as acme.sh's nsupdate hook does."""
        return subprocess.run(
            [require_program("nsupdate"), "-k", str(key)],
            input=f"server 127.0.0.1 {ports[0]}\nupdate {what}\nsend\n",
            capture_output=True,
            text=True,
            timeout=30,
            check=False,
        ).stderr

    def handshake():
        return [set(dig("_acme-challenge.mx1.example.com", "TXT").values) for dig in digs]

    assert update('add _acme-challenge.mx1.example.com. 60 in txt "one"') == ""
    assert "REFUSED" in update("delete mx1.example.com A")
    done = rrdns("acme", "-c", str(paths[1]), "mx1.example.com", "two")
    assert done.returncode == 0, done.stderr
    assert handshake() == [{'"one"', '"two"'}] * 2
    assert update("delete _acme-challenge.mx1.example.com. txt") == ""
    assert handshake() == [set()] * 2
