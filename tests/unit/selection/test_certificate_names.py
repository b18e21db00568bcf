"""With `verify`, an address is removed only from hosts that its certificate is not valid for."""

import pytest
from support.worlds.assessments import Assessed
from support.worlds.tables import configure

from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.selection.snapshot import make_snapshot

CONFIGURATION = """\
health: {check: starttls, verify: %s}
nodes:
  one: {primary: 192.0.2.11, secondary: 192.0.2.12}
  two: {secondary: 192.0.2.22}
zones:
  example.com:
    nameservers: {ns1: 192.0.2.53, ns2: 198.51.100.53}
    hosts:
      mx1: {role: primary, fallback: mx2}
      mx2: {role: secondary}
"""


@pytest.mark.parametrize(
    ("verify", "invalid_for", "mx1", "mx2"),
    [
        ("true", "mx1", {22}, {12, 22}),
        ("true", "mx2", {12, 22}, {22}),
        ("false", "mx2", {12, 22}, {12, 22}),
    ],
)
def test_a_fallback_needs_the_name_of_the_host_that_uses_it(verify, invalid_for, mx1, mx2) -> None:
    config = configure(CONFIGURATION % verify)
    keys = {target.address: target.key for target in targets_of(config)}
    healths = {keys["192.0.2.11"]: Assessed.DOWN}
    unfit = {
        keys["192.0.2.12"]: Assessed.UP._replace(
            invalid_for=frozenset({f"{invalid_for}.example.com"})
        )
    }
    snapshot = make_snapshot(config, healths | unfit, previous=make_snapshot(config, healths))
    for host, expected in (("mx1", mx1), ("mx2", mx2)):
        answer = snapshot.answers[from_text(f"{host}.example.com."), A]
        assert {address[-1] for address in answer.variants[0]} == expected
