"""Tests that a node counts as down only if all its addresses are unusable."""

from typing import Any

import pytest
from support.worlds.statuses import read_node

from rrdns.status.node_concerns import filters

UP: dict[str, Any] = {"state": "up", "in_rotation": True, "last": None}
DOWN = {**UP, "state": "down", "in_rotation": False}
# An address that is up, but out of rotation because of its certificate.
UNFIT = {**UP, "in_rotation": False, "last": {"result": "tls"}}


@pytest.mark.parametrize(
    ("entries", "is_down"),
    [([UP], False), ([DOWN], True), ([UP, DOWN], False), ([DOWN, UNFIT], True)],
)
def test_it_is_down_if_none_of_its_addresses_takes_mail(
    entries: list[dict[str, Any]], is_down: bool
) -> None:
    nodes = [{"node": "filter1", **each} for each in entries]
    first, second = filters(map(read_node, [*nodes, {"node": "filter2", **UP}]))
    assert (first.name, len(first.entries), first.is_down) == ("filter1", len(entries), is_down)
    assert (second.name, second.is_down) == ("filter2", False)
