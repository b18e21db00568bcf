"""Tests the warnings about a customer's mail records that no longer fit the profile's MX."""

from dataclasses import replace

from support.worlds.snapshots import contents

from rrdns.features.hosted_zones.mail_warnings import remarks
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, TXT
from rrdns.model.zones import HostedZoneInfo, RRset, Zone

APEX = from_text("shop.test.")
REPLACED = RRset(
    MX, 60, tuple(b"\0\x0a" + from_text(host) for host in ("Mail.shop.test", "mx.panel.test"))
)


def _zone(text: str) -> Zone:
    replaced = {(b"", MX): REPLACED, (b"", TXT): RRset(TXT, 60, (b"\1x",))}
    return Zone(APEX, contents(text, "shop.test."), HostedZoneInfo("default", "panel", replaced))


def test_the_old_mail_server_and_the_spf_record_are_remarked_on() -> None:
    found = list(remarks(_zone('mail A 192.0.2.25\n@ TXT "v=spf1 " "mx -all"')))
    assert found[0] == "the owner's @ MX 10 mail.shop.test. is replaced"
    assert "mail.shop.test. still has an address" in found[1]
    assert found[2] == "the owner's @ MX 10 mx.panel.test. is replaced"
    assert "`mx` in the SPF record now means" in found[3]
    assert "replace it with `ip4:` and `ip6:` terms" in found[3]
    assert len(found) == 4


def test_other_records_are_no_matter() -> None:
    assert len(list(remarks(_zone('@ TXT "v=spf1 ip4:192.0.2.25 -all"\n@ A 192.0.2.1')))) == 2
    assert len(list(remarks(_zone("www A 192.0.2.1")))) == 2
    assert list(remarks(replace(_zone(""), hosted=None))) == []
