"""Audits a domain's MTA-STS policy, SPF record and MX TTL as other mail servers see them."""

from collections.abc import Iterator

from rrdns.features.audit.codes import Code, Finding, shown
from rrdns.features.audit.expected import Expected
from rrdns.features.audit.observed import Observed, SpfRecord, StsFailure, StsPolicy
from rrdns.model.names import Name, from_text
from rrdns.model.spf import MAX_LOOKUPS

_DAY_SECONDS = 86_400
# Mailbox providers, keyed by the SPF include that identifies them. Each value is the provider's
# name and the instructions for accepting mail only from the filter.
_PROVIDERS = {
    from_text("spf.protection.outlook.com."): (
        "Microsoft 365",
        "in the Exchange admin center, add a connector from a partner organization for the sender"
        " domain *, and reject mail that does not come from the filter's addresses.",
    ),
    from_text("_spf.google.com."): (
        "Google Workspace",
        "in the admin console, under Gmail, Spam, phishing and malware, add the filter's addresses"
        " as an inbound gateway, and reject all mail that does not come from it.",
    ),
}


def judge_policies(
    domain: Name, expected: Expected, observed: Observed, spf_include: Name | None
) -> Iterator[Finding]:
    """Yield findings about a domain's MTA-STS policy, SPF record and MX TTL."""
    name = shown(domain)
    sts = None if expected.takes_no_mail else observed.sts
    if isinstance(sts, StsFailure):
        text = (
            f"We could not read an MTA-STS policy for {name}, so we cannot tell whether one blocks"
            f" our MX hosts. Check the TXT record at _mta-sts.{name}, and"
            f" https://mta-sts.{name}/.well-known/mta-sts.txt. If both work elsewhere, the filter's"
            " operator has to check the audit's access to port 443."
        )
        yield Finding(Code.MTA_STS_UNREADABLE, text, sts.reason)
    elif sts is not None and sts.mode != "none":
        left_out = [each for each in expected.mx if not allows(sts, each.name)]
        if left_out:
            # In testing mode senders still deliver, and only report the failure (RFC 8461, section
            # 5).
            is_enforced = sts.mode == "enforce"
            do_not = "do not" if is_enforced else "would not, in enforce mode,"
            text = (
                f"The MTA-STS policy of {name} does not allow all of our MX hosts, so senders"
                f" that honour it {do_not} deliver there. Add these lines, then change the id of"
                " its TXT record: " + ", ".join(f"mx: {shown(each.name)}" for each in left_out)
            )
            stops = is_enforced and len(left_out) == len(expected.mx)
            seen = ", ".join(f"mx: {pattern}" for pattern in sts.patterns) or "no mx"
            yield Finding(Code.MTA_STS, text, seen, is_harmless_yet=not stops)
    if observed.spf is not None:
        # A domain that accepts no mail sends none through our servers, so it needs no include.
        is_fine = expected.takes_no_mail or spf_include in observed.spf.names
        is_fine |= observed.spf.allows_ours
        yield from _spf(name, observed.spf, None if is_fine else spf_include)
        if not expected.takes_no_mail and {each.name for each in observed.mx} & expected.ours:
            yield from _bypasses(name, observed.spf)
    if observed.mx_ttl_seconds > _DAY_SECONDS:
        text = (
            f"The MX records of {name} have a TTL of more than a day, so a change takes that long"
            " to reach all senders. Set the TTL to an hour."
        )
        yield Finding(Code.TTL, text, f"TTL {observed.mx_ttl_seconds}")


def _spf(name: str, spf: SpfRecord, include: Name | None) -> Iterator[Finding]:
    """Yield SPF findings; `include` is the name that the record lacks, or None."""
    term = "" if include is None else f"include:{shown(include)}"
    add = term and f" Add before `all`: {term}"
    if spf.mistake:
        text = f"Receivers reject the SPF record of {name} as invalid (RFC 7208). Fix this:"
        yield Finding(Code.SPF_BROKEN, f"{text} {spf.mistake}.{add}", spf.text)
    elif spf.passes_all:
        is_end = spf.passes_all == "+all"
        remedy = "Write ~all instead of +all" if is_end else f"Remove {spf.passes_all}"
        text = f"The SPF record of {name} lets anyone send mail from the domain. {remedy}.{add}"
        yield Finding(Code.SPF, text, spf.text)
    elif spf.blocks_ours:
        text = (
            f"In the SPF record of {name}, {spf.blocks_ours} comes before our include and matches"
            " some of our servers, so mail from those servers does not pass SPF. Remove that term,"
            " or move it after the include."
        )
        yield Finding(Code.SPF, text, spf.text)
    elif term and b"" not in spf.names:
        text = f"The SPF record of {name} lacks our servers, so mail they send may fail SPF.{add}"
        if term in spf.text.lower():
            text += (
                ". The record has this term, but its position or qualifier makes it ineffective."
            )
        elif spf.lookups >= MAX_LOOKUPS:
            text += (
                f". Also remove another term, because SPF allows only {MAX_LOOKUPS} DNS lookups."
            )
        yield Finding(Code.SPF, text, spf.text)


def _bypasses(name: str, spf: SpfRecord) -> Iterator[Finding]:
    """Yield a finding if SPF points to a mailbox provider that senders can reach directly."""
    for included, (provider, remedy) in _PROVIDERS.items():
        if included not in spf.names:
            continue
        text = (
            f"The mailboxes of {name} seem to be at {provider}, which accepts mail for them from"
            f" anyone. Make it accept mail only from our filter: {remedy}"
        )
        yield Finding(Code.BYPASS, text, f"include:{shown(included)}")


def allows(policy: StsPolicy, exchange: Name) -> bool:
    """Return whether a policy allows an MX host (RFC 8461, section 4.1).

    A star matches exactly one label, the leftmost.
    """
    name = shown(exchange)
    parent = name.partition(".")[2]
    return any(pattern in (name, f"*.{parent}") for pattern in policy.patterns)
