"""Secondaries in the status, on the page and in the metrics."""

from rrdns.features.secondaries.model import LastNotify, LastTransfer, SecondaryState
from rrdns.features.secondaries.web import status
from rrdns.model.names import from_text

NEW = SecondaryState("2001:db8::1", 53, 2)
CURRENT = SecondaryState(
    "192.0.2.1",
    53,
    0,
    {"ok": 4},
    LastNotify(90.0, "ok"),
    LastTransfer(95.0, from_text("a.test."), 7),
)
STATUS = status((NEW, CURRENT))


def test_the_status_has_an_entry_for_each() -> None:
    new, current = STATUS.keys["secondaries"]
    assert new == {
        "address": "2001:db8::1",
        "port": 53,
        "behind": 2,
        "ahead": 0,
        "late": 0,
        "refuses": False,
        "last_notify": None,
        "last_transfer": None,
    }
    assert current["last_notify"] == {"at": 90.0, "result": "ok"}
    assert current["last_transfer"] == {"at": 95.0, "zone": "a.test.", "serial": 7}


def test_a_secondary_with_another_version_is_not_up_to_date() -> None:
    page = "".join(status((SecondaryState("192.0.2.1", 53, 0, ahead=1),)).html(100))
    assert '<span class="state down">ahead in 1 zone</span>' in page


def test_the_page_has_a_table_only_with_secondaries() -> None:
    assert list(status(()).html(100)) == []
    page = "".join(STATUS.html(100))
    assert '<td>[2001:db8::1]:53</td><td data-label="state">' in page
    assert '<span class="state down">behind in 2 zones</span>' in page
    assert '<span class="state up">up to date</span>' in page
    assert '<td data-label="last transfer">a.test. serial 7, 5s ago</td>' in page


def test_results_that_matter_are_there_before_they_happen() -> None:
    rows = {each.name: each.samples() for each in STATUS.metrics}
    new, current = "[2001:db8::1]:53", "192.0.2.1:53"
    assert rows["rrdns_notifies_total"] == [
        ((new, "ok"), 0), ((new, "timeout"), 0), ((current, "ok"), 4), ((current, "timeout"), 0)
    ]  # fmt: skip
    assert rows["rrdns_secondary_behind"] == [((new,), 2), ((current,), 0)]
