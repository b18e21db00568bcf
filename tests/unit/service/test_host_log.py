"""Tests the log lines about hosts that lack healthy addresses."""

import logging

import pytest
from support.worlds.assessments import Assessed
from support.worlds.configurations import load_text

from rrdns.model.index import targets_of
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot
from rrdns.service.host_log import HostLog

TEXT = """\
nodes: {one: [192.0.2.11, "2001:db8::11"]}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts:
      mx1: {addresses: [203.0.113.10, 203.0.113.11], min_healthy: 2, fallback: mx3}
      mx3: {role: primary}
"""


def line(host, state, was, family="ipv4"):
    return f"event=host_state host={host}.example.com. family={family} state={state} was={was}"


@pytest.fixture
def publish(tmp_path, caplog):
    log = HostLog()
    caplog.set_level(logging.INFO, "rrdns")

    def lines(*dead, drained=(), pending=(), text=TEXT):
        config = load_text(tmp_path, text)
        states = dict.fromkeys(dead, Assessed.DOWN) | dict.fromkeys(pending, Assessed.PENDING)
        health = {each.key: states.get(each.address, Assessed.UP) for each in targets_of(config)}
        overrides = {(node, None): Override(Verdict.DOWN, 0.0) for node in drained}
        caplog.clear()
        log.record(make_snapshot(config, health, overrides=overrides).answers)
        return [(each.levelname, each.message) for each in caplog.records]

    return lines


@pytest.mark.parametrize(
    ("dead", "host", "state", "family"),
    [
        (["203.0.113.10", "203.0.113.11"], "mx1", "fallback", "ipv4"),
        (["203.0.113.10"], "mx1", "fallback", "ipv4"),
        (["192.0.2.11"], "mx3", "fail_open", "ipv4"),
        (["2001:db8::11"], "mx3", "degraded", "ipv6"),
    ],
)
def test_the_start_and_the_end_are_logged_once(publish, dead, host, state, family):
    assert publish(*dead) == [("WARNING", line(host, state, "normal", family))]
    assert publish(*dead) == []
    assert publish() == [("INFO", line(host, "normal", state, family))]


def test_a_drain_is_no_warning_until_a_failure_outlasts_it(publish):
    assert publish() == []
    assert publish(drained=["mx1.example.com"]) == [("INFO", line("mx1", "fallback", "normal"))]
    assert publish("203.0.113.10") == [("WARNING", line("mx1", "fallback", "fallback"))]


def test_a_drain_that_leaves_too_few_nodes_is_no_warning(publish):
    text = TEXT.replace("{one:", "{two: 192.0.2.21, one:")
    text = text.replace("addresses: [203.0.113.10, 203.0.113.11]", "role: primary")
    text = text.replace("mx3: {role: primary}", "mx3: {addresses: 203.0.113.10}")
    assert publish(drained=["two"], text=text) == [("INFO", line("mx1", "fallback", "normal"))]


def test_the_first_check_after_a_drain_is_no_warning(publish):
    publish(drained=["mx1.example.com"])
    assert publish(pending=["203.0.113.10", "203.0.113.11"]) == []


def test_a_reload_may_remove_a_host(publish):
    publish("203.0.113.10")
    assert publish(text=TEXT.replace("mx1", "mx2")) == []
