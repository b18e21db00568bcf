"""Secondaries in the status, on the page and in the metrics."""

from support.worlds.views import make_view

from rrdns.features.secondaries.model import LastNotify, LastTransfer, SecondaryState
from rrdns.features.secondaries.web import FAMILIES, secondaries, table
from rrdns.model.names import from_text
from rrdns.web.metric_family import Scrape

NEW = SecondaryState("2001:db8::1", 53, 2)
KNOWN = SecondaryState(
    "192.0.2.1",
    53,
    0,
    {"ok": 4},
    LastNotify(90.0, "ok"),
    LastTransfer(95.0, from_text("a.test."), 7),
)
VIEW = make_view(secondaries=(NEW, KNOWN))


def test_the_status_has_an_entry_for_each() -> None:
    new, known = secondaries(VIEW)
    assert new == {
        "address": "2001:db8::1",
        "port": 53,
        "behind": 2,
        "late": 0,
        "refuses": False,
        "last_notify": None,
        "last_transfer": None,
    }
    assert known["last_notify"] == {"at": 90.0, "result": "ok"}
    assert known["last_transfer"] == {"at": 95.0, "zone": "a.test.", "serial": 7}


def test_the_page_has_a_table_only_with_secondaries() -> None:
    assert list(table([], 100)) == []
    page = "".join(table(list(secondaries(VIEW)), 100))
    assert '<td>[2001:db8::1]:53</td><td data-label="state">' in page
    assert '<span class="state down">behind in 2 zones</span>' in page
    assert '<span class="state up">up to date</span>' in page
    assert '<td data-label="last transfer">a.test. serial 7, 5s ago</td>' in page


def test_results_that_matter_are_there_before_they_happen() -> None:
    rows = {each.name: list(each.rows(Scrape(VIEW, (), frozenset()))) for each in FAMILIES}
    new, known = "[2001:db8::1]:53", "192.0.2.1:53"
    assert rows["rrdns_notifies_total"] == [
        ((new, "ok"), 0), ((new, "timeout"), 0), ((known, "ok"), 4), ((known, "timeout"), 0)
    ]  # fmt: skip
    assert rows["rrdns_secondary_behind"] == [((new,), 2), ((known,), 0)]
