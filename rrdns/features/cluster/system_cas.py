"""Reads the system's trusted CAs for gRPC, which otherwise trusts only a list of its own."""

import os
import ssl
from contextlib import suppress
from pathlib import Path

# The names that `openssl rehash` gives to the certificates in a directory.
_HASHED_NAMES = "[0-9a-f]" * 8 + ".[0-9]*"


def system_cas() -> bytes | None:
    """Return the CAs that OpenSSL trusts on this machine, as PEM; None leaves the choice to gRPC.

    That happens if there are none, or if gRPC's own environment variable names a file.
    """
    if os.environ.get("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"):
        return None
    paths = ssl.get_default_verify_paths()
    files = [] if paths.cafile is None else [Path(paths.cafile)]
    if paths.capath is not None:
        files += Path(paths.capath).glob(_HASHED_NAMES)
    contents = []
    for file in files:
        with suppress(OSError):
            contents.append(file.read_bytes())
    return b"\n".join(contents) or None
