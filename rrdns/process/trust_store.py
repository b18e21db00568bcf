"""Makes OpenSSL trust this machine's CAs, whichever build of Python runs."""

import os
from collections.abc import Mapping, MutableMapping, Sequence

# The trusted CAs on Debian and Alpine, on Red Hat, and on SUSE.
_STORES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/ca-bundle.pem",
)
# A CA may be only here, and it stays trusted beside the operator's own SSL_CERT_FILE.
_DIRECTORY = "/etc/ssl/certs"


def use_trust_store(environment: MutableMapping[str, str], stores: Sequence[str] = _STORES) -> None:
    """Point SSL_CERT_FILE and SSL_CERT_DIR at the machine's trust store, unless they are set.

    A Python that brings its own OpenSSL, such as conda-forge's, has its own list of CAs too.
    """
    if store := next(filter(os.path.isfile, stores), None):
        environment.setdefault("SSL_CERT_FILE", store)
    environment.setdefault("SSL_CERT_DIR", _DIRECTORY)


def for_commands(environment: Mapping[str, str]) -> dict[str, str]:
    """Omit our SSL_CERT_DIR, beside which Debian 12's curl ignores the operator's SSL_CERT_FILE."""
    return dict(environment.items() - {("SSL_CERT_DIR", _DIRECTORY)})
