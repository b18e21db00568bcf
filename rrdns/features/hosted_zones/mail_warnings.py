"""Warns about a hosted zone's mail records that no longer fit once a profile replaces its MX."""

from collections.abc import Iterator

from rrdns.features.mta_sts.model import ANNOUNCEMENT
from rrdns.model.names import Name, is_below, prefix_to_text, to_text
from rrdns.model.rrtypes import AAAA, CNAME, MX, NS, TXT, A
from rrdns.model.spf import mechanisms, spf_records, txt_text
from rrdns.model.zones import Zone


def remarks(zone: Zone) -> Iterator[str]:
    """Yield remarks for the owner of a hosted zone, a sentence each."""
    if zone.hosted is None:
        return
    for (owner, rrtype), rrset in zone.hosted.replaced.items():
        if rrtype != MX:
            continue
        for rdata in rrset.rdatas:
            host = rdata[2:].lower()
            where = prefix_to_text(owner) or "@"
            preference = int.from_bytes(rdata[:2], "big")
            yield f"the owner's {where} MX {preference} {to_text(host)} is replaced"
            if _has_address(zone, host):
                yield (
                    f"{to_text(host)} still has an address: make that server accept mail only from"
                    " the filter, or senders can bypass the filter"
                )
    if (b"", MX) in zone.hosted.replaced and _has_own_policy(zone):
        yield (
            "the zone still announces its own MTA-STS policy: that policy must name the filter's"
            " hosts and get a new id, or senders that enforce it deliver nothing"
        )
    texts = zone.contents.rrsets.get(b"", {}).get(TXT)
    for rdata in () if texts is None else texts.rdatas:
        if _allows_mx(rdata, zone.apex):
            yield (
                "`mx` in the SPF record now means the filter's hosts: replace it with `ip4:` and"
                " `ip6:` terms for the servers that send the domain's mail"
            )


def _has_own_policy(zone: Zone) -> bool:
    types = zone.contents.rrsets.get(ANNOUNCEMENT, {})
    if CNAME not in types:
        return TXT in types or NS in types
    # A CNAME that rrdns added for `mta_sts` points to PROFILE._mta-sts.ZONE; any other is the
    # customer's.
    profile = "" if zone.hosted is None else zone.hosted.profile.lower()
    return not to_text(types[CNAME].rdatas[0].lower()).startswith(f"{profile}._mta-sts.")


def _has_address(zone: Zone, host: Name) -> bool:
    if not is_below(host, zone.apex):
        return False
    types = zone.contents.rrsets.get(host[: len(host) - len(zone.apex)], {})
    return A in types or AAAA in types


def _allows_mx(rdata: bytes, apex: Name) -> bool:
    return any(
        each.kind == "mx" and each.passes and each.name == apex
        for record in spf_records([txt_text(rdata)])
        for each in mechanisms(record, apex)
    )
