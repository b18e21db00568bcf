"""Tests which lines of Unbound's log fail the tests with real resolvers."""

import pytest
from support.servers.resolvers import unbound_faults
from support.servers.small_internet import HOSTER, NS1, NS2, REGISTRY, ROOT

LAME = "[1] unbound[7:0] debug: sanitize: message has referral not answer, marked as lame"


def referral_from(address):
    return (
        f"{LAME}\n"
        "[1] unbound[7:0] info: response for customer.test. MX IN\n"
        f"[1] unbound[7:0] info: reply from <test.> {address}#53\n"
    )


@pytest.mark.parametrize("address", ROOT + REGISTRY + HOSTER)
def test_a_referral_from_a_parent_server_is_no_fault(address):
    assert unbound_faults(referral_from(address)) == []


@pytest.mark.parametrize("address", NS1 + NS2)
def test_a_lame_answer_from_rrdns_is_a_fault(address):
    assert unbound_faults(referral_from(address) + referral_from(ROOT[0])) == [LAME]
