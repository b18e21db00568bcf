"""Type stubs for the compiled executor; Cython loops use `_native.pxd` instead."""

from collections import Counter
from collections.abc import Iterable, Mapping
from ipaddress import IPv4Network, IPv6Network

from rrdns.model.names import Name
from rrdns.table.table import Table

MISS: int
SHORT: int
RESPONSE: int
NUMBERS: Mapping[str, object]

class NativeTable:
    """A table converted to immutable C structures; unchanged data is shared with `previous`.

    Raises ValueError if the table is malformed.
    """

    def __init__(self, table: Table, previous: NativeTable | None = None) -> None: ...
    @property
    def table(self) -> Table:
        """The Python table from which this C table was converted."""
    @property
    def generation(self) -> int:
        """The table's version number, which increases with each new table."""
    @property
    def read(self) -> int:
        """The number of names converted from the Python table rather than shared."""

class NativeNetworks:
    """A set of networks, stored as sorted ranges for lookups without the GIL."""

    def __init__(self, networks: Iterable[IPv4Network | IPv6Network]) -> None: ...

class NativeLimits:
    """Rate limit settings with their own token buckets; see `RateLimiter`."""

    def __init__(
        self,
        per_second: int,
        slip: int,
        exempt: Iterable[IPv4Network | IPv6Network] = (),
        all_per_second: int = 0,
    ) -> None: ...

class NativeExecutor:
    """The compiled equivalent of `PythonExecutor`, with optional rate limiting built in.

    One thread executes queries, possibly without the GIL (see `_native.pxd`). Any thread may read
    the counters. `offer`, `limit_to` and `release` may be called from one other thread.
    """

    def __init__(self, table: Table | NativeTable, stagger: int = 0) -> None: ...
    def offer(self, table: Table | NativeTable) -> None:
        """Queue a new table; the executing thread switches at its next `adopt_offered`."""
    def limit_to(self, limits: NativeLimits | None) -> None:
        """Queue new rate limits (None: off); they take effect like an offered table."""
    def release(self) -> None:
        """Free the tables that the executing thread does not use any more."""
    def adopt(self, table: Table | NativeTable) -> None:
        """Switch to a table immediately; only the executing thread may call this."""
    def set_time(self, unix_now: float) -> None:
        """Set the Unix time used to create and validate DNS cookies."""
    def allow_plans(self, count: int) -> None:
        """Do nothing: only `PythonExecutor` has to limit queries with uncached EDNS options."""
    @property
    def table(self) -> Table:
        """The newest table passed to this executor, which may not be in use yet."""
    @property
    def cookie_time(self) -> int:
        """The timestamp for new DNS cookies, in Unix seconds."""
    def execute(self, packet: bytes, slot: int, client: bytes = ...) -> bytes | None:
        """Return the precompiled reply to a packet, or None if the table has none."""
    def execute_within(
        self, packet: bytes, capacity: int, slot: int, client: bytes = ...
    ) -> tuple[int, bytes]:
        """Execute a packet in a buffer of exactly `capacity` bytes, at least the packet's size.

        Returns the reply's size (or MISS, SHORT or RESPONSE) and the buffer's contents. This is for
        tests: the exact size lets a sanitizer detect any overrun.
        """
    def wildcard_at(self, reply: bytes) -> int:
        """Return the QNAME offset of the parent of the wildcard that gave a reply; 0 for none."""
    def limit(
        self, client: bytes, packet: bytes, reply: bytes, now: int, wildcard_at: int
    ) -> bytes | None:
        """Rate-limit a reply: return it, a truncated one, or None; see `RateLimiter.limit`."""
    def turn(self, host: Name, rrtype: int) -> int:
        """Return and advance a host's rotation step, for answers that the responder builds."""
    @property
    def truncated(self) -> int:
        """The number of replies that were sent with TC."""
    def limited(self) -> Mapping[str, int]:
        """Return how many replies were limited, by action."""
    def answered(self) -> Mapping[tuple[str, int, int], int]:
        """Return the counts of answers from the table, by (QTYPE label, RCODE, transport)."""
    def leads(self) -> Counter[tuple[Name, bytes]]:
        """Return how often each (host, packed address) was listed first since the start."""
