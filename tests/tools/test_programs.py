"""`require_program`: a missing program skips the test, or fails it if programs are required."""

import re
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.machines.programs import PACKAGES, not_installed, require_program
from support.waiting import wait_until
from support.wire.asking import parse

ROOT = Path(__file__).parents[2]
# Every Debian system has these, so the script does not list them.
BASE_PACKAGES = {"apt", "bash", "coreutils", "dpkg"}


def test_a_missing_program_skips_with_the_way_to_install_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("RRDNS_REQUIRE_PROGRAMS", raising=False)
    monkeypatch.setenv("CI", "true")
    with pytest.raises(pytest.skip.Exception, match=r"apt-get install postfix$"):
        require_program("/nowhere/postconf")


def test_a_missing_program_fails_if_programs_are_required(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RRDNS_REQUIRE_PROGRAMS", "1")
    # Catch both, because a skip that escaped would not fail this test.
    with pytest.raises((pytest.skip.Exception, pytest.fail.Exception)) as raised:
        require_program("/nowhere/postconf")
    assert raised.type is pytest.fail.Exception
    raised.match("RRDNS_REQUIRE_PROGRAMS is set, but /nowhere/postconf is not installed here")


def test_no_package_name_is_guessed() -> None:
    assert not_installed("nothere") == "nothere is not installed here"
    with pytest.raises(AssertionError, match="add sh to PACKAGES"):
        require_program("sh")


def test_hints_name_only_packages_that_ci_installs() -> None:
    """The script fails if one of its packages does not exist."""
    script = (ROOT / "tools/install_test_programs").read_text()
    [listed] = re.findall(r"^packages=\((.*?)\)", script, re.MULTILINE | re.DOTALL)
    hints = list(PACKAGES.values())
    for path in (ROOT / "tests").rglob("*.py"):
        hints += re.findall(r'missing\(.*apt-get install ([^"]*)"', path.read_text())
    assert set(" ".join(hints).split()) - set(listed.split()) - BASE_PACKAGES == set()


def test_waiting_returns_the_awaited_result() -> None:
    values = iter([0, 0, 7])
    assert wait_until(lambda: next(values), 60, "a seven", pause_seconds=0) == 7
    with pytest.raises(AssertionError, match=r"a miracle: not within 0.01 s \(last: 0\)"):
        wait_until(lambda: 0, 0.01, "a miracle", pause_seconds=0)


def test_a_free_port_is_one() -> None:
    assert 0 < free_port() < 65536


def test_digs_output_is_read() -> None:
    reply = parse(
        ";; ->>HEADER<<- opcode: QUERY, status: NOERROR, id: 1\n"
        ";; flags: qr aa; QUERY: 1, ANSWER: 1, AUTHORITY: 0, ADDITIONAL: 0\n\n"
        ';; ANSWER SECTION:\na.test.\t\t60\tIN\tTXT\t"two words"\n\n;; Query time: 0 msec\n'
    )
    assert (reply.status, reply.flags) == ("NOERROR", frozenset({"qr", "aa"}))
    assert reply.answers == (("a.test.", 60, "TXT", '"two words"'),)
    assert reply.authority == ()
