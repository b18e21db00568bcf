import pytest

from rrdns.config.files.loader import load
from rrdns.features.delegation.expected import ExpectedMx, ExpectedZone, expected
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A

CONFIGURATION = """\
nodes: {filter1: 192.0.2.11}
zones:
  mx1.example.com:
    nameservers: {ns1.example.net: [], ns.example.org: []}
    hosts: {"": {role: primary}}
  example.net:
    nameservers: {ns1: [192.0.2.53, "2001:db8::53"]}
    records: {ns1: {type: TXT, values: [text]}}
  unrelated.test:
    nameservers: {ns.example.org: []}
profiles:
  default: {nameservers: [ns1.example.net.], mx: [10 mx1.example.com., 20 backup.example.org.]}
  parked: {nameservers: [ns1.example.net.], mx: none}
"""


def test_only_zones_and_names_that_mail_depends_on_are_expected(tmp_path):
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    zones, mx = expected(load(path).config)
    mx1, ns1 = from_text("mx1.example.com."), from_text("ns1.example.net.")
    own = {ns1: {"192.0.2.53", "2001:db8::53"}}
    assert sorted(zones) == [
        ExpectedZone(mx1, {**own, from_text("ns.example.org."): set()}, (mx1,)),
        ExpectedZone(from_text("example.net."), own),
    ]
    assert mx == (
        ExpectedMx(mx1, (A,), frozenset({"192.0.2.11"}), ttl_seconds=60),
        ExpectedMx(from_text("backup.example.org.")),
    )


def configure(directory, text):
    path = directory / "rrdns.yaml"
    path.write_text(text)
    return load(path).config


def test_capitals_in_name_servers_make_no_difference(tmp_path):
    with_capitals = configure(tmp_path, CONFIGURATION.replace("ns1", "NS1"))
    assert expected(with_capitals) == expected(configure(tmp_path, CONFIGURATION))


@pytest.mark.parametrize("records", ["", '"@": {type: TXT, value: text}'])
def test_a_zone_may_have_no_name_servers(tmp_path, records):
    zone = f"{{hosts: {{mx1: {{role: primary}}}}, records: {{{records}}}}}"
    config = configure(tmp_path, f"nodes: {{filter1: 192.0.2.11}}\nzones: {{bare.test: {zone}}}")
    assert expected(config).zones == (
        ExpectedZone(from_text("bare.test."), {}, (from_text("mx1.bare.test."),)),
    )
