"""Tests setting the time slices of threads; the benchmarks in `bench` measure the effect."""

import os
import struct
import threading
from types import SimpleNamespace

import pytest

from rrdns.process.priority import be_prompt


def test_a_thread_gets_other_slices_and_keeps_its_priority() -> None:
    found: list[object] = []

    def run() -> None:
        # Use the lowest priority, which an ordinary user can set even if the tests run under nice.
        os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), 19)
        found.append(be_prompt())
        found.append(os.getpriority(os.PRIO_PROCESS, threading.get_native_id()))

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    assert found == [os.uname().machine in ("x86_64", "aarch64"), 19]


def test_elsewhere_nothing_is_done(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "uname", lambda: SimpleNamespace(machine="vax"))
    assert not be_prompt()
    monkeypatch.undo()
    monkeypatch.setattr(struct, "calcsize", lambda _: 4)
    assert not be_prompt()
