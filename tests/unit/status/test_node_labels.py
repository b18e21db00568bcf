"""A pause of the fresh spellings is a remark beside the node, wherever nodes are listed."""

import io
from dataclasses import replace
from html import unescape

import pytest
from rich.console import Console
from support.worlds.assessments import fresh
from support.worlds.views import MONOTONIC_NOW, UNIX_NOW, host, make_view, member, state

from rrdns.cli import tables
from rrdns.health.state import with_fast
from rrdns.model.targets import Check, Envelope, ProbeResult, Reason, Spellings, Verdict
from rrdns.selection.snapshot import make_snapshot
from rrdns.status.check_results import result_entry
from rrdns.status.entries import status
from rrdns.status.explain import explanation
from rrdns.status.headline import headline
from rrdns.status.node_labels import finding
from rrdns.web import status_page

PAUSED = Spellings(Envelope("", "probe@check.test"), pauses=1, paused_until=MONOTONIC_NOW + 600)
REMARK = "new spellings paused until 16:10:00 UTC (10m): Postfix's cache may answer the check"


def view_with(spellings):
    one, up = member("server1", "primary", "192.0.2.11"), state(Verdict.UP, ProbeResult(Reason.OK))
    states = {one.target.key: with_fast(up, replace(up.fast, spellings=spellings))}
    view = make_view(host("mx1.example.com.", one), states=states)
    return replace(view, snapshot=make_snapshot(view.config, view.assessments))


def in_terminal(view):
    screen = Console(file=io.StringIO(), width=tables.PIPE_COLUMNS)
    screen.print(tables.render(status(view), UNIX_NOW))
    return screen.file.getvalue()


def in_explanation(view):
    return "\n".join(explanation(view, "mx1.example.com", "A")["text"])


def on_page(view):
    document = status(view)
    return unescape("".join(status_page.render(view, document, document["nodes"], [])))


@pytest.mark.parametrize("shown", [in_terminal, in_explanation, on_page])
def test_a_pause_is_shown_beside_the_node(shown):
    (line,) = (each for each in shown(view_with(PAUSED)).splitlines() if REMARK in each)
    assert "server1" in line
    assert "paused" not in shown(view_with(None))


def test_a_pause_is_no_warning():
    document = status(view_with(PAUSED))
    (entry,) = document["nodes"]
    assert (entry["spellings_paused_until"], entry["warnings"]) == (UNIX_NOW + 600, [])
    assert headline(document, UNIX_NOW) == headline(status(view_with(None)), UNIX_NOW)


@pytest.mark.parametrize("change", [{"paused_until": MONOTONIC_NOW}, {"is_accepted": True}])
def test_a_pause_ends_with_its_time_or_with_an_accepted_spelling(change):
    (entry,) = status(view_with(PAUSED._replace(**change)))["nodes"]
    assert entry["spellings_paused_until"] is None


def unchecked_view():
    one = member("server1", "primary", "192.0.2.11", check=Check.NONE)
    states = {one.target.key: fresh(0.0, settings=one.target.settings)}
    return make_view(host("mx1.example.com.", one), states=states)


@pytest.mark.parametrize("shown", [in_terminal, on_page])
def test_a_node_without_checks_does_not_wait_for_one(shown):
    assert "never checked (check: none)" in shown(unchecked_view())
    assert "not checked yet" in shown(replace(unchecked_view(), states={}, assessments={}))


def test_a_node_with_only_an_agent_shows_the_agents_result():
    (entry,) = status(unchecked_view())["nodes"]
    entry["checks"] = {"agent": {"state": "unknown", "last": None, "failure": None}}
    assert finding(entry).text == "not checked yet"
    entry["checks"]["agent"]["last"] = result_entry("agent", ProbeResult(Reason.OK, text="ready"))
    assert finding(entry).text == "ok: ready"
