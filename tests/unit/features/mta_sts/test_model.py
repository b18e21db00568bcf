from dataclasses import replace

from rrdns.features.mta_sts.model import MtaSts
from rrdns.model.names import from_text

MX1, MX2 = from_text("mx1.example.com."), from_text("mx2.example.com.")
POLICY = MtaSts("testing", 604_800, (MX1, MX2), {})


def test_the_policy_names_the_hosts():
    assert POLICY.policy == (
        "version: STSv1\r\nmode: testing\r\nmx: mx1.example.com\r\nmx: mx2.example.com\r\n"
        "max_age: 604800\r\n"
    )


def test_the_id_changes_exactly_with_the_policy():
    assert POLICY.record.startswith("v=STSv1; id=")
    assert replace(POLICY, leads={b"\x07mta-sts": MX1}).record == POLICY.record
    others = [replace(POLICY, mode="enforce"), replace(POLICY, exchanges=(MX1,))]
    assert len({POLICY.record, *(each.record for each in others)}) == 3
