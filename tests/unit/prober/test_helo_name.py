"""Tests that looking up the host name for EHLO never makes a probe wait."""

import socket
import threading

import pytest
from support.waiting import wait_until

from rrdns.prober import helo_name
from rrdns.prober.helo_name import HeloName


def test_a_full_name_is_known_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "mx.example.com")
    assert HeloName().text == "mx.example.com"


def test_a_short_name_is_completed_by_a_resolver_that_may_be_slow(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    answered = threading.Event()

    def resolve() -> str:
        answered.wait()
        return "mx.example.com"

    monkeypatch.setattr(socket, "gethostname", lambda: "mx")
    monkeypatch.setattr(helo_name, "full_host_name", resolve)
    name = HeloName()
    assert name.text is None
    answered.set()
    wait_until(lambda: name.text == "mx.example.com", 60, "the name")


def test_a_command_gives_up_on_a_dead_resolver(monkeypatch):
    answered = threading.Event()
    monkeypatch.setattr(socket, "gethostname", lambda: "mx")
    monkeypatch.setattr(socket, "getfqdn", lambda: answered.wait() and "mx.example.com")
    monkeypatch.setattr(helo_name, "_COMMAND_WAIT_SECONDS", 0.01)
    name = HeloName()
    assert name.wait() is None
    answered.set()
    monkeypatch.setattr(helo_name, "_COMMAND_WAIT_SECONDS", 60)
    assert name.wait() == "mx.example.com"


def test_a_lack_of_threads_leaves_the_name_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_thread: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(socket, "gethostname", lambda: "mx")
    monkeypatch.setattr(threading.Thread, "start", refuse)
    assert HeloName().wait() is None
