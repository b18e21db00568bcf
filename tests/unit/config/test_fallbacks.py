"""Tests the validation of `fallback`: which hosts can serve as another host's fallback."""

from dataclasses import replace

import pytest
from support.worlds.reports import make_report, said
from support.worlds.snapshots import host

from rrdns.config.fallbacks import Fallbacks
from rrdns.model.names import from_text, to_text

APEX = from_text("example.com.")


def check(unsure: tuple[str, ...] = (), /, **written: str) -> list[str]:
    """Validate hosts, each given as "FALLBACK ADDRESS...", and return the messages."""
    report = make_report(unsure=unsure)
    fallbacks, hosts = Fallbacks(report), {}
    for label, words in written.items():
        fallback, *addresses = words.split()
        made = host(f"{label}.example.com.", *addresses)
        name = fallbacks.read((), made.name, APEX, None if fallback == "-" else fallback)
        hosts[made.name] = replace(made, fallback=name or None)
    fallbacks.check(hosts)
    return said(report)


def test_a_name_is_relative_to_the_zone_unless_it_has_a_dot() -> None:
    fallbacks = Fallbacks(make_report())
    names = [fallbacks.read((), APEX, APEX, each) for each in ("mx2", "mx.example.net", None)]
    assert names == [from_text("mx2.example.com."), from_text("mx.example.net."), b""]


def test_a_bad_name_is_an_error_and_no_fallback() -> None:
    report = make_report()
    fallbacks = Fallbacks(report)
    assert fallbacks.read((), APEX, APEX, "a b") == b""
    assert [each.split(":")[0] for each in said(report)] == ["error"]
    fallbacks.check({})
    assert said(report) == []


def test_a_chain_of_hosts_with_a_common_family_is_fine() -> None:
    assert check(a="b 192.0.2.1", b="c 192.0.2.2 2001:db8::2", c="- 2001:db8::3") == []


@pytest.mark.parametrize(
    ("hosts", "expected"),
    [
        ({"a": "a 192.0.2.1"}, "error: a host cannot be its own fallback: name another host"),
        (
            {"a": "b 192.0.2.1"},
            "error: no host is named b.example.com.: the fallback must be a configured host",
        ),
        (
            {"a": "b 192.0.2.1", "b": "- 2001:db8::2"},
            "warning: b.example.com. has no IPv4 address, so it cannot serve as fallback",
        ),
        (
            {"a": "b 2001:db8::1 192.0.2.1", "b": "-"},
            "warning: b.example.com. has no IPv4 or IPv6 address, so it cannot serve as fallback",
        ),
    ],
)
def test_a_host_that_cannot_stand_in(hosts: dict[str, str], expected: str) -> None:
    assert check(**hosts) == [expected]


def test_a_missing_host_may_be_in_a_zone_that_was_left_out() -> None:
    assert check(("zones",), a="b 192.0.2.1") == []


def test_a_cycle_is_reported_once_and_not_for_hosts_that_lead_to_it() -> None:
    (told,) = check(a="b 192.0.2.1", b="c 192.0.2.2", c="b 192.0.2.3")
    names = [to_text(from_text(f"{label}.example.com.")) for label in "bc"]
    assert told == (
        f"error: fallback loop: {names[0]} falls back to {names[1]}, then {names[0]}:"
        " remove one fallback"
    )
