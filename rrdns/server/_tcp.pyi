"""Type stubs for the compiled TCP loops."""

from rrdns.executor._native import NativeExecutor, NativeNetworks

class TcpCore(NativeExecutor):
    """Serves TCP connections in as many threads as call `run`, and is their common executor.

    All other methods are for the control thread only. `wake` is an eventfd, written when a miss is
    queued while the control thread sleeps, and when accept() runs out of resources. Raises
    MemoryError and OSError.

    Set `is_alone` before `listen` if only one thread calls `run`: that saves a system call for each
    connection.
    """

    wake: int
    is_alone: bool

    def run(self) -> None:
        """Answer queries in the calling thread until `stop` is called."""
    def stop(self) -> None:
        """Let each `run` end once no connection is ready."""
    def listen(self, descriptor: int, slot: int, is_ipv6: bool) -> None:
        """Accept connections on a listening socket; `slot` is its index in `table.SLOTS`."""
    def end_reading(self) -> None:
        """Stop accepting; close each connection once its received queries are answered."""
    def limit_connections(self, most: int, most_of_client: int, exempt: NativeNetworks) -> None:
        """Set the total connection limit, and the limit per client outside `exempt`."""
    def cut(self, count: int) -> int:
        """Close the longest idle connections, at most `count`; return how many."""
    def cut_idle(self, seconds: float) -> int:
        """Close connections idle for `seconds`, unless they await an answer; return how many."""
    def take_shortage(self) -> int:
        """Return and clear the errno of an accept() that lacked resources; 0 if none did.

        After such an error, no connections are accepted until `accept_again`.
        """
    def accept_again(self) -> None:
        """Resume accepting connections after running out of descriptors or memory."""
    def miss(self) -> tuple[bytes, bytes, int] | None:
        """Return the oldest query that had no precompiled answer, or None.

        The result is (packet, packed client address, index in `table.SLOTS`).
        """
    def post(self, reply: bytes | None) -> None:
        """Dequeue the oldest waiting query and send `reply`, if any; LookupError if none waits."""
    def hand_over(self) -> tuple[int, bytes, bytes]:
        """Detach the connection of the oldest miss from the loops, without closing it.

        Returns its descriptor, which the caller now owns, the unsent reply bytes, and the bytes
        received after the miss. Raises LookupError if no miss is queued.
        """
    def sleep(self) -> bool:
        """Ask for a wake-up when a query is queued for the responder; False if one already is."""
    @property
    def connections(self) -> int:
        """The number of open connections."""
    @property
    def progress(self) -> int:
        """The loop iterations of all threads; even an idle thread adds one each second."""
    @property
    def dropped(self) -> dict[str, int]:
        """How many connections and packets were refused, by reason."""
