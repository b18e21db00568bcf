"""One slip of punctuation must give an error, a warning, or the same configuration."""

import re
from dataclasses import replace

import pytest

from rrdns.config.resolve import Inputs, resolve
from rrdns.config.validation import check
from rrdns.model.errors import Severity
from rrdns.zonefile.rdata import parse_rdata
from rrdns.zonefile.records_file import parse_zone_file

# Free text, such as a TXT value, is left out: any change of it may be intended.
SAMPLE = """\
server: {listen: [127.0.0.1:5300, 127.0.0.2:5300], udp_workers: 2}
limits: {slip: 1, exempt: [127.0.0.0/8, 127.1.0.0/16]}
health:
  interval: 10s
  transaction: {interval: 1m, recipient: probe@shop.test, samples: [gtube, eicar]}
nodes:
  one: 127.0.1.1
  two: [127.0.1.2, 127.0.1.3]
  three: {primary: [127.0.1.4, 127.0.1.5], weight: 2}
  four: {tier: 2, primary: 127.0.1.6, health: {port: 26, check_address: {primary: 127.0.2.6}}}
  five: {primary: 127.0.1.7, secondary: 127.0.1.8, pool: west}
  six:
    primary: [127.0.1.9, 127.0.1.10]
    secondary: 127.0.1.11
    pool: west
delegated:
  nameservers: [ns1.filter.test, ns2.filter.test]
  hosts: {in1.other.test: {ttl: 30s}, in2.other.test: {pool: west}}
zones:
  filter.test:
    nameservers: {ns1: [127.0.5.1, 127.0.5.3], ns2: 127.0.5.2}
    soa: {rname: dns, retry: 10m}
    hosts:
      mx1: {role: primary, policy: proportional, max_answers: 2}
      mx2: {role: [secondary, primary], pool: west}
      mx3: {addresses: [127.0.3.1, 127.0.3.2], fallback: mx1}
    records:
      "@":
        - {type: MX, values: [10 mx1, {preference: 20, exchange: mx2}]}
      www: {type: A, ttl: 5m, values: [127.0.8.1, 127.0.8.2]}
profiles:
  default:
    nameservers: [ns1.filter.test, ns2.filter.test]
    mx:
      - 10 mx1.filter.test
      - 20 mx2.filter.test
domains:
  - {profile: default, names: [shop.test, bakery.test]}
"""
SLIPS = {
    "no space": (r"(?<! ) ", ""),
    "no colon": (":", ""),
    "no comma": (",", ""),
    "no brackets": (r"\[(.*?)\]", r"\1"),
    "no inner braces": (r"\{([^{}]*)\}", r"\1"),
    "no outer braces": (r"\{(.*)\}", r"\1"),
    "equals sign": (": ?", "="),
    "equals sign with spaces": (":", " ="),
}


def strict_meaning(text):
    """Return the configuration in a comparable form, or None if it has an error or a warning."""
    inputs = Inputs("/etc/x.yaml", "", 1.0, {}, parse_rdata, parse_zone_file, bytes)
    result = resolve(check("x.yaml", text), inputs)
    if any(each.severity is not Severity.INFO for each in (*result.problems, *result.advice)):
        return None
    config = result.config
    return replace(config, zones=dict(config.zones), domains=dict(config.domains))


@pytest.mark.parametrize(("pattern", "replacement"), SLIPS.values(), ids=SLIPS)
def test_no_slip_changes_the_meaning_in_silence(pattern, replacement):
    meant = strict_meaning(SAMPLE)
    assert meant is not None
    matches = list(re.finditer(pattern, SAMPLE))
    assert matches
    silent = []
    for match in matches:
        text = SAMPLE[: match.start()] + match.expand(replacement) + SAMPLE[match.end() :]
        if strict_meaning(text) not in (None, meant):
            silent.append(text.splitlines()[SAMPLE.count("\n", 0, match.start())])
    assert silent == []
