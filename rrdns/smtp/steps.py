"""The tables of the SMTP dialogue: the next step for each reply, for each check.

There is a step for each expected reply. A deeper check adds rows to the table of a shallower one.
"""

from collections.abc import Mapping
from enum import Enum, auto
from typing import Final

from rrdns.model.targets import Check, Reason


class Step(Enum):
    """The reply that is expected next; at HANDSHAKE it is the end of the TLS handshake."""

    GREETING = auto()
    EHLO = auto()
    HELO = auto()
    STARTTLS = auto()
    HANDSHAKE = auto()
    EHLO_AGAIN = auto()
    MAIL = auto()
    RCPT = auto()
    DATA = auto()
    MESSAGE = auto()
    RSET_FOR_TLS = auto()
    RSET_FOR_MAIL = auto()
    RSET = auto()
    QUIT = auto()
    END = auto()


PHASES: Final = {
    Step.GREETING: "banner",
    Step.EHLO: "ehlo",
    Step.HELO: "ehlo",
    Step.STARTTLS: "starttls",
    Step.HANDSHAKE: "tls",
    Step.EHLO_AGAIN: "ehlo",
    Step.MAIL: "mail",
    Step.RCPT: "rcpt",
    Step.DATA: "data",
    Step.MESSAGE: "message",
    Step.RSET_FOR_TLS: "starttls",
    Step.RSET_FOR_MAIL: "rset",
    # The result is known before these steps; they only end the session politely.
    Step.RSET: "quit",
    Step.QUIT: "quit",
    Step.END: "quit",
}
COMMANDS: Final = {
    Step.EHLO: "EHLO {helo}",
    Step.HELO: "HELO {helo}",
    Step.STARTTLS: "STARTTLS",
    Step.EHLO_AGAIN: "EHLO {helo}",
    Step.MAIL: "MAIL FROM:<{sender}>",
    Step.RCPT: "RCPT TO:<{recipient}>",
    Step.DATA: "DATA",
    Step.RSET_FOR_TLS: "RSET",
    Step.RSET_FOR_MAIL: "RSET",
    Step.RSET: "RSET",
    Step.QUIT: "QUIT",
}
LEAVING: Final = frozenset({Step.RSET, Step.QUIT})

# Maps a step and a reply (its full code or first digit) to the next step, or to the reason that
# ends the dialogue. A reply that has no row is invalid, and gives the reason `protocol`.
Table = Mapping[tuple[Step, int], "Step | Reason"]
_BANNER: Final[Table] = {
    (Step.GREETING, 220): Reason.OK,
    (Step.GREETING, 4): Reason.BUSY,
    (Step.GREETING, 5): Reason.REJECTED,
}
_EHLO: Final[Table] = {
    **_BANNER,
    (Step.GREETING, 220): Step.EHLO,
    (Step.EHLO, 250): Reason.OK,
    (Step.EHLO, 4): Reason.BUSY,
    (Step.EHLO, 5): Step.HELO,
    (Step.HELO, 250): Reason.OK,
    (Step.HELO, 4): Reason.BUSY,
    (Step.HELO, 5): Reason.REJECTED,
}
_STARTTLS: Final[Table] = {
    **_EHLO,
    (Step.EHLO, 250): Step.STARTTLS,
    (Step.HELO, 250): Step.STARTTLS,
    (Step.STARTTLS, 220): Step.HANDSHAKE,
    # A 421 means that the server is unavailable, not that TLS is broken.
    (Step.STARTTLS, 421): Reason.BUSY,
    (Step.STARTTLS, 4): Reason.TLS,
    (Step.STARTTLS, 5): Reason.TLS,
    (Step.EHLO_AGAIN, 250): Reason.OK,
    (Step.EHLO_AGAIN, 4): Reason.BUSY,
    (Step.EHLO_AGAIN, 5): Reason.REJECTED,
}
_RCPT: Final[Table] = {
    **_EHLO,
    (Step.EHLO, 250): Step.MAIL,
    (Step.HELO, 250): Step.MAIL,
    (Step.MAIL, 250): Step.RCPT,
    (Step.MAIL, 4): Reason.BUSY,
    (Step.MAIL, 5): Reason.REJECTED,
    (Step.RCPT, 250): Reason.OK,
    (Step.RCPT, 251): Reason.OK,
    (Step.RCPT, 4): Reason.BUSY,
    (Step.RCPT, 5): Reason.REJECTED,
}
# The table of the transaction check. Its STARTTLS rows are reached only if the node demands TLS.
TO_RCPT: Final[Table] = {
    **_STARTTLS,
    **_RCPT,
    (Step.EHLO_AGAIN, 250): Step.MAIL,
    # Postfix with a dead milter defers STARTTLS, and a sender gets no further.
    (Step.STARTTLS, 4): Reason.BUSY,
    (Step.RSET_FOR_TLS, 250): Step.STARTTLS,
    (Step.RSET_FOR_TLS, 4): Reason.BUSY,
}
TO_MAIL: Final[Table] = {**TO_RCPT, (Step.MAIL, 250): Reason.OK}
# A transaction without a message, after which the session goes on with another.
TO_RSET: Final[Table] = {
    **TO_RCPT,
    (Step.RCPT, 250): Step.RSET_FOR_MAIL,
    (Step.RCPT, 251): Step.RSET_FOR_MAIL,
    (Step.RSET_FOR_MAIL, 250): Step.MAIL,
}
TO_MESSAGE: Final[Table] = {
    **TO_RCPT,
    (Step.RCPT, 250): Step.DATA,
    (Step.RCPT, 251): Step.DATA,
    (Step.DATA, 354): Step.MESSAGE,
    (Step.DATA, 4): Reason.BUSY,
    (Step.DATA, 5): Reason.REJECTED,
    (Step.MESSAGE, 2): Reason.OK,
    (Step.MESSAGE, 4): Reason.BUSY,
    (Step.MESSAGE, 5): Reason.OK,
}
TABLES: Final[Mapping[Check, Table]] = frozendict(
    {Check.BANNER: _BANNER, Check.EHLO: _EHLO, Check.STARTTLS: _STARTTLS, Check.RCPT: _RCPT}
)
