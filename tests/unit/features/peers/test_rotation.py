"""Comparing hosts whose replies hold only some of their addresses."""

import asyncio
import socket
from contextlib import closing, suppress
from dataclasses import replace
from pathlib import Path

import pytest
from support.servers.answering import Answering, answering
from support.worlds.assessments import Assessed
from support.worlds.configurations import load_text

from rrdns.dns.options import Transport
from rrdns.features.peers.comparison import Question, in_words, local_answer, peer_answers
from rrdns.features.peers.model import DifferenceKind
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot

HOST = Question(DifferenceKind.HOST, from_text("mx1.example.com"), A)


@pytest.fixture(autouse=True)
def pipelining(monkeypatch: pytest.MonkeyPatch) -> None:
    async def serve(self: Answering, reader, writer) -> None:
        with closing(writer), suppress(ConnectionError, EOFError):
            while True:
                query = await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
                reply = self.answer(query, Transport.TCP)
                writer.write(len(reply).to_bytes(2) + reply)
                await asyncio.sleep(0)

    monkeypatch.setattr(Answering, "serve", serve)


@pytest.fixture(params=["listed", "sampled"])
def method(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    if request.param == "sampled":
        monkeypatch.setattr("rrdns.dns.chaos._rotation", lambda *_: None)
    return request.param


def _config(directory: Path, policy: str):
    weights = {1: 0, 2: 1} if policy in ("weighted", "proportional") else {}
    nodes = "".join(
        f"  n{n}: {{primary: 192.0.2.{n}, weight: {weights.get(n, 100 if weights else 1)}}}\n"
        for n in range(1, 201)
    )
    return load_text(
        directory,
        f"""nodes:\n{nodes}  spare: {{secondary: 192.0.2.250}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary, policy: {policy}, max_answers: 2}}, mx2: {{role: secondary}}}}
""",
    )


async def _difference(here, there) -> set[str]:
    async with answering(there) as other:
        answers = await peer_answers(other.endpoint, [HOST], here)
    return {item.text for item in local_answer(here, HOST) ^ answers[HOST]}


@pytest.mark.parametrize("policy", ["round-robin", "random", "weighted", "proportional"])
@pytest.mark.slow
async def test_one_drain_among_200_nodes_is_the_only_difference(
    tmp_path: Path, policy: str, method: str
) -> None:
    config = _config(tmp_path, policy)
    plain, twin = (make_snapshot(config, {}, seed=byte * 16) for byte in (b"a", b"b"))
    drained = make_snapshot(config, {}, overrides={("n77", None): Override(Verdict.DOWN, 0.0)})
    assert await _difference(plain, twin) == set()
    assert await _difference(plain, drained) == {"192.0.2.77"}
    assert await _difference(drained, plain) == {"192.0.2.77"}
    here, there = in_words(local_answer(plain, HOST), local_answer(drained, HOST))
    assert here == f"192.0.2.77, {there}"


async def test_a_host_that_fails_open_one_address_at_a_time(tmp_path: Path, method: str) -> None:
    config = _config(tmp_path, "round-robin")
    first, second = config.hosts()
    healths = {each.target.key: Assessed.DOWN for each in first.members}
    healths[second.members[0].target.key] = Assessed.UP
    failing = make_snapshot(config, healths)
    answer = failing.answers[HOST[1:]]
    assert answer.selection.one_at_a_time
    assert await _difference(failing, failing) == set()
    one_up = make_snapshot(config, {**healths, first.members[5].target.key: Assessed.UP})
    assert len(await _difference(one_up, failing)) == 199
    if method == "sampled":
        (member,) = answer.selection.for_secondaries
        static = replace(answer, variants=((socket.inet_aton(member.target.address),),))
        secondary = replace(failing, answers={**failing.answers, HOST[1:]: static})
        assert await _difference(failing, secondary) == set()
