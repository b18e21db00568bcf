"""What `mta_sts` adds to the records of a profile's domains, and to our zone."""

import pytest
from support.worlds.tables import configure

from rrdns.config.features import lost_mta_sts_names
from rrdns.config.files.loader import load
from rrdns.features.mta_sts.model import POLICIES
from rrdns.model.errors import ConfigError
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CNAME, TXT

APEX = from_text("example.com.")
CONFIGURATION = """
nodes: {server1: {primary: 192.0.2.11}}
health: HEALTH
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
profiles:
  Default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    mta_sts: {mode: enforce, max_age: 1d}
    records: RECORDS
domains: [{profile: Default, names: [shop.test]}]
"""


def configuration(health="{}", records="{}"):
    return CONFIGURATION.replace("HEALTH", health).replace("RECORDS", records)


def test_our_zone_announces_the_policy_and_domains_point_to_it():
    config = configure(configuration())
    policy = POLICIES.of(config)["Default"]
    announcement, web_host = policy.leads.values()
    assert announcement == from_text("default._mta-sts.example.com.")
    assert web_host == from_text("default.mta-sts.example.com.")
    ours = config.zones[APEX].contents.rrsets
    (text,) = ours[announcement.removesuffix(APEX)][TXT].rdatas
    assert text[1:].decode() == policy.record
    web_servers = ours[web_host.removesuffix(APEX)][CNAME].rdatas
    assert web_servers == (from_text("ns1.example.com."),)
    rrsets = config.profiles["Default"].contents.rrsets
    assert rrsets[b"\x08_mta-sts"][CNAME].rdatas == (announcement,)
    assert rrsets[b"\x07mta-sts"][CNAME].rdatas == (web_host,)


def test_customers_records_stay_when_the_web_server_moves():
    config = configure(configuration().replace("max_age: 1d", "max_age: 1d, host: web.example.net"))
    web_host = POLICIES.of(config)["Default"].leads[b"\x07mta-sts"]
    assert web_host == from_text("default.mta-sts.example.com.")
    owner = web_host.removesuffix(APEX)
    targets = config.zones[APEX].contents.rrsets[owner][CNAME].rdatas
    assert targets == (from_text("web.example.net."),)


def test_an_operators_own_records_stay():
    config = configure(configuration(records="{_mta-sts: {type: TXT, value: v=STSv1; id=1}}"))
    assert TXT in config.profiles["Default"].contents.rrsets[b"\x08_mta-sts"]


def test_enforcing_needs_checked_certificates(tmp_path):
    path = tmp_path / "rrdns.yaml"
    for health, warned in (
        ("{}", True),
        ("{check: starttls}", True),
        ("{check: starttls, verify: true}", False),
    ):
        path.write_text(configuration(health))
        warnings = [each for each in load(path).problems if "certificates" in each.message]
        assert bool(warnings) == warned


def test_without_mta_sts_there_is_nothing():
    plain = "".join(line for line in configuration().splitlines(True) if "mta_sts" not in line)
    config = configure(plain)
    assert POLICIES.of(config) == {}
    assert b"\x08_mta-sts" not in config.profiles["Default"].contents.rrsets


def test_nothing_more_is_said_where_the_mx_cannot_be_read(tmp_path):
    path = tmp_path / "rrdns.yaml"
    path.write_text(configuration().replace("10 mx1.example.com, 20 mx2.example.com", "10 mx1 mx2"))
    with pytest.raises(ConfigError) as caught:
        load(path)
    assert [each.message for each in caught.value.problems if "mta_sts" in each.message] == []


def messages(tmp_path, text):
    path = tmp_path / "rrdns.yaml"
    path.write_text(text)
    return "\n".join(each.message for each in load(path).problems)


def test_a_record_that_hides_the_id_is_warned_of(tmp_path):
    own = "{type: TXT, value: v=STSv1; id=1}"
    assert "hides the TXT record" not in messages(tmp_path, configuration())
    in_profile = configuration(records=f"{{_mta-sts: {own}}}")
    assert "at _mta-sts in the profile hides the TXT record" in messages(tmp_path, in_profile)
    in_zone = configuration().replace(
        "    hosts:", f"    records: {{default._mta-sts: {own}}}\n    hosts:"
    )
    assert "at default._mta-sts.example.com. hides the TXT record" in messages(tmp_path, in_zone)


def test_an_overlay_that_withholds_the_records_is_mentioned(tmp_path):
    text = configuration().replace("    mta_sts:", "    overlay: [records]\n    mta_sts:")
    assert (
        "hosted zones get no MTA-STS records: the profile's `overlay` does not include mx"
        in messages(tmp_path, text)
    )


def test_the_nodes_of_a_fallback_need_checked_certificates_too(tmp_path):
    spare = "spare: {addresses: [192.0.2.99], health: {verify: false}}"
    text = configuration("{check: starttls, verify: true}").replace(
        "mx2: {role: primary}", f"mx2: {{role: primary, fallback: spare}}, {spare}"
    )
    assert "the certificates of mx2.example.com., and" in messages(tmp_path, text)


DELEGATED = """
nodes: {server1: {primary: 192.0.2.11}}
zones:
  mx1.example.com:
    nameservers: {ns1.example.com: [], ns2.example.com: []}
    hosts: {"": {role: primary}}
  mx2.example.com:
    nameservers: {ns1.example.com: [], ns2.example.com: []}
    hosts: {"": {role: primary}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    mta_sts: {mode: enforce}
"""


def warnings(old, new):
    return lost_mta_sts_names(configure(old), configure(new))


def test_a_first_policy_loses_no_names():
    assert warnings(DELEGATED.replace("    mta_sts: {mode: enforce}\n", ""), DELEGATED) == []


def test_the_names_survive_another_mx_order_and_get_the_new_id():
    swapped = DELEGATED.replace("10 mx1", "30 mx1")
    assert warnings(DELEGATED, swapped) == []
    config = configure(swapped)
    record = POLICIES.of(config)["default"].record
    assert record != POLICIES.of(configure(DELEGATED))["default"].record
    for zone in config.zones.values():
        [text] = zone.contents.rrsets[b"\x07default\x08_mta-sts"][TXT].rdatas
        assert text[1:].decode() == record


def test_a_retired_host_is_warned_of():
    retired = DELEGATED.replace("10 mx1.example.com, ", "")
    [warning] = warnings(DELEGATED, retired)
    assert "default._mta-sts.mx1.example.com., default.mta-sts.mx1.example.com. no" in warning
    assert "CNAME records to default._mta-sts.mx2.example.com. and" in warning
    assert warnings(DELEGATED, retired.replace("  mx1.example.com:", "  mx3.example.com:")) == [
        warning
    ]


def test_a_renamed_profile_is_warned_of_unless_the_old_names_are_kept():
    renamed = configuration().replace("Default", "gold")
    [warning] = warnings(configuration(), renamed)
    assert "warning: default._mta-sts.example.com., default.mta-sts.example.com. no" in warning
    aliases = "".join(
        f"      default.{owner}: {{type: CNAME, value: gold.{owner}.example.com}}\n"
        for owner in ("_mta-sts", "mta-sts")
    )
    assert (
        warnings(
            configuration(), renamed.replace("    hosts:", f"    records:\n{aliases}    hosts:")
        )
        == []
    )


def test_a_policy_ends_quietly_only_after_the_mode_none():
    without = DELEGATED.replace("    mta_sts: {mode: enforce}\n", "")
    assert len(warnings(DELEGATED, without)) == 1
    assert warnings(DELEGATED.replace("enforce", "none"), without) == []


def test_a_removed_profile_may_still_be_named_in_the_list_of_customers():
    text = configuration() + "audit: {file: customers.csv}\n"
    files = {"customers.csv": "a.test,Default\n"}
    old, new = configure(text, files), configure(text.replace("Default", "gold"), files)
    warning = "customers.csv no longer names a removed profile (Default)"
    assert warning in lost_mta_sts_names(old, new)[0]
    assert lost_mta_sts_names(old, old) == []
