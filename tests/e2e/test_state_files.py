"""A real server whose state files are damaged, unreadable, repaired or removed."""

import os
import shutil
import socket
from pathlib import Path

import dns.message
import dns.query
import pytest
from support.machines.ports import free_port
from support.machines.programs import missing, without_root_privileges
from support.servers.control import Control
from support.servers.forking import with_constants
from support.servers.serving import fetch, rrdns, serving
from support.waiting import wait_until

from rrdns.features.audit.report import AuditReport
from rrdns.features.audit.store import AuditFile
from rrdns.features.dnssec.presignature_store import PresignatureFile
from rrdns.features.hosted_zones.store import ZoneCacheFile
from rrdns.features.primaries.store import PrimariesFile
from rrdns.features.secondaries.store import JournalFile
from rrdns.model.presignatures import NO_PRESIGNATURES
from rrdns.store.json_files import write_json

BASE = """\
server:
  listen: ["127.0.0.1:{port}"]
  http: 127.0.0.1:{http}
  control: {directory}/control.sock
  state_directory: {directory}/state
health: {{check: none}}
nodes: {{node1: {{primary: 192.0.2.1}}, node2: {{primary: 192.0.2.2}}}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}}}
profiles:
  default: {{dnssec: true, nameservers: [ns1.example.com.], mx: ["10 mx1.example.com."]}}
domains:
  - {{api: true}}
  - {{profile: default, file: domains.txt}}
"""
# Configuration for the features that read the remaining state files. The servers that it names
# never answer.
ALL_FEATURES = """\
  - {{profile: default, zone_files: "zones/*"}}
  - {{profile: default, names: [shop.test], primaries: [{{address: 127.0.0.1, port: {silent}}}]}}
transfers: {{secondaries: [{{network: 127.0.0.0/8}}]}}
audit: {{resolver: "127.0.0.1:{silent}"}}
cluster: {{etcd: {{endpoints: ["http://127.0.0.1:{silent}"]}}}}
alerts: {{command: ["true"]}}
"""
API_LIST = "sources/14c2529eb4498c5d.list"
IRREPLACEABLE = {API_LIST, "overrides.json", "dnssec.json"}
REBUILT = {
    "accepted.json", "accepted.zip", "alerts.json", "audit.json", "health.json", "history.json",
    "journals", "orders.json", "others.json", "seals", "serials.json", "tlsa.json",
    "transferred.sqlite", "ttls.json", "zone-files.sqlite",
}  # fmt: skip
DOMAINS = [f"customer{number}.test" for number in range(20)]


def overwrite_start(content):
    return b"\xff" * 8 + content[8:]


DAMAGES = {
    "empty": lambda content: b"",
    "zeroed": lambda content: bytes(len(content)),
    "cut in half": lambda content: content[: len(content) // 2],
    "first line damaged": overwrite_start,
    "no permission": None,
}


class Site:
    """A configuration with its state directory, and clients of the server that uses them."""

    def __init__(self, directory: Path, port: int) -> None:
        self.directory, self.port, self.http = directory, port, free_port()
        self.path, self.state = directory / "rrdns.yaml", directory / "state"
        self.control = Control(directory / "control.sock")
        self.state.mkdir()
        (directory / "domains.txt").write_text("listed.test\n")
        self.path.write_text(BASE.format(port=port, http=self.http, directory=directory))

    def fill(self):
        """Drain a node, and add domains one by one so that most are saved as appended changes."""
        for name in DOMAINS:
            assert self.add(name) == 200
        assert self.control.put("node1", "down")["kept"]
        wait_until((self.state / "accepted.json").exists, 30, "the accepted configuration")

    def add(self, name):
        return self.control.request("PUT", f"/api/v1/domains/{name}")[0]

    def ask(self, name, rrtype):
        query = dns.message.make_query(name, rrtype)
        reply = dns.query.udp(query, "127.0.0.1", 60, self.port)
        return {str(rdata) for rrset in reply.answer for rdata in rrset}

    def answered(self):
        return [name for name in DOMAINS if self.ask(name, "MX")]

    def problems(self):
        return {each["file"]: each["problem"] for each in self.control.status()["state_files"]}

    def wait_for(self, problems):
        wait_until(lambda: self.problems() == problems, 30, f"the problems {problems}")


@pytest.fixture
def site(tmp_path, port):
    return Site(tmp_path, port)


@pytest.fixture(scope="module")
def first_run(tmp_path_factory):
    """A site after its server's first run, and a copy of its files."""
    site = Site(tmp_path_factory.mktemp("site"), free_port())
    with serving(site.path):
        site.fill()
    return site, shutil.copytree(site.directory, tmp_path_factory.mktemp("copy") / "site")


@pytest.fixture
def filled(first_run):
    # The state files name the directory, so each test gets the files back in the same place.
    site, copy = first_run
    shutil.rmtree(site.directory)
    shutil.copytree(copy, site.directory)
    return site


@pytest.fixture
def with_every_file(filled):
    state = filled.state
    (filled.directory / "zones").mkdir()
    (filled.directory / "zones/hosted.test").write_text(
        "$TTL 60\n@ SOA ns1.example.com. a.example.com. 1 60 60 60 60\n@ NS ns1.example.com.\n"
    )
    # Leave out serials.log: a crash may legitimately truncate it, and unit tests cover damage to
    # it.
    (state / "serials.log").unlink(missing_ok=True)
    AuditFile(state).save(AuditReport(0.0, 0.0, 0, 0, {}, []))
    JournalFile(state).save({})
    PrimariesFile(state).save({}, {}, ())
    PresignatureFile(state).save(NO_PRESIGNATURES)
    ZoneCacheFile(state).save("", [], None)
    write_json(state / "alerts.json", {"alerts": [], "waiting": {}})
    write_json(state / "orders.json", {"known": {}, "synced": {}})
    write_json(state / "others.json", {"differ": []})
    write_json(state / "tlsa.json", {"records": []})
    with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        silent = free_port()
        for each in (tcp, udp):
            each.bind(("127.0.0.1", silent))
        with filled.path.open("a") as file:
            file.write(ALL_FEATURES.format(silent=silent))
        yield filled


def test_intact_files_raise_no_alarm(with_every_file):
    site = with_every_file
    with serving(site.path):
        assert site.problems() == {}
        assert site.answered() == DOMAINS


@pytest.mark.parametrize(
    "damage",
    [name if name == "zeroed" else pytest.param(name, marks=pytest.mark.slow) for name in DAMAGES],
)
def test_every_damaged_file_is_reported_and_preserved(with_every_file, damage):
    site, state = with_every_file, with_every_file.state
    lists = {str(path.relative_to(state)) for path in state.glob("sources/*")}
    assert {path.name for path in state.iterdir() if path.is_file()} | {API_LIST} == (
        IRREPLACEABLE | REBUILT
    )
    rebuilt = REBUILT | (lists - {API_LIST})
    intact = {name: (state / name).read_bytes() for name in IRREPLACEABLE | rebuilt}
    spoil = DAMAGES[damage]
    damaged = {name: spoil(content) if spoil else content for name, content in intact.items()}
    for name, content in damaged.items():
        (state / name).write_bytes(content)
        (state / name).chmod(0o600 if spoil else 0)

    def content_of(path):
        path.chmod(0o600)
        return path.read_bytes()

    with serving(site.path, prefix=() if spoil else without_root_privileges()) as server:
        expected = dict.fromkeys(IRREPLACEABLE, "unreadable") | dict.fromkeys(rebuilt, "set_aside")
        site.wait_for(expected)
        metrics = fetch(f"http://127.0.0.1:{site.http}/metrics")
        status = rrdns("-c", str(site.path), "status").stdout
        for name, problem in expected.items():
            server.wait_for_output(f"cannot read {state / name} ")
            assert f'rrdns_state_file_problem{{file="{name}",problem="{problem}"}} 1' in metrics
            assert str(state / name) in status
        assert rrdns("-c", str(site.path), "status", "--check").returncode == 2
        assert (site.control.code("/readyz"), site.control.code("/healthz")) == (503, 200)
        assert [site.add("later.test") for _ in range(2)] == [503, 503]
        assert not site.control.put("node2", "up")["kept"]
        assert site.ask("listed.test", "MX")
        wait_until((state / "serials.json").exists, 30, "new serials")

        for name in rebuilt:
            (copy,) = state.glob(f"{name}.bad-*")
            assert content_of(copy) == damaged[name]
            copy.unlink()
        for name in IRREPLACEABLE:
            assert not spoil or content_of(state / name) == damaged[name]
            (state / name).chmod(0o600)
            if spoil:
                (state / name).write_bytes(intact[name])
        site.wait_for({})
        wait_until(lambda: site.answered() == DOMAINS, 30, "the domains of the repaired list")
        wait_until(lambda: set(site.control.overrides()) == {"node1", "node2"}, 30, "overrides")
        assert site.add("later.test") == 200


def test_the_readable_domains_of_a_damaged_list_are_answered_and_can_be_kept(filled):
    file = filled.state / API_LIST
    file.write_bytes(file.read_bytes().replace(b"customer7.", b"cust\0\0\0\0\0."))
    others = [name for name in DOMAINS if name != "customer7.test"]
    with serving(filled.path):
        assert filled.problems() == {API_LIST: "unreadable"}
        assert filled.answered() == others
        file.unlink()
        filled.wait_for({})
        # The problem ends when the file is read; the list is published and saved after that.
        wait_until(filled.control.is_ready, 30, "readiness")
        wait_until(file.exists, 30, "the saved list")
    with serving(filled.path):
        assert (filled.problems(), filled.answered()) == ({}, others)


def test_a_damaged_key_is_reported_and_not_replaced(filled):
    (key,) = filled.state.glob("keys/Kexample.com.*.private")
    key.write_bytes(b"")
    with serving(filled.path):
        assert filled.problems() == {f"keys/{key.name}": "unreadable"}
        assert filled.control.code("/readyz") == 503
    assert [each.read_bytes() for each in key.parent.glob("Kexample.com.*.private")] == [b""]


def test_no_key_is_generated_while_the_list_of_signed_zones_is_unreadable(filled):
    shutil.rmtree(filled.state / "keys")
    (filled.state / "dnssec.json").write_bytes(b"")
    with serving(filled.path):
        assert filled.ask("mx1.example.com", "A") == {"192.0.2.2"}
        assert filled.control.code("/healthz") == 200
        assert not list(filled.state.glob("keys/*"))
        (filled.state / "dnssec.json").unlink()
        wait_until(lambda: filled.ask("example.com", "DNSKEY"), 30, "a first key")


def replace_directory(state):
    state.rename(state.with_name("removed"))
    state.mkdir()


def empty_directory(state):
    removed = state.with_name("removed")
    removed.mkdir()
    for path in sorted(state.iterdir(), reverse=True):
        if path.suffix != ".tmp":
            path.rename(removed / path.name)


def truncate_files(state):
    for name in IRREPLACEABLE:
        os.truncate(state / name, (state / name).stat().st_size // 2)


@pytest.mark.parametrize(
    "accident",
    [replace_directory, pytest.param(empty_directory, marks=pytest.mark.slow), truncate_files],
)
def test_a_running_server_writes_lost_state_again(site, accident):
    with serving(site.path):
        site.fill()
        key = site.ask("example.com", "DNSKEY")
        wait_until((site.state / "dnssec.json").exists, 30, "the list of signed zones")
        accident(site.state)
        wait_until((site.state / "accepted.zip").exists, 30, "the accepted configuration")
        wait_until((site.state / API_LIST).exists, 30, "the saved list")
    with serving(site.path):
        assert site.answered() == DOMAINS
        assert site.ask("mx1.example.com", "A") == {"192.0.2.2"}
        assert site.ask("example.com", "DNSKEY") == key
        assert site.problems() == {}


def test_domains_that_a_zone_hides_survive_a_replaced_directory(filled):
    before = filled.path.read_text()
    zone = "zones:\n  customer3.test: {nameservers: {ns1: 198.51.100.53}}\n"
    with serving(filled.path):
        filled.path.write_text(before.replace("zones:\n", zone))
        assert rrdns("-c", str(filled.path), "reload").returncode == 0
        assert "customer3.test" not in filled.answered()
        replace_directory(filled.state)
    filled.path.write_text(before)
    with serving(filled.path):
        assert filled.answered() == DOMAINS


def test_an_older_backup_removes_no_acknowledged_domain(filled):
    file = filled.state / API_LIST
    backup = shutil.copy(file, filled.directory / "backup")
    with serving(filled.path):
        assert filled.add("later.test") == 200
        backup.replace(file)
        wait_until(lambda: b"later.test" in file.read_bytes(), 30, "the merged list")
    with serving(filled.path):
        assert filled.ask("later.test", "MX")


def test_a_missing_directory_is_reported_until_it_is_back(filled):
    # A renewal would report the keys too. This shows in every run that `suspend_renewals` works.
    each_second = with_constants({"rrdns.features.dnssec.signer.STEP_SECONDS": 1})
    with serving(filled.path, prefix=each_second):
        filled.state.rename(filled.directory / "removed")
        unsaved = {"sources": "unwritable", "overrides.json": "unwritable"}
        wait_until(lambda: unsaved.items() <= filled.problems().items(), 30, "the failed writes")
        assert rrdns("-c", str(filled.path), "status", "--check").returncode == 1
        filled.state.mkdir()
        filled.wait_for({})
    with serving(filled.path):
        assert filled.answered() == DOMAINS


def test_root_creates_the_directories(site):
    if os.getuid() != 0:
        missing("creating the directories needs root")
    site.state.rmdir()
    site.path.write_text(site.path.read_text().replace("control.sock", "run/control.sock"))
    with serving(site.path):
        assert rrdns("-c", str(site.path), "node", "down", "node1").returncode == 0
        assert (site.state / "overrides.json").exists()


@pytest.mark.parametrize(
    "obstruct", [Path.touch, lambda path: path.symlink_to("unmounted")], ids=["file", "missing"]
)
def test_the_state_in_a_directory_that_appears_late_is_preserved(filled, obstruct):
    late = filled.state.rename(filled.directory / "late")
    history, keys = (late / "history.json").read_bytes(), set(late.glob("keys/*"))
    obstruct(filled.state)
    with serving(filled.path):
        assert rrdns("-c", str(filled.path), "status", "--check").returncode != 0
        assert "rrdns_state_file_problem{" in fetch(f"http://127.0.0.1:{filled.http}/metrics")
        assert not filled.control.put("node2", "up")["kept"]
        (link := filled.directory / "link").symlink_to(late)
        link.replace(filled.state)
        wait_until(lambda: filled.answered() == DOMAINS, 60, "the saved domains")
        wait_until(lambda: filled.ask("example.com", "DNSKEY"), 60, "the saved key")
        wait_until(lambda: set(filled.problems().values()) == {"set_aside"}, 60, "the writes")
    assert [copy.read_bytes() for copy in late.glob("history.json.bad-*")] == [history]
    assert set(late.glob("keys/*")) == keys
    with serving(filled.path):
        assert filled.answered() == DOMAINS
        assert len(filled.control.status()["overrides"]) == 2
