"""The OpenSSL configuration of health checks."""

from collections.abc import MutableMapping
from pathlib import Path
from typing import Final

VARIABLE: Final = "OPENSSL_CONF"
PATH: Final = Path(__file__).with_name("openssl.cnf")


def prepare_handshakes(environment: MutableMapping[str, str]) -> None:
    """Point OPENSSL_CONF at the checker's OpenSSL configuration, unless it is already set."""
    environment.setdefault(VARIABLE, str(PATH))
