import json
from pathlib import Path

import pytest

from rrdns.dns.client.replies import ParsedReply, Record
from rrdns.features.peers.comparison import (
    NO_ANSWER,
    AnswerSet,
    Question,
    address_items,
    answer_set,
)
from rrdns.features.peers.model import DifferenceKind
from rrdns.features.peers.store import PeersFile
from rrdns.features.peers.watch import OpenDifference
from rrdns.model.names import from_text
from rrdns.model.rrtypes import AAAA, DNSKEY, MX, NOERROR, REFUSED, RRSIG, SOA, A


def test_since_when_answers_differ_survives(tmp_path: Path) -> None:
    question = Question(DifferenceKind.HOST, from_text("mx1.example.com."), A)
    opened = OpenDifference(question, address_items(["192.0.2.1"]), AnswerSet(), 12.5)
    times = {"[2001:db8::53]:53": [opened, opened._replace(since=13.5)]}
    assert PeersFile(tmp_path).load() == {}
    PeersFile(tmp_path).save(times)
    assert PeersFile(tmp_path).load() == times


@pytest.mark.parametrize(
    ("kind", "rrtype", "rdata"),
    [
        (DifferenceKind.HOST, A, bytes(4)),
        (DifferenceKind.HOST, AAAA, bytes(16)),
        (DifferenceKind.ZONE, A, bytes(4)),
        (DifferenceKind.ZONE, SOA, bytes(22)),
        (DifferenceKind.KEY, DNSKEY, b"\1\1\3\r" + bytes(64)),
        (DifferenceKind.DOMAIN, MX, bytes(3)),
    ],
)
def test_every_form_of_answer_is_restored_from_its_texts(tmp_path, kind, rrtype, rdata):
    question = Question(kind, from_text("a.test"), rrtype)
    expired = Record(question.name, RRSIG, 60, bytes(86))
    replies = [ParsedReply(NOERROR, [Record(question.name, rrtype, 60, rdata), expired], [])]
    replies += (ParsedReply(rcode, [], []) for rcode in (NOERROR, REFUSED, 15))
    opened = [
        OpenDifference(question, answer_set(each, question), NO_ANSWER, 1.0) for each in replies
    ]
    file = PeersFile(tmp_path)
    file.save({"peer": opened})
    assert file.load() == {"peer": opened}
    saved = json.loads(file.path.read_text())["differ"][-1]
    assert saved == ["peer", kind, "a.test.", rrtype, 1.0, ["RCODE 15"], ["no answer"]]


def test_a_broken_file_is_reported_and_left_out(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "others.json").write_text('{"format": 1, "differ": [["192.0.2.1"]]}')
    assert PeersFile(tmp_path).load() == {}
    assert "event=restore_failed" in caplog.text
