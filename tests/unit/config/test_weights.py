"""Tests the warnings about ineffective weights, and a long negative TTL at secondaries."""

import pytest

from rrdns.config.files.loader import load

TEXT = """\
nodes: {{one: {{primary: 192.0.2.1, weight: {weight}}}, two: {{primary: 192.0.2.2}}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    soa: {{minimum: {minimum}}}
    hosts: {{mx1: {{role: primary, {host}}}, mx2: {{role: primary}}}}
{more}
"""


def advice(tmp_path, weight=1, host="", minimum=60, more=""):
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT.format(weight=weight, host=host, minimum=minimum, more=more))
    return "\n".join(map(str, load(path).advice))


@pytest.mark.parametrize(
    ("weight", "host", "warning"),
    [
        (1, "", ""),
        (3, "policy: proportional", ""),
        (3, "policy: weighted, max_answers: 1", ""),
        (3, "policy: weighted", "which resolvers and senders ignore"),
        (1, "policy: weighted", "which resolvers and senders ignore"),
        (0, "", "nodes.one.weight: mx1.example.com., mx2.example.com.: weights have no effect"),
    ],
)
def test_weights(tmp_path, weight, host, warning):
    text = advice(tmp_path, weight, host)
    assert warning in text
    assert bool(text) == bool(warning)


def test_a_long_negative_ttl_matters_only_with_secondaries(tmp_path):
    secondaries = "transfers: {secondaries: [{address: 203.0.113.54}]}"
    assert advice(tmp_path, minimum="1h") == advice(tmp_path, more=secondaries) == ""
    assert "set it to 60s" in advice(tmp_path, minimum="1h", more=secondaries)
