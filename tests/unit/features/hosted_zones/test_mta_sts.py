"""Tests that a hosted zone gets both MTA-STS records or none, and only with the profile's MX."""

import pytest
from support.worlds.snapshots import contents

from rrdns.features.hosted_zones.fast_reader import cover_of
from rrdns.features.hosted_zones.mail_warnings import remarks
from rrdns.features.hosted_zones.overlay import overlaid, remaining
from rrdns.features.mta_sts.model import MTA_STS_OWNERS
from rrdns.model.names import from_text
from rrdns.model.zones import HostedZoneInfo, Profile, Zone

APEX = from_text("shop.test")
MX = "@ MX 10 mx1.filter.test.\n"
PLAIN = contents(MX, "any.")
LEADS = "_mta-sts CNAME p._mta-sts.filter.test.\nmta-sts CNAME p.mta-sts.filter.test.\n"
WITH_POLICY = contents(MX + LEADS, "any.")
BY_HAND = contents(MX + "_mta-sts TXT id=2\nmta-sts A 192.0.2.80", "any.")
DEFAULT = "mx", "records"
OWN_POLICIES = [
    "_mta-sts TXT id=1\nmta-sts CNAME pages.test.",
    "_mta-sts TXT id=1\nmta-sts A 192.0.2.1\nmta-sts AAAA ::1",
    "_mta-sts CNAME id.provider.test.\nmta-sts A 192.0.2.1",
    "_mta-sts CNAME id.provider.test.\nmta-sts CNAME pages.test.",
    "_mta-sts NS ns.provider.test.\nmta-sts CNAME pages.test.",
]


def source(text):
    return contents(f"@ MX 10 mail.provider.test.\n{text}", "shop.test")


def policy_of(combined):
    return [combined.rrsets.get(owner) for owner in MTA_STS_OWNERS]


def zone(text, profile, parts=DEFAULT):
    own = source(text)
    combined = overlaid(own.rrsets, own.soa, profile, parts)
    return Zone(APEX, combined.contents, HostedZoneInfo("p", "shop.test", combined.covered))


@pytest.mark.parametrize("profile", [WITH_POLICY, BY_HAND])
@pytest.mark.parametrize("text", ["", *OWN_POLICIES])
def test_an_own_policy_is_replaced_whole(text, profile):
    combined = zone(text, profile)
    assert policy_of(combined.contents) == policy_of(profile)
    assert policy_of(remaining(source(text).rrsets, profile, DEFAULT)) == policy_of(profile)
    own = {
        (owner, rrtype) for owner in MTA_STS_OWNERS for rrtype in source(text).rrsets.get(owner, ())
    }
    assert own <= combined.hosted.replaced.keys()


@pytest.mark.parametrize("parts", [("records",), ("records", "mx-below"), ("mx",)])
@pytest.mark.parametrize("text", ["", *OWN_POLICIES])
def test_without_mx_and_records_the_zone_keeps_its_own(text, parts):
    assert policy_of(zone(text, WITH_POLICY, parts).contents) == policy_of(source(text))
    assert policy_of(remaining(source(text).rrsets, WITH_POLICY, parts)) == [None, None]
    cover = cover_of(Profile("p", WITH_POLICY), parts)
    assert not any(owner in MTA_STS_OWNERS for owner, _, _ in cover.sets)


def test_nothing_is_replaced_below_a_dname():
    text = f"@ DNAME other.test.\n{OWN_POLICIES[0]}"
    assert policy_of(zone(text, WITH_POLICY).contents) == policy_of(source(text))


def test_hand_written_policy_records_are_left_to_the_python_reader():
    assert cover_of(Profile("p", BY_HAND), DEFAULT) is None


@pytest.mark.parametrize("text", OWN_POLICIES)
def test_a_remaining_own_policy_is_remarked_on(text):
    assert any("MTA-STS" in each for each in remarks(zone(text, PLAIN)))
    assert not any("MTA-STS" in each for each in remarks(zone(text, WITH_POLICY)))
    assert not any("MTA-STS" in each for each in remarks(zone(text, PLAIN, ())))
