"""Tests that messages to and from the checker arrive intact, and that unpickling is safe."""

import asyncio
import io
import pickle
import socket
import struct
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
from support.waiting import until
from support.worlds.assessments import fast_state, fast_step, fresh

from rrdns.model.targets import (
    ProbeResult,
    ProbeSettings,
    Reason,
    Target,
    TlsaRecords,
    TlsSession,
    Verdict,
)
from rrdns.prober.messages import Channel, Line, Report, Watch, _Reader

TARGET = Target("192.0.2.1", ProbeSettings(), "mx1.example.com")
RESULT = ProbeResult(
    Reason.TLS, "tls", 220, "no", {"connect": 0.1}, TlsSession("TLSv1.3", "X", ("a",), 1.5)
)
STATE = fast_step(fresh(1.0), RESULT, 2.0, TARGET.settings)
WATCH = Watch((TARGET,), {TARGET.key: "server1/primary"}, 5, {TARGET.key: STATE}, None, 20)
REPORT = Report(
    {TARGET.key: STATE},
    {(TARGET.key, Reason.TLS): 1},
    2,
    ("slow",),
    (Line("a", 1, 1.0, "b", None),),
)


class Ends:
    """Both ends of a channel between server and checker, with the messages received."""

    def __init__(self) -> None:
        self.got: list[Any] = []
        self.lost = 0
        self.ours = Channel(self.got.append, self._lose)
        self.theirs = Channel(self.got.append, self._lose)

    def _lose(self) -> None:
        self.lost += 1

    async def connect(self) -> None:
        loop = asyncio.get_running_loop()
        for end, sock in zip((self.ours, self.theirs), socket.socketpair(), strict=True):
            await loop.create_unix_connection(lambda end=end: end, sock=sock)  # type: ignore[misc]


async def test_messages_arrive_whole_and_in_order() -> None:
    ends = Ends()
    assert not ends.ours.is_clear
    await ends.connect()
    large = Watch(tuple(Target(f"192.0.2.{n}", ProbeSettings()) for n in range(9999)), {}, 1)
    sent: list[Watch | Report] = [WATCH, large, REPORT]
    for message in sent:
        ends.ours.send(message)
    await until(lambda: len(ends.got) == 3)
    assert ends.got == sent
    assert ends.ours.is_clear
    ends.theirs.close()
    await until(lambda: ends.lost == 2)
    ends.ours.send(WATCH)
    ends.ours.close()


def test_every_field_of_a_state_arrives_with_its_type() -> None:
    result = replace(RESULT, tlsa=(TlsaRecords("mx1.example.com", (b"\3\1\1",)),))
    full = fast_state(Verdict.DOWN, 1.0, failures=3, failure=result, last=result, last_at=4.0)
    full = replace(full, certificates={"mx1": full.fast}, override=Verdict.UP)
    other = TARGET.key._replace(port=587)
    sent = replace(REPORT, states={TARGET.key: full, other: fresh(1.0)})
    written, got = bytearray(), []
    channel = Channel(got.append, list)
    channel._transport = SimpleNamespace(write=written.extend)
    channel.send(sent)
    channel.data_received(written)
    # Compare the reprs to check the types too: a string equals a StrEnum member, and a tuple equals
    # a named tuple.
    assert repr(got) == repr([sent])


async def test_a_length_out_of_bounds_ends_the_channel() -> None:
    ends = Ends()
    await ends.connect()
    assert ends.ours._transport is not None
    ends.ours._transport.write(struct.pack("!I", 1 << 31))
    await until(lambda: ends.lost == 2)


@pytest.mark.parametrize(
    "forbidden", [print, getattr, io.BytesIO, TARGET.key.__class__.__mro__[1], struct.Struct]
)
def test_nothing_is_made_but_messages(forbidden: Any) -> None:
    # Forge a pickle, as an attacker who controls the checker process could.
    forged = b"c" + f"{forbidden.__module__}\n{forbidden.__qualname__}\n.".encode()
    if forbidden is tuple:
        forged = b"crrdns.model.targets\ndataclass\n."
    with pytest.raises(pickle.UnpicklingError, match="is not allowed in a message"):
        _Reader(io.BytesIO(forged)).load()
