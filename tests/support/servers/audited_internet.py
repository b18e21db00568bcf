"""A simulated Internet for audit tests: a domain for each fault, and a signed root and TLD.

Everything is in one namespace, where port 53 is free: NSD for all zones, a validating unbound, and
a web server with an MTA-STS policy.
"""

import subprocess
import sys
import textwrap
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from support.machines.netns import Namespace, namespace
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.nsd import nsd
from support.smtp.tls import issued, trusted
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.asking import Dig

ADDRESSES = tuple(f"10.54.0.{number}" for number in range(1, 10))
ROOT, REGISTRY, HOSTER, NS1, NS2, SILENT, RESOLVER, WEB, TROUBLED = ADDRESSES
OURS = ("mx1.example.test.", "mx2.example.test.")
ALL_OURS = "@ MX 10 mx1.example.test.\n@ MX 20 mx2.example.test.\n"
FOREIGN = "@ MX 30 mail.elsewhere.test.\n"
WELL = 300

# Domains on a third-party DNS host: their records, and the finding codes that the audit should
# report.
AT_HOSTER: dict[str, tuple[str, set[str]]] = {
    "good": (ALL_OURS, set()),
    "none": (FOREIGN, {"mx-none-of-ours"}),
    "beside": (ALL_OURS + FOREIGN, {"mx-foreign"}),
    "partial": ("@ MX 10 mx1.example.test.\n", {"mx-partial"}),
    "order": ("@ MX 20 mx1.example.test.\n@ MX 10 mx2.example.test.\n", {"mx-order"}),
    "alias": (
        "@ MX 10 mail\n@ MX 20 mx2.example.test.\nmail CNAME mx1.example.test.\n",
        {"mx-alias"},
    ),
    "null": ("@ MX 0 .\n", {"mx-null"}),
    "web": ("@ A 10.54.0.80\n", {"no-mx"}),
    "slow": (f"@ 172800 {ALL_OURS.splitlines()[0][2:]}\n@ 172800 MX 20 {OURS[1]}\n", {"ttl"}),
    "spf": (ALL_OURS + '@ TXT "v=spf1 mx -all"\n', {"spf"}),
    "spf-good": (ALL_OURS + '@ TXT "v=spf1 include:more-spf.test -all"\n', set()),
    "policy": (
        ALL_OURS + f'_mta-sts TXT "v=STSv1; id=1"\nmta-sts A {WEB}\n',
        {"mta-sts"},
    ),
    "worst": (
        f"{FOREIGN}@ MX 10 mx2.example.test.\n" + '@ TXT "v=spf1 -all"\n',
        {"mx-foreign", "mx-partial", "spf"},
    ),
}
# Domains with other delegations: their records at the registry, and the expected finding codes.
AT_REGISTRY: dict[str, tuple[str, set[str]]] = {
    "both": ("NS ns1.example.test.|NS ns2.example.test.|NS ns.hoster.test.", {"ns-foreign"}),
    "one": ("NS ns1.example.test.", {"ns-missing"}),
    "ours": ("NS ns1.example.test.|NS ns2.example.test.", set()),
    "bogus": (
        f"NS ns1.example.test.|NS ns2.example.test.|DS 12345 13 2 {'ab' * 32}",
        {"ds-foreign"},
    ),
    "signed": ("NS ns1.example.test.|NS ns2.example.test.", {"ds-missing"}),
    "silent": ("NS ns.silent.test.", {"unanswered"}),
    # The name server of these domains fails at first or is slow, so the audit's recheck finds
    # nothing.
    "flapping": ("NS ns.troubled.test.", set()),
    "late": ("NS ns.troubled.test.", set()),
}
EXPECTED = {
    **{f"{name}.test": codes for name, (_, codes) in {**AT_HOSTER, **AT_REGISTRY}.items()},
    "gone.test": {"gone"},
    **{f"customer{number}.well.test": set() for number in range(WELL)},
}
_START = "$TTL 3600\n@ SOA {server} hostmaster.test. 1 7200 900 1209600 60\n"
_HOSTER = _START.format(server="ns.hoster.test.") + "@ NS ns.hoster.test.\n"
_OURS = (
    _START.format(server="ns1.example.test.") + "@ NS ns1.example.test.\n@ NS ns2.example.test.\n"
)
_POLICY = "version: STSv1\nmode: enforce\nmx: *.elsewhere.test\nmax_age: 86400\n"


def _registry() -> str:
    lines = [
        _START.format(server="a.registry.") + "@ NS a.registry.",
        f"ns.hoster A {HOSTER}\nns.silent A {SILENT}\nns.troubled A {TROUBLED}",
        f"ns1.example A {NS1}\nns2.example A {NS2}",
        "example NS ns1.example\nexample NS ns2.example",
        *(f"{name} NS ns.hoster" for name in (*AT_HOSTER, "well", "elsewhere", "hoster")),
        'spf.spf NS ns.hoster\nmore-spf TXT "v=spf1 include:_spf.example.test -all"',
    ]
    for name, (records, _) in AT_REGISTRY.items():
        lines += [f"{name} {record}" for record in records.split("|")]
    return "\n".join(lines) + "\n"


def _hoster() -> dict[str, str]:
    well = "".join(
        f"customer{number} MX 10 {OURS[0]}\ncustomer{number} MX 20 {OURS[1]}\n"
        for number in range(WELL)
    )
    return {
        **{f"{name}.test.": _HOSTER + records for name, (records, _) in AT_HOSTER.items()},
        "both.test.": _HOSTER + ALL_OURS,
        "well.test.": _HOSTER + well,
        "elsewhere.test.": _HOSTER + "mail A 10.54.0.25\n",
        "hoster.test.": _HOSTER + f"ns A {HOSTER}\n",
    }


def _ours() -> dict[str, str]:
    hosts = f"ns1 A {NS1}\nns2 A {NS2}\nmx1 A 10.54.0.11\nmx2 A 10.54.0.12\n"
    return {
        "example.test.": _OURS + hosts + '_spf TXT "v=spf1 ip4:10.54.0.0/16 -all"\n',
        **{f"{name}.test.": _OURS + ALL_OURS for name in ("both", "one", "ours", "bogus")},
    }


@dataclass(frozen=True, slots=True)
class AuditedInternet:
    """The simulated Internet; `inside` runs commands in it, `environment` trusts its CA."""

    inside: Namespace
    environment: Mapping[str, str]
    resolver_configuration: Path

    def questions(self) -> int:
        """Return the number of queries that the resolver has received so far."""
        configuration = str(self.resolver_configuration)
        command = (require_program("unbound-control"), "-c", configuration, "stats_noreset")
        counters = dict(line.split("=") for line in self.inside.run(*command).splitlines())
        return int(counters["total.num.queries"])


@contextmanager
def audited_internet(directory: Path) -> Iterator[AuditedInternet]:
    """Start all servers of the simulated Internet; yield once the resolver validates."""
    root = f"""{_START.format(server="a.root.")}@ NS a.root.
a.root A {ROOT}
test NS a.registry
a.registry A {REGISTRY}
"""
    registry, parent = _signed(directory, "test.", _registry())
    signed_root, anchor = _signed(directory, ".", root + parent)
    signed, _ = _signed(directory, "signed.test.", _OURS + ALL_OURS)
    with namespace(*ADDRESSES) as inside, ExitStack() as stack:
        for name, addresses, zones in (
            ("root", [ROOT], {".": signed_root}),
            ("registry", [REGISTRY], {"test.": registry}),
            ("hoster", [HOSTER], _hoster()),
            ("ours", [NS1, NS2], {**_ours(), "signed.test.": signed}),
        ):
            stack.enter_context(nsd(inside, directory / name, addresses, zones))
        stack.enter_context(_web(inside, directory))
        stack.enter_context(_troubled(inside, directory))
        resolver = stack.enter_context(_unbound(inside, directory, anchor))
        yield AuditedInternet(inside, {"SSL_CERT_FILE": trusted(directory)}, resolver)


def _signed(directory: Path, zone: str, text: str) -> tuple[str, str]:
    """Return a zone signed with a key of its own, and the DS record for its parent."""
    place = directory / f"sign{zone}"
    place.mkdir()
    (place / "zone").write_text(text)

    def run(*words: str) -> str:
        done = subprocess.run(
            [require_program(words[0]), *words[1:]],
            cwd=place,
            capture_output=True,
            text=True,
            check=False,
            timeout=DEADLINE_SECONDS,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    key = run("dnssec-keygen", "-q", "-a", "ECDSAP256SHA256", "-f", "KSK", zone).strip()
    run("dnssec-signzone", "-q", "-S", "-z", "-o", zone, "-f", "signed", "zone")
    return (place / "signed").read_text(), run("dnssec-dsfromkey", "-2", f"{key}.key")


@contextmanager
def _unbound(inside: Namespace, directory: Path, anchor: str) -> Iterator[Path]:
    """Run a resolver that validates; yields its configuration."""
    (directory / "hints").write_text(f". 3600 NS a.root.\na.root. 3600 A {ROOT}\n")
    (directory / "anchor").write_text(anchor)
    (directory / "unbound.conf").write_text(
        textwrap.dedent(f"""\
        server:
            interface: {RESOLVER}
            access-control: 0.0.0.0/0 allow
            do-ip6: no
            username: ""
            chroot: ""
            directory: "{directory}"
            pidfile: "{directory}/unbound.pid"
            use-syslog: no
            root-hints: "{directory}/hints"
            trust-anchor-file: "{directory}/anchor"
            local-zone: "test." nodefault
            statistics-cumulative: yes
            extended-statistics: yes
            infra-host-ttl: 1
        remote-control:
            control-enable: yes
            control-interface: "{directory}/control"
            control-use-cert: no
        """)
    )
    command = inside.command(
        require_program("unbound"), "-d", "-c", str(directory / "unbound.conf")
    )
    with background(command, directory / "unbound.log"):
        dig = Dig(RESOLVER, prefix=inside.command())
        wait_until(
            lambda: "ad" in dig("test.", "SOA", "+dnssec", check=False).flags, 20, "validation"
        )
        yield directory / "unbound.conf"


@contextmanager
def _troubled(inside: Namespace, directory: Path) -> Iterator[None]:
    """Run a name server that is slow for `late.test` and at first fails for `flapping.test`."""
    program = textwrap.dedent(f"""\
        import socket, threading, time
        import dns.flags, dns.message, dns.rcode, dns.rrset
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind(("{TROUBLED}", 53))
        print("ready", flush=True)
        well_at = None
        while True:
            packet, client = server.recvfrom(4096)
            query = dns.message.from_wire(packet)
            reply = dns.message.make_response(query)
            reply.flags |= dns.flags.AA
            name, rrtype = query.question[0].name.to_text().lower(), query.question[0].rdtype
            if name == "flapping.test." and well_at is None:
                well_at = time.monotonic() + 4
            if name == "flapping.test." and time.monotonic() < well_at:
                reply.set_rcode(dns.rcode.SERVFAIL)
            elif rrtype == 15:
                reply.answer.append(
                    dns.rrset.from_text(name, 60, "IN", "MX", "10 {OURS[0]}", "20 {OURS[1]}")
                )
            seconds = 0.5 if name == "late.test." else 0.0
            threading.Timer(seconds, server.sendto, (reply.to_wire(), client)).start()
        """)
    (directory / "troubled.py").write_text(program)
    command = inside.command(sys.executable, str(directory / "troubled.py"))
    with background(command, directory / "troubled.log") as running:
        running.wait_for_output("ready")
        yield


@contextmanager
def _web(inside: Namespace, directory: Path) -> Iterator[None]:
    issued("mta-sts.policy.test").private_key_and_cert_chain_pem.write_to_path(
        directory / "web.pem"
    )
    (directory / ".well-known").mkdir()
    (directory / ".well-known" / "mta-sts.txt").write_text(_POLICY)
    program = textwrap.dedent(f"""\
        import http.server, ssl
        server = http.server.ThreadingHTTPServer(
            ("{WEB}", 443), http.server.SimpleHTTPRequestHandler
        )
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain("web.pem")
        server.socket = context.wrap_socket(server.socket, server_side=True)
        print("ready", flush=True)
        server.serve_forever()
        """)
    (directory / "web.py").write_text(program)
    command = inside.command("env", f"--chdir={directory}", sys.executable, "web.py")
    with background(command, directory / "web.log") as running:
        running.wait_for_output("ready")
        yield
        running.kill()
