"""Tests that each kind of problem in `/healthz` raises its own alert, with its own reason."""

from dataclasses import replace

import pytest
from support.stages.service import Stage
from support.waiting import until
from support.worlds.views import internal, make_view, texts_of

from rrdns.features.alerts.lifecycle import Alert
from rrdns.features.alerts.messages import Conditions
from rrdns.status.troubles import Trouble, TroubleKind
from rrdns.status.view import View


def alerts(view: View) -> dict[str, tuple[str, str]]:
    """Return the severity and reason of each alert about `/healthz`, if the view has lasted."""
    conditions = Conditions()
    conditions.evaluate(replace(view, unix_now=view.unix_now - 60), ())
    keys = [key for key in conditions.evaluate(view, ()).values if "kind" in dict(key[1])]
    firing = [Alert(key, 1.0, view.unix_now) for key in keys]
    entries = conditions.message(view, firing, "1")["alerts"] if firing else []
    return {
        each["labels"]["alertname"]: (each["labels"]["severity"], each["annotations"]["reason"])
        for each in entries
    }


def test_one_kind_of_problem_does_not_hide_another() -> None:
    kinds = (TroubleKind.KEY, TroubleKind.KEY_FILE, TroubleKind.SIGNING)
    lines = (*(Trouble(kind, f"about {kind}") for kind in kinds), *internal("a thread has died"))
    assert alerts(make_view()) == {}
    assert alerts(replace(make_view(), troubles=lines)) == {
        "RrdnsInternalFault": ("page", "a thread has died"),
        "RrdnsOwnZoneFails": ("page", "about signing"),
        "RrdnsKeyProblem": ("ticket", "about key"),
    }


def test_brief_stalls_do_not_add_up_to_a_page() -> None:
    conditions, view = Conditions(), make_view()
    for number in range(60):
        troubles = internal("a DNS server loop makes no progress") if number % 6 else ()
        now = replace(view, troubles=troubles, unix_now=view.unix_now + 5 * number)
        assert "RrdnsInternalFault" not in dict(conditions.evaluate(now, ()).values.keys())


async def test_a_dead_task_of_a_running_server_pages(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("rrdns.service.first_address_counts._SECONDS", "no number")
    stage.write("127.0.28.1", check="none")
    async with stage.running() as service:
        await until(lambda: "sample has stopped" in " ".join(texts_of(service.troubles())))
        severity, reason = alerts(service.view())["RrdnsInternalFault"]
    assert (severity, "sample has stopped" in reason) == ("page", True)


async def test_a_fault_of_the_checks_pages_unless_another_alert_does(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage.write("127.0.28.1", check="none")
    async with stage.running() as service:
        monkeypatch.setattr(service.checking.checks, "troubles", lambda: ["no results"])
        view = service.view()
    assert alerts(view) == {"RrdnsInternalFault": ("page", "no results")}
    assert alerts(replace(view, blind=True)) == {}
