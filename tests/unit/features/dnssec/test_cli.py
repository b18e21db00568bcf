"""Tests the `rrdns dnssec` commands against a stub of the control socket."""

import time
from pathlib import Path

import pytest
from support.stages.control_stub import ControlStub
from support.stages.verbs import Rrdns
from support.worlds.signing import USED, make_key

from rrdns.features.dnssec import key_directory
from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.zones import owner_of
from rrdns.model.names import from_text

PLACE = "/api/v1/dnssec"
ZONE = {
    "zone": "example.com",
    "state": "signed",
    "expires": time.time() + 10.04 * 86400,
    "keys": [{"tag": 9369, "algorithm": 13, "flags": 257, "active": True, "published": True}],
    "parent": {"state": "not asked", "why": "the resolver gives no answer"},
    "next": {"text": "nothing to do", "at": None},
    "records": {"sha256": ["9369 13 2 AB"], "sha384": ["9369 13 4 CD"], "dnskey": ["257 3 13 EF"]},
    "unsigned_until": None,
}
NO_WARNINGS = {"troubles": [], "others": []}
SHOWN = """\
example.com: signed, signatures valid for 10.0 days or longer
  key 9369 (algorithm 13, flags 257): signs
  DS at the parent: not asked: the resolver gives no answer
  next: nothing to do
"""


def test_status(rrdns: Rrdns, stub: ControlStub) -> None:
    stub.replies["GET", PLACE] = 200, {**NO_WARNINGS, "zones": [ZONE]}
    stub.replies["GET", f"{PLACE}/example.com"] = 200, ZONE | NO_WARNINGS
    assert rrdns("dnssec", "status").stdout == SHOWN
    assert rrdns("dnssec", "status", "example.com").stdout == SHOWN
    assert '"tag": 9369' in rrdns("dnssec", "status", "--json").stdout
    stub.replies["GET", PLACE] = 200, {**NO_WARNINGS, "zones": []}
    assert "no zone is signed: set `dnssec: true`" in rrdns("dnssec", "status").stdout
    stub.replies["GET", PLACE] = 200, {**NO_WARNINGS, "zones": [], "troubles": ["its key is gone"]}
    assert rrdns("dnssec", "status").stdout == "its key is gone\n"


@pytest.mark.parametrize(
    ("words", "shown"),
    [
        ((), "example.com. IN DS 9369 13 2 AB\n"),
        (("--digest", "sha384", "--format", "cds"), "example.com. IN CDS 9369 13 4 CD\n"),
        (("--format", "dnskey"), "example.com. IN DNSKEY 257 3 13 EF\n"),
    ],
)
def test_records_for_the_parent(
    rrdns: Rrdns, stub: ControlStub, words: tuple[str, ...], shown: str
) -> None:
    stub.replies["GET", f"{PLACE}/example.com"] = 200, ZONE | NO_WARNINGS
    assert rrdns("dnssec", "ds", "example.com", *words).stdout == shown


@pytest.mark.parametrize("names", [(), ("customer.test",)])
def test_ds_warns_of_unsigned_answers(rrdns: Rrdns, stub: ControlStub, names: tuple[str]) -> None:
    for until in (None, 4_000_000_000):
        zone = {**ZONE, "unsigned_until": until}
        stub.replies["GET", PLACE] = 200, {**NO_WARNINGS, "zones": [zone]}
        stub.replies["GET", f"{PLACE}/customer.test"] = 200, zone | NO_WARNINGS
        done = rrdns("dnssec", "ds", *names)
        name, _, record = done.stdout.partition(". ")
        assert (done.exit_code, record) == (0, "IN DS 9369 13 2 AB\n")
        assert (f"may hold unsigned answers for {name}," in done.stderr) == bool(until)
    assert "before 2096-10-0" in done.stderr


def test_a_profile_has_no_ds_of_its_own(rrdns: Rrdns, stub: ControlStub) -> None:
    stub.replies["GET", f"{PLACE}/profile:default"] = 200, {**ZONE, "records": {}}
    done = rrdns("dnssec", "ds", "profile:default")
    assert (done.exit_code, "give a domain name" in done.stderr) == (2, True)


def test_a_domain_leaves_with_the_key_of_its_profile(
    rrdns: Rrdns, stub: ControlStub, config_path: Path, tmp_path: Path
) -> None:
    config_path.write_text(config_path.read_text() + f"dnssec: {{keys: {tmp_path}/keys}}\n")
    key = KeyDirectory(tmp_path / "keys").generate(owner_of("default"), 13, USED)
    stub.replies["GET", f"{PLACE}/customer.test"] = 200, {**ZONE, "zone": "profile:default"}
    done = rrdns("dnssec", "export", "customer.test", str(tmp_path / "out"))
    assert f"pdnsutil import-zone-key customer.test {tmp_path}/out/Kcustomer" in done.stdout
    (state,) = (tmp_path / "out").glob(f"Kcustomer.test.+013+{key.tag:05}.state")
    assert "ZSK: yes" in state.read_text()
    assert rrdns("dnssec", "export", "profile:default", str(tmp_path / "out")).exit_code == 2


@pytest.mark.parametrize(("verb", "option"), [("roll", "--ds-seen"), ("withdraw", "--ds-gone")])
def test_changes_of_keys(rrdns: Rrdns, stub: ControlStub, verb: str, option: str) -> None:
    stub.replies["POST", f"{PLACE}/example.com/{verb}"] = 200, ZONE
    done = rrdns("dnssec", verb, "example.com", option)
    assert (done.stdout, done.stderr) == (SHOWN, "")


def test_the_operator_vouches_for_a_silent_server(rrdns: Rrdns, stub: ControlStub) -> None:
    stub.replies["POST", f"{PLACE}/example.com/key-seen"] = 200, ZONE
    assert rrdns("dnssec", "roll", "example.com", "--key-seen").stdout == SHOWN
    assert rrdns("dnssec", "roll", "example.com", "--key-seen", "--ds-seen").exit_code == 2


def test_a_lost_key_gets_a_successor(rrdns: Rrdns, config_path: Path, tmp_path: Path) -> None:
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: {tmp_path}/keys}}\n")
    done = rrdns("dnssec", "generate", "example.com")
    (private,) = (tmp_path / "keys").glob("Kexample.com.+013+*.private")
    assert done.stdout.startswith(f"{private}: key ")
    done = rrdns("dnssec", "generate", "example.com")
    assert (done.exit_code, "run `rrdns dnssec roll example.com`" in done.stderr) == (1, True)
    ends = ("Inactive", "Delete", "SyncDelete")
    with private.open("a") as file:
        file.write("".join(f"{end}: 20200101000000\n" for end in ends))
    assert rrdns("dnssec", "generate", "example.com").exit_code == 0
    done = rrdns("dnssec", "generate", "profile:default")
    assert (done.exit_code, "set `dnssec: true` first" in done.stderr) == (2, True)
    done = rrdns("dnssec", "generate", "customer.test")
    assert (done.exit_code, "the key of the profile default signs" in done.stderr) == (2, True)


def test_a_key_of_another_server_is_taken_over(
    rrdns: Rrdns, config_path: Path, tmp_path: Path
) -> None:
    directory = tmp_path / "keys"
    config_path.write_text(config_path.read_text() + f"dnssec: {{keys: {directory}}}\n")
    file = tmp_path / "exported"
    file.write_text(make_key(from_text("example.com.")).private_text())
    done = rrdns("dnssec", "import", "example.com", str(file))
    assert (done.exit_code, done.stderr) == (0, "")
    (private,) = directory.glob("Kexample.com.+013+*.private")
    assert str(private) in done.stdout
    file.write_text("Private-key-format: v1.2\n")
    done = rrdns("dnssec", "import", "example.com", str(file))
    assert (done.exit_code, "has no Algorithm" in done.stderr) == (2, True)
    file = file.rename(tmp_path / "Kother.test.+013+00001.private")
    done = rrdns("dnssec", "import", "example.com", str(file))
    assert (done.exit_code, "this is a key of other.test" in done.stderr) == (2, True)


@pytest.mark.parametrize("verb", ["generate", "import"])
def test_a_command_that_fails_leaves_no_key(
    rrdns: Rrdns, config_path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, verb: str
) -> None:
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: {tmp_path}/keys}}\n")
    file, write = tmp_path / "exported", key_directory.replace_file
    file.write_text(make_key(from_text("example.com.")).private_text())

    def write_one_file(path: Path, text: str, mode: int) -> None:
        if any(path.parent.iterdir()):
            raise OSError(28, "No space left on device")
        write(path, text, mode)

    monkeypatch.setattr(key_directory, "replace_file", write_one_file)
    done = rrdns("dnssec", verb, "example.com", *([str(file)] if verb == "import" else []))
    assert (done.exit_code, "No space left" in done.stderr) == (1, True)
    assert not list((tmp_path / "keys").iterdir())
