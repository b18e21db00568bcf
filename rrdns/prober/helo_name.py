"""The default host name that probes send in EHLO."""

import socket
import threading
from contextlib import suppress

from rrdns.model.names import is_mail_domain

_COMMAND_WAIT_SECONDS = 3.0


class HeloName:
    """Looks up this machine's FQDN in the background; `text` is None until it is known.

    The resolver may be slow or, at boot, depend on rrdns itself. Probes do not wait for it: they
    send a name server's name in EHLO meanwhile.
    """

    def __init__(self) -> None:
        name = socket.gethostname()
        self.text = name if is_full_name(name) else None
        self._thread = threading.Thread(target=self._learn, name="host-name", daemon=True)
        if self.text is None:
            # If no thread can be started, the probes go on without the name.
            with suppress(RuntimeError):
                self._thread.start()

    def wait(self) -> str | None:
        """Return `text` for a command that probes once; a dead resolver delays it only briefly."""
        if self._thread.is_alive():
            self._thread.join(_COMMAND_WAIT_SECONDS)
        return self.text

    def _learn(self) -> None:
        self.text = full_host_name()


def full_host_name() -> str | None:
    """Return this machine's full host name, None if it has none; may wait for a resolver."""
    name = socket.gethostname()
    if not is_full_name(name):
        # getfqdn raises UnicodeError if the host name is not a valid DNS name.
        with suppress(UnicodeError):
            name = socket.getfqdn()
    return name if is_full_name(name) else None


def is_full_name(name: str) -> bool:
    """Return whether a host name is valid in EHLO and not only a local placeholder."""
    made_up = (".localdomain", ".localdomain6", ".arpa")
    return is_mail_domain(name) and not name.endswith(made_up)
