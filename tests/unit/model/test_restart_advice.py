"""The advice for the socket unit agrees with the manual, and appears only where it applies."""

import re

import pytest

from rrdns.config.schema import DEFAULT_LISTEN
from rrdns.model.restart_advice import SOCKET_ADVICE, SOCKET_MANUAL, restart_caveats
from tools.fences import ROOT, commands, fences, of

STATE_TOPICS = ["DNSSEC keys", "API's domains", "drains", "ReadWritePaths"]


def test_the_socket_advice_has_the_drop_in_of_the_manual():
    (drop_in,) = of("ini", "rrdns.socket")
    advice = SOCKET_ADVICE.replace("ADDRESS:PORT", "198.51.100.53:53")
    ipv4_lines = [line for line in drop_in.text.split() if "::" not in line]
    assert re.findall(r"\[Socket\]|\w+=[\w.:]*", advice) == ipv4_lines


def test_the_socket_advice_has_the_commands_of_the_manual():
    edit, *rebind = re.findall(r"`(systemctl .*?)`", SOCKET_ADVICE)
    assert edit == "systemctl edit rrdns.socket"
    assert [command.split()[1] for command in rebind] == ["enable", "stop", "start"]
    assert rebind in map(commands, fences(ROOT / "docs/install.md"))


def test_the_socket_advice_names_the_default_addresses():
    assert " and ".join(map(str, DEFAULT_LISTEN)) in SOCKET_ADVICE


def test_the_comment_of_the_socket_unit_covers_late_addresses():
    assert re.search(r"(?m)^#.*FreeBind=yes", (ROOT / "systemd/rrdns.socket").read_text())


@pytest.mark.parametrize(
    ("keys", "topics"),
    [
        (["server.http"], []),
        (["server.http", "server.listen"], [SOCKET_MANUAL]),
        (["server.state_directory"], STATE_TOPICS),
        (["server.listen", "server.state_directory"], [SOCKET_MANUAL, *STATE_TOPICS]),
    ],
)
def test_each_key_gets_its_own_caveat(keys, topics):
    pattern = "|".join(map(re.escape, ("FreeBind", SOCKET_MANUAL, *STATE_TOPICS)))
    assert re.findall(pattern, restart_caveats(keys)) == topics


def test_the_socket_caveat_is_short_and_has_no_commands_that_could_be_cut():
    caveat = restart_caveats(["server.listen"])
    assert "systemctl" not in caveat
    assert len(caveat) < 150
