"""A host's addresses by family, and the summary properties of an address selection."""

from dataclasses import replace

from support.worlds.assessments import Assessed
from support.worlds.snapshots import host, member

from rrdns.model.hosts import Choice, Policy, Selection, tlsa_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import Family

HOST = host("mx.test.", "192.0.2.1", "2001:db8::1", "192.0.2.2")
ONE, OTHER = (Choice(each, Assessed.UP, True, "healthy") for each in HOST.considered(Family.IPV4))
OUT = Choice(OTHER.member, Assessed.DOWN, False, "down")
STAND_IN = Choice(member("other", "192.0.2.9"), Assessed.UP, True, "healthy")


def test_members_of_a_family_keep_their_order() -> None:
    assert HOST.considered(Family.IPV4) == (HOST.members[0], HOST.members[2])
    assert HOST.considered(Family.IPV6) == (HOST.members[1],)


def test_ipv6_addresses_may_have_a_ttl_of_their_own() -> None:
    assert (HOST.ttl_of(A), HOST.ttl_of(AAAA)) == (60, 60)
    own = replace(HOST, ipv6_ttl_seconds=0)
    assert (own.ttl_of(A), own.ttl_of(AAAA)) == (60, 0)


def test_a_backup_has_a_later_tier_or_a_weight_that_keeps_it_out_of_the_answers() -> None:
    first, second, third = HOST.members
    members = first, replace(second, tier=first.tier + 1), replace(third, weight=0)

    def backups(**settings) -> list[bool]:
        return list(map(replace(HOST, members=members, **settings).is_backup, members))

    assert backups() == [False, True, False]
    assert backups(policy=Policy.PROPORTIONAL) == [False, True, True]
    assert backups(policy=Policy.WEIGHTED) == [False, True, False]
    assert backups(policy=Policy.WEIGHTED, max_answers=1) == [False, True, True]


def test_only_selected_members_are_answered() -> None:
    selection = Selection(HOST, Family.IPV4, (OUT, ONE), failopen=False, degraded=False)
    assert selection.selected == (ONE.member,)
    assert not selection.by_fallback


def test_stand_ins_are_answered_after_the_hosts_own() -> None:
    selection = Selection(HOST, Family.IPV4, (ONE, OUT), False, False, (STAND_IN,))
    assert selection.selected == (ONE.member, STAND_IN.member)
    assert selection.by_fallback
    unused = Selection(HOST, Family.IPV4, (ONE,), False, False, (OUT,))
    assert not unused.by_fallback


def test_a_secondary_gets_all_members_or_one_of_the_best_that_take_turns() -> None:
    selection = Selection(HOST, Family.IPV4, (ONE, OTHER), True, True, fillers=(ONE.member,))
    assert (selection.for_secondaries, selection.max_answers) == ((ONE.member, OTHER.member), 8)
    turns = replace(selection, one_at_a_time=True)
    assert (turns.for_secondaries, turns.max_answers) == ((OTHER.member,), 1)


def test_a_tlsa_record_is_formatted_as_in_a_zone_file() -> None:
    assert tlsa_text(b"\3\1\1\xab\xcd") == "3 1 1 abcd"
