"""Reads a profile's `mta_sts`: the policy of its domains, and the records that publish it."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

from rrdns.config.report import Report
from rrdns.config.schema import ProfileModel
from rrdns.config.zones import BuiltContents
from rrdns.features.audit.model import AUDIT
from rrdns.features.hosted_zones.schema import MX_OF_APEX, RECORDS
from rrdns.features.mta_sts.model import ANNOUNCEMENT, HOST, MTA_STS_OWNERS, POLICIES, MtaSts
from rrdns.model.names import ROOT, Name, Prefix, from_text, is_below, suffix_offsets, to_text
from rrdns.model.rrtypes import CNAME, MX, NS, TXT
from rrdns.model.settings import Config
from rrdns.model.targets import Check
from rrdns.model.zone_map import own_zones
from rrdns.model.zones import RRset

TTL_SECONDS: Final = 300


def announce(
    report: Report,
    models: Mapping[str, ProfileModel],
    profiles: list[BuiltContents],
    zones: dict[Name, BuiltContents],
) -> dict[str, MtaSts]:
    """Return the MTA-STS policies by profile, and add their records to `profiles` and `zones`.

    The zone of each MX host gets a TXT record with the policy's id, and a name for the web server.
    The profile's domains point to these names in the first host's zone. The copies in the other
    zones keep the CNAME records of customers valid when the order of the MX hosts changes.
    """
    policies = {}
    deepest_first = sorted(zones, key=len, reverse=True)
    for index, profile in enumerate(profiles):
        name, types = profile.path[1], profile.contents.rrsets.get(b"", {})
        model = models[name].mta_sts
        if model is None or MX not in types or NS not in types:
            continue
        place = report.at("profiles", name, "mta_sts")
        exchanges = tuple(rdata[2:].lower() for rdata in sorted(types[MX].rdatas))
        closest = (next((z for z in deepest_first if is_below(mx, z)), None) for mx in exchanges)
        apexes = [apex for apex in dict.fromkeys(closest) if apex is not None]
        if not apexes:
            report.error(place, "cannot publish the policy: no MX host is in a zone of this server")
            continue
        try:
            label = from_text(name.lower()).removesuffix(ROOT)
        except ValueError as error:
            report.error(
                place, f"the profile name is used in the MTA-STS record names, but {error}"
            )
            continue
        leads = {owner: label + owner + apexes[0] for owner in MTA_STS_OWNERS}
        published = tuple(label + owner + apex for apex in apexes for owner in MTA_STS_OWNERS)
        policies[name] = policy = MtaSts(model.mode, model.max_age, exchanges, leads, published)
        ttl_seconds, text = types[MX].ttl_seconds, policy.record.encode()
        cnames = {owner: RRset(CNAME, ttl_seconds, (leads[owner],)) for owner in leads}
        profiles[index] = _with_records(profile, cnames)
        # Publish the targets of customers' MTA-STS CNAME records. Their names stay the same if the
        # web server moves.
        web_server = model.host or types[NS].rdatas[0].lower()
        ours = {
            label + ANNOUNCEMENT: RRset(TXT, TTL_SECONDS, (bytes([len(text)]) + text,)),
            label + HOST: RRset(CNAME, TTL_SECONDS, (web_server,)),
        }
        shadowed = ["_mta-sts in the profile"] if ANNOUNCEMENT in profile.contents.rrsets else []
        for apex in apexes:
            if label + ANNOUNCEMENT in zones[apex].contents.rrsets:
                shadowed.append(to_text(label + ANNOUNCEMENT + apex))
            zones[apex] = _with_records(zones[apex], ours)
        for where in shadowed:
            message = (
                f"another record at {where} hides the TXT record with this policy's id, so senders"
                " do not notice policy changes: remove the other record"
            )
            report.warning(place, message)
        if missing := [part for part in (MX_OF_APEX, RECORDS) if part not in models[name].overlay]:
            message = (
                "hosted zones get no MTA-STS records: the profile's `overlay` does not include"
                f" {' and '.join(missing)}"
            )
            report.info(place, message)
        if model.mode == "enforce" and (unchecked := set(exchanges) - _checked(zones)):
            message = (
                "rrdns does not verify the certificates of"
                f" {', '.join(map(to_text, sorted(unchecked)))}, and senders deliver nothing to a"
                " node without a valid one: set `check: starttls` and `verify: true`"
            )
            report.warning(place, message)
    return policies


def _with_records(built: BuiltContents, more: Mapping[Prefix, RRset]) -> BuiltContents:
    """Return a zone or profile with added records; the operator's records at the same names win."""
    rrsets = {owner: {rrset.rrtype: rrset} for owner, rrset in more.items()}
    contents = replace(built.contents, rrsets={**rrsets, **built.contents.rrsets})
    return replace(built, contents=contents)


def _checked(zones: Mapping[Name, BuiltContents]) -> set[Name]:
    """Return the hosts whose certificates are verified on all nodes, including fallback nodes."""
    hosts = {host.name: host for built in zones.values() for host in built.contents.hosts.values()}
    checked = set()
    for name, host in hosts.items():
        stand_ins = hosts[host.fallback].members if host.fallback in hosts else ()
        members = *host.members, *(one for one in stand_ins if host.considered(one.target.family))
        settings = (member.target.settings for member in members)
        if all(each.check is Check.STARTTLS and each.verify for each in settings):
            checked.add(name)
    return checked


def lost_names(old: Config, new: Config) -> Iterator[str]:
    """Yield a warning for each MTA-STS policy whose CNAME targets are removed by a reload.

    Also warn of a removed profile that `audit.file` may still name.
    """
    gone = ", ".join(name for name in old.profiles if name not in new.profiles)
    if gone and POLICIES.of(new) and (file := AUDIT.of(new).domains_file) is not None:
        yield (
            f"audit.file: warning: make sure that {file} no longer names a removed profile"
            f" ({gone}). Such a domain gets no MTA-STS policy, or that of the default profile"
        )
    for profile, policy in POLICIES.of(old).items():
        lost = [to_text(name) for name in policy.published if not _has_records(new, name)]
        # No warning for mode none, which is the proper way to withdraw a policy (RFC 8461, section
        # 8.3).
        if not lost or policy.mode == "none":
            continue
        successor = POLICIES.of(new).get(profile)
        remedy = (
            "restore the removed names. If you renamed the profile, make each old name a CNAME to"
            " its new name. To end MTA-STS, first set `mode: none` and wait until `max_age` has"
            " passed"
            if successor is None
            else "restore the removed names as CNAME records to "
            + " and ".join(map(to_text, successor.leads.values()))
        )
        yield (
            f"profiles.{profile}.mta_sts: warning: {', '.join(lost)} no longer exist. Customers"
            " whose MTA-STS records point there get no policy updates, and senders enforce the"
            f" cached policy for up to {policy.max_age_seconds} seconds: {remedy}"
        )


def _has_records(config: Config, name: Name) -> bool:
    zones = own_zones(config.zones)
    for offset in suffix_offsets(name):
        if (zone := zones.get(name[offset:])) is not None:
            return name[:offset] in zone.contents.rrsets
    return False
