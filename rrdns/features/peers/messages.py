"""The JSON objects that peers exchange. Nothing validates a received one against these types.

mypy accepts any key in `get`. So read by subscript, or give the result of `get` a declared type.
"""

from typing import Any, Literal, NotRequired, TypedDict

# The run of a server, and a time on its monotonic clock; see `tickets.py`.
type Ticket = tuple[str, float]


class _Envelope(TypedDict, total=False):
    """The keys that `PeerClient` adds to each request."""

    ticket: Ticket
    id: str


class Hello(_Envelope):
    """Asks only for a ticket."""

    op: Literal["hello"]


class NodeQuestion(_Envelope):
    """Asks whether a node is back (`status`), or has stayed drained for `age` seconds."""

    op: Literal["status", "confirm"]
    node: str
    age: float


class DrainStep(_Envelope):
    """A step of the drain or undrain with the ID `drain`; `shared` if etcd delivers `override`."""

    node: str
    override: dict[str, object]
    drain: str
    op: Literal["lock", "apply", "unlock"]
    shared: NotRequired[bool]
    details: NotRequired[bool]


class Reset(_Envelope):
    """Carries a `ResetRequest`."""

    op: Literal["reset"]
    pattern: str
    reason: str
    token: str


class DomainOptions(TypedDict, total=False, closed=True):
    """The sender's run and its monotonic time; `only_new` spares the domains that are served."""

    by: str
    time: float
    only_new: bool


class DomainsPart(_Envelope):
    """One of the `parts` of the write `token`, which removes domains if `profile` is None.

    `names` and `shared` are separated by spaces. A shared name is removed only if it stays served.
    """

    op: Literal["domains"]
    profile: str | None
    token: str
    parts: int
    by: NotRequired[str]
    time: NotRequired[float]
    only_new: NotRequired[bool]
    names: str
    shared: NotRequired[str]


type PeerRequest = Hello | NodeQuestion | DrainStep | Reset | DomainsPart


class PeerReply(TypedDict, total=False):
    """A reply has the keys that concern its request. For domains, `changed` lists the names."""

    ticket: Ticket
    error: str
    changed: bool | list[str]
    warnings: list[str]
    # For the steps of a drain, and the questions about a node.
    failure: str | None
    locked: bool
    endangered: str | None
    fails_open: bool
    changes: list[dict[str, Any]]
    ttl: int
    passed: bool
    # For domains; `lacks` has the profiles that the server does not know.
    refusals: list[str]
    lacks: list[str | None]
    time: float | None


def with_defaults(reply: PeerReply) -> PeerReply:
    """Return a reply with a value for each key of a result, so that it can be read by subscript."""
    return {
        "changed": [],
        "warnings": [],
        "failure": None,
        "locked": False,
        "endangered": None,
        "fails_open": False,
        "changes": [],
        "ttl": 0,
        # A secondary has no checks, and confirms by its answers alone.
        "passed": True,
        "refusals": [],
        "lacks": [],
        "time": None,
        **reply,
    }
