"""Tests answer templates: bytes shared by all domains, interleaved with per-domain fields."""

from dataclasses import replace

import pytest
from support.worlds.signing import signed
from support.worlds.tables import snapshot_of

from rrdns.features.dnssec.presigned_answers import Sample, presigned
from rrdns.features.dnssec.presigner import Presigner
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX, NS, A
from rrdns.table.templates import encoded_reply_for

WORLD = signed(snapshot_of())
PROFILE = WORLD.profiles["default"]
PRESIGNER = Presigner(PROFILE, WORLD.signed["default"])
ONE, OTHER = from_text("a.test."), from_text("longer.name.example.")


def sample(apex: Name, prefix: str, rrtype: int) -> Sample:
    name = (from_text(prefix)[:-1] if prefix else b"") + apex
    alone = replace(WORLD, zones={}, domains={apex: PROFILE})
    return Sample(
        name,
        apex,
        PRESIGNER.presignature(apex),
        encoded_reply_for(alone, name, rrtype, 0, dnssec_ok=True),
    )


@pytest.mark.parametrize(("prefix", "rrtype"), [("", MX), ("", A), ("x.y.", A), ("absent.", A)])
def test_one_sample_makes_the_answer_of_another(prefix: str, rrtype: int) -> None:
    found = presigned([sample(ONE, prefix, rrtype)])
    assert found is not None
    other = sample(OTHER, prefix, rrtype)
    body = other.encoded.wire[other.body_start :]
    assert found.at(len(other.name), OTHER, other.presignature) == body
    assert found.octets + found.apexes * len(OTHER) == len(body)
    of_another_layout = bytes([other.presignature[0] ^ 1]) + other.presignature[1:]
    assert found.at(len(other.name), OTHER, of_another_layout) is None


def test_domains_that_differ_in_more_share_nothing() -> None:
    assert presigned([sample(ONE, "", MX), sample(OTHER, "", A)]) is None
    # The signature of the NS records is not precomputed.
    assert presigned([sample(ONE, "", NS)]) is None
