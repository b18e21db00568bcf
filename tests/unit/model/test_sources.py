"""The age of a domain list: the time since its last successful refresh."""

from rrdns.model.sources import SourceState


def test_a_list_is_as_old_as_its_last_good_refresh() -> None:
    assert SourceState(good_at=100.0).age_seconds(130.0) == 30.0
    # The age is 0 if the clock was set back, and for lists that stay current until a change is
    # reported.
    assert SourceState(good_at=100.0).age_seconds(90.0) == 0.0
    assert SourceState().age_seconds(130.0) == 0.0
