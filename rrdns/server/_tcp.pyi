"""What Python sees of the compiled TCP loops."""

from rrdns.executor._native import NativeExecutor, NativeNetworks

class TcpCore(NativeExecutor):
    """Serves TCP connections in as many threads as call `run`, and is their common executor.

    All other methods are for one thread, the control side. `wake` is an eventfd; it is written to
    when a miss waits and the control side sleeps, and when there is a shortage. Raises MemoryError
    and OSError.

    `is_alone`, set before `listen`, promises one thread: that spares a system call for each client.
    """

    wake: int
    is_alone: bool

    def run(self) -> None:
        """Answer until `stop`."""
    def stop(self) -> None:
        """Let each `run` end once no connection is ready."""
    def listen(self, descriptor: int, slot: int, is_ipv6: bool) -> None:
        """Accept connections on a listening socket, for one slot of `table.SLOTS`."""
    def end_reading(self) -> None:
        """Accept no more; close each connection once what has arrived on it is answered."""
    def limit_connections(self, most: int, most_of_client: int, exempt: NativeNetworks) -> None:
        """Limit the connections in all, and of each client outside of the exempt networks."""
    def cut(self, count: int) -> int:
        """Close the longest idle connections, at most `count`; return how many."""
    def cut_idle(self, seconds: float) -> int:
        """Close those that have been idle for so long, and wait for no miss; return how many."""
    def take_shortage(self) -> int:
        """Return the error number for which no connection was accepted, 0 for none; forget it.

        After a shortage there are no new connections until `accept_again`.
        """
    def accept_again(self) -> None:
        """Accept connections after a shortage."""
    def miss(self) -> tuple[bytes, bytes, int] | None:
        """Return the packet, the packed address and the slot of the miss that waits longest."""
    def post(self, reply: bytes | None) -> None:
        """Give that miss its reply, or none. Raises LookupError where no miss waits."""
    def hand_over(self) -> tuple[int, bytes, bytes]:
        """Forget the connection with that miss, without closing it.

        Returns its descriptor, which belongs to the caller now, the replies that are still to be
        sent, and what was received after the miss. Raises LookupError where no miss waits.
        """
    def sleep(self) -> bool:
        """Ask for a wake-up at the next miss; False where one waits."""
    @property
    def connections(self) -> int:
        """The number of open connections."""
    @property
    def progress(self) -> int:
        """The number of turns of all threads; each idle one makes one a second."""
    @property
    def dropped(self) -> dict[str, int]:
        """How many connections and packets were refused, by reason."""
