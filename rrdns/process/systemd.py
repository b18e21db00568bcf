"""Reports the state of the service to systemd (sd_notify(3)), if it runs under systemd."""

import logging
import os
import socket

_log = logging.getLogger("rrdns.server")


class SystemdNotifier:
    """Sends state notifications to the socket in NOTIFY_SOCKET, if that variable is set.

    WATCHDOG=1 may be sent at any time; systemd ignores it if no watchdog is configured.
    """

    def __init__(self) -> None:
        self._address = os.environ.get("NOTIFY_SOCKET", "")
        if self._address.startswith("@"):
            self._address = "\0" + self._address[1:]
        self._socket: socket.socket | None = None
        if self._address:
            # Kept open, because the watchdog needs messages even if no file descriptor is left.
            self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC)

    def send_state(self, state: str) -> None:
        """Send one state, such as ``READY=1``; a failure is only logged."""
        if self._socket is None:
            return
        try:
            self._socket.sendto(state.encode(), self._address)
        except OSError as error:
            _log.warning(
                "event=notify_failed: cannot send systemd the notification %r: %s",
                state,
                error.strerror,
            )

    def close(self) -> None:
        """Close the socket."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None
