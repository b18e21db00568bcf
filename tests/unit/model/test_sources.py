"""Tests the age of a domain list, and the advice for one that is held back."""

from rrdns.model.sources import SourceState, held_back_line


def test_a_list_is_as_old_as_its_last_good_refresh() -> None:
    assert SourceState(good_at=100.0).age_seconds(130.0) == 30.0
    # The age is 0 if the clock was set back, and for lists that stay current until a change is
    # reported.
    assert SourceState(good_at=100.0).age_seconds(90.0) == 0.0
    assert SourceState().age_seconds(130.0) == 0.0


def test_the_command_for_a_held_back_list_can_be_pasted_into_a_shell() -> None:
    assert held_back_line("my list.txt", "all 3 domains are gone") == (
        "my list.txt is held back: all 3 domains are gone;"
        " to apply it: rrdns domain accept 'my list.txt'"
    )
