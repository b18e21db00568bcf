"""Tests the keys of the section `cluster`."""

import pytest

from rrdns.config.validation import check


@pytest.mark.parametrize("quorum", ["any", "majority", "all", 2])
def test_a_quorum_is_a_word_or_a_number(quorum):
    text = f"cluster: {{etcd: {{endpoints: ['http://127.0.0.1:2379']}}, quorum: {quorum}}}\n"
    checked = check("rrdns.yaml", text)
    assert checked.problems == []
    assert checked.root.cluster.quorum == quorum
