"""Control characters in messages are escaped."""

from rrdns.model.errors import UnreadableError
from rrdns.model.texts import escape_controls


def test_only_control_characters_are_escaped():
    assert escape_controls("ü\t\n\x1b\x7f\x85") == "ü\t\n\\u001b\\u007f\\u0085"


def test_the_name_of_an_unreadable_file_is_one_line():
    assert str(UnreadableError("cannot read a\nb")) == r"cannot read a\nb"
