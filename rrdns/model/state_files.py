"""Problems with the files of the state directory, as the status and the metrics report them."""

from typing import Literal, NamedTuple


class StateFileProblem(NamedTuple):
    """A problem with one file.

    `file` is relative to the state directory if the file is inside it. `message` gives the cause
    and the remedy. The kinds of problem are:

    - `unreadable`: the file cannot be read or parsed, and stays in place.
    - `set_aside`: a damaged file was renamed, and rrdns rebuilds its content.
    - `unwritable`: the last write failed.

    `needs_repair` means that the server runs without the file's content, and cannot rebuild it.
    """

    file: str
    problem: Literal["unreadable", "set_aside", "unwritable"]
    message: str
    needs_repair: bool = False
