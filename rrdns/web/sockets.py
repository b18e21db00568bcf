"""The HTTP listening sockets: TCP, and the Unix control socket.

They are bound at startup, long before the application that serves them exists. If one cannot be
opened, a StartError says what to do.
"""

import errno
import grp
import os
import socket
import stat
from pathlib import Path

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.process.ownership import owned_by_root

CONTROL_MODE = 0o660
BACKLOG = 128


class _FileSocket(socket.socket):
    """A Unix socket that removes its file when it is closed."""

    _path: Path | None = None
    _identity: tuple[int, int] | None = None

    def keep_file(self, path: Path) -> None:
        self._path, self._identity = path, _identity(path)

    def close(self) -> None:
        super().close()
        path, self._path = self._path, None
        # Remove the file only if it is still ours: another server may have created its own socket
        # at this path.
        if path is not None and self._identity is not None and _identity(path) == self._identity:
            path.unlink()


def _identity(path: Path) -> tuple[int, int] | None:
    try:
        status = path.lstat()
    except OSError:
        return None
    return status.st_dev, status.st_ino


def bind_tcp(endpoint: Endpoint) -> socket.socket:
    """Listen on an address and port (0: any free one). Raises StartError."""
    family = socket.AF_INET6 if ":" in endpoint.address else socket.AF_INET
    try:
        sock = socket.socket(family, socket.SOCK_STREAM)
    except OSError as error:
        raise _tcp_error(endpoint, error) from error
    try:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        sock.bind((endpoint.address, endpoint.port))
        # Two sockets with SO_REUSEADDR can both bind; only `listen` fails if the port is busy.
        sock.listen(BACKLOG)
        sock.setblocking(False)
    except OSError as error:
        sock.close()
        raise _tcp_error(endpoint, error) from error
    return sock


def tcp_endpoint(sock: socket.socket) -> Endpoint:
    """Return the address and port to which a TCP socket is bound."""
    address, port, *_ = sock.getsockname()
    return Endpoint(address, port)


def _tcp_error(endpoint: Endpoint, error: OSError) -> StartError:
    why = {
        errno.EADDRINUSE: "another program is listening there",
        errno.EADDRNOTAVAIL: "this machine has no such address",
        errno.EAFNOSUPPORT: "this machine has no such address family",
    }.get(error.errno or 0, error.strerror or str(error))
    return StartError(
        f"cannot serve HTTP on {endpoint}: {why};"
        " set server.http to another address and port, or to null to disable HTTP"
    )


def bind_unix(path: Path, group: str | None = None) -> socket.socket:
    """Listen on a Unix socket with mode 0660; closing the socket removes its file.

    A stale socket file, on which no server listens, is replaced. Raises StartError.
    """
    group_id = _group_id(group)
    _clear(path)
    if not path.parent.is_dir():
        raise StartError(
            f"cannot create the control socket {path}: there is no directory {path.parent};"
            " create it, or set server.control to another path"
        )
    sock = _FileSocket(socket.AF_UNIX, socket.SOCK_STREAM)
    # No other user may connect before owner and mode are set.
    umask = os.umask(0o177)
    try:
        sock.bind(str(path))
    except OSError as error:
        sock.close()
        raise _unix_error(path, error) from error
    finally:
        os.umask(umask)
    try:
        if group_id is not None:
            os.chown(path, -1, group_id)
        path.chmod(CONTROL_MODE)
        sock.listen(BACKLOG)
        sock.setblocking(False)
    except OSError as error:
        sock.close()
        path.unlink(missing_ok=True)
        raise StartError(
            f"cannot give the control socket {path} to the group {group}: {error.strerror};"
            " this user must be a member of server.control_group"
        ) from error
    sock.keep_file(path)
    return sock


def _group_id(group: str | None) -> int | None:
    if group is None:
        return None
    try:
        return grp.getgrnam(group).gr_gid
    except KeyError:
        raise StartError(
            f"server.control_group: there is no group {group}; create it, or set the key to null"
        ) from None


def _clear(path: Path) -> None:
    """Remove the socket file of a server that no longer runs."""
    try:
        mode = path.lstat().st_mode
    except FileNotFoundError:
        return
    except OSError as error:
        raise _unix_error(path, error) from error
    if not stat.S_ISSOCK(mode):
        raise StartError(
            f"cannot create the control socket {path}: the path exists and is not a socket;"
            " move it away, or set server.control to another path"
        )
    if _is_answered(path):
        raise StartError(
            f"another server answers on the control socket {path};"
            " stop it, or set server.control to another path"
        )
    try:
        path.unlink(missing_ok=True)
    except OSError as error:
        raise _unix_error(path, error) from error


def _is_answered(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as sock:
        sock.setblocking(False)
        try:
            sock.connect(str(path))
        except ConnectionRefusedError, FileNotFoundError:
            return False
        except BlockingIOError:  # the socket's backlog is full, so a server is listening
            return True
        except OSError as error:
            raise _unix_error(path, error) from error
    return True


def _unix_error(path: Path, error: OSError) -> StartError:
    remedy = owned_by_root(path.parent) if isinstance(error, PermissionError) else None
    return StartError(
        f"cannot create the control socket {path}: {error.strerror or error};"
        f" {remedy or 'set server.control to another path'}"
    )
