from dataclasses import replace

import pytest

from rrdns.features.audit.codes import Code
from rrdns.features.audit.expected import Exchange, Expected
from rrdns.features.audit.findings import judge
from rrdns.features.audit.observed import Observed, Outcome, SpfRecord, StsFailure, StsPolicy
from rrdns.features.audit.policies import allows
from rrdns.model.errors import Severity
from rrdns.model.names import ROOT, from_text

DOMAIN = from_text("customer.test.")
MX1, MX2 = (from_text(f"mx{number}.example.com.") for number in (1, 2))
FOREIGN = from_text("mail.customer.test.")
EXPECTED = Expected((Exchange(10, MX1), Exchange(20, MX2)), frozenset({MX1, MX2}))
NO_MAIL = replace(EXPECTED, mx=(Exchange(0, ROOT),))


def seen(*mx):
    return Observed(Outcome.FOUND, mx=tuple(Exchange(*each) for each in mx), mx_ttl_seconds=3600)


GOOD = seen((10, MX1), (20, MX2))


def codes(observed, expected=EXPECTED, spf=None):
    return [str(finding.code) for finding in judge(DOMAIN, expected, observed, spf)]


@pytest.mark.parametrize(
    ("policy", "found"),
    [
        (StsPolicy("enforce", ("mx1.example.com", "mx2.example.com")), []),
        (StsPolicy("enforce", ("*.example.com",)), []),
        (StsPolicy("enforce", ("mx1.example.com",)), ["mta-sts"]),
        (StsPolicy("testing", ("*.com", "mail.customer.test")), ["mta-sts"]),
        (StsPolicy("enforce", ()), ["mta-sts"]),
        (StsPolicy("none", ()), []),
        (StsFailure("HTTP status 404"), ["mta-sts-unreadable"]),
    ],
)
def test_an_mta_sts_policy_has_to_allow_all_of_ours(policy: StsPolicy, found: list[str]) -> None:
    assert codes(replace(GOOD, sts=policy)) == found
    assert codes(replace(seen((0, ROOT)), sts=policy), NO_MAIL) == []


def test_a_star_stands_for_one_label() -> None:
    policy = StsPolicy("enforce", ("*.example.com",))
    assert allows(policy, MX1)
    assert not allows(policy, from_text("a.mx1.example.com."))
    assert not allows(policy, from_text("example.com."))


def test_spf_matters_where_an_include_is_wanted() -> None:
    include = from_text("_spf.example.com.")
    lacking = replace(GOOD, spf=SpfRecord("v=spf1 mx -all", frozenset()))
    assert codes(lacking) == []
    assert codes(lacking, spf=include) == ["spf"]
    parked = replace(seen((0, ROOT)), spf=SpfRecord("v=spf1 -all", frozenset()))
    assert codes(parked, NO_MAIL, spf=include) == []
    unsure = replace(GOOD, spf=SpfRecord("v=spf1 mx -all", frozenset({b""})))
    assert codes(unsure, spf=include) == []
    assert codes(GOOD, spf=include) == []
    assert codes(replace(GOOD, spf=SpfRecord("...", frozenset({include}))), spf=include) == []


def test_a_policy_that_is_only_tested_stops_no_mail() -> None:
    for mode, severity in (("testing", Severity.WARNING), ("enforce", Severity.ERROR)):
        (finding,) = judge(DOMAIN, EXPECTED, replace(GOOD, sts=StsPolicy(mode, ())))
        assert finding.severity is severity
        assert ("do not deliver" in finding.text) == (mode == "enforce")


def test_a_policy_that_allows_one_of_ours_stops_no_mail_either():
    one = StsPolicy("enforce", ("mx1.example.com",))
    (finding,) = judge(DOMAIN, EXPECTED, replace(GOOD, sts=one))
    assert finding.severity is Severity.WARNING
    assert finding.text.endswith("mx: mx2.example.com")


def test_receivers_take_no_spf_that_is_broken() -> None:
    include = from_text("_spf.example.com.")
    broken = SpfRecord("v=spf1 al", frozenset(), mistake="'al' is not a valid term")
    for spf, wanted, end in (
        (broken, None, "'al' is not a valid term."),
        (broken, include, "'al' is not a valid term. Add before `all`: include:_spf.example.com"),
        (replace(broken, names=frozenset({include})), include, "'al' is not a valid term."),
    ):
        (finding,) = judge(DOMAIN, EXPECTED, replace(GOOD, spf=spf), wanted)
        assert finding.code is Code.SPF_BROKEN
        assert finding.text.endswith(f"Fix this: {end}")


def test_an_include_without_effect_and_plus_all_are_reported() -> None:
    include = from_text("_spf.example.com.")

    def text(spf, wanted):
        (finding,) = judge(DOMAIN, EXPECTED, replace(GOOD, spf=spf), wanted)
        assert finding.code is Code.SPF
        return finding.text

    for written in ("-all Include:_spf.example.com", "?include:_spf.example.com -all"):
        without_effect = SpfRecord(f"v=spf1 {written}", frozenset())
        assert text(without_effect, include).endswith(
            "its position or qualifier makes it ineffective."
        )
    full = SpfRecord("v=spf1 a a a a a a a a a a -all", frozenset(), lookups=10)
    assert text(full, include).endswith(
        "remove another term, because SPF allows only 10 DNS lookups."
    )
    blocked = SpfRecord("v=spf1", frozenset({include}), blocks_ours="-ip4:192.0.2.7")
    assert "-ip4:192.0.2.7 comes before our include" in text(blocked, include)
    everybody = SpfRecord("v=spf1 +all", frozenset(), passes_all="+all")
    assert text(everybody, None).endswith("Write ~all instead of +all.")
    assert text(everybody, include).endswith("of +all. Add before `all`: include:_spf.example.com")
    open_network = replace(everybody, passes_all="ip4:0.0.0.0/0")
    assert text(open_network, None).endswith("Remove ip4:0.0.0.0/0.")


def test_mailboxes_that_take_mail_from_anybody_are_reported() -> None:
    microsoft = SpfRecord("...", frozenset({from_text("spf.protection.outlook.com.")}))
    (finding,) = judge(DOMAIN, EXPECTED, replace(GOOD, spf=microsoft))
    assert (finding.code, finding.severity) == (Code.BYPASS, Severity.INFO)
    assert "Microsoft 365" in finding.text
    # If no MX record points to the filter, only that is reported, without a bypass finding.
    assert codes(replace(seen((10, FOREIGN)), spf=microsoft)) == ["mx-none-of-ours"]
    assert codes(replace(seen((0, ROOT)), spf=microsoft), NO_MAIL) == []


def test_a_ttl_over_a_day_is_reported() -> None:
    assert codes(replace(GOOD, mx_ttl_seconds=86_400)) == []
    assert codes(replace(GOOD, mx_ttl_seconds=86_401)) == ["ttl"]
