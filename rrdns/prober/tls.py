"""Runs an SMTP dialogue over TLS, without I/O: encrypted bytes in, events and bytes out.

The caller does the socket I/O, so deadlines work the same as without TLS. Importing this module
takes a tenth of a second, and so does loading the trust store: do neither on the event loop.
"""

import ssl
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from rrdns.model.targets import TlsSession
from rrdns.smtp.certificates import read_chain
from rrdns.smtp.dialogue import MAX_REPLY_BYTES, Dialogue, Event, TlsEstablished

# The size limit of one SMTP reply, including TLS overhead.
MAX_BYTES: Final = 4 * MAX_REPLY_BYTES
# The size limit of a TLS handshake: large enough for a node's list of accepted CAs (15 to 20 KB),
# and small enough to limit the CPU time spent on its certificates.
MAX_HANDSHAKE_BYTES: Final = 32 * 1024
# X509_V_ERR_HOSTNAME_MISMATCH of OpenSSL.
_OTHER_NAME: Final = 62
_READ_BYTES: Final = 16 * 1024
# Finite-field Diffie-Hellman is excluded: the node could choose parameters that are very slow.
_STRONG: Final = "DEFAULT:!kDHE:@SECLEVEL=2"
# The ciphers of opportunistic TLS (RFC 7435), where old suites and short keys are better than plain
# text.
_ANY: Final = "ALL:!aNULL:!eNULL:!kDHE:!kPSK:!kSRP:@SECLEVEL=0"
# Only elliptic curves: a finite field can cost half a second of CPU time, and a post-quantum key
# share makes the ClientHello longer than a packet, which some firewalls and old nodes refuse.
_GROUPS: Final = "X25519:P-256:X448:P-521:P-384"
# A check must accept what senders accept, however strict this machine's openssl.cnf is. So these
# are set too. With `verify`, the security level excludes SHA-1.
_SUITES: Final = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256"
_SIGNATURES: Final = (
    "ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448:rsa_pss_pss_sha256:rsa_pss_pss_sha384"
    ":rsa_pss_pss_sha512:RSA-PSS+SHA256:RSA-PSS+SHA384:RSA-PSS+SHA512:RSA+SHA256:RSA+SHA384"
    ":RSA+SHA512:ECDSA+SHA224:ECDSA+SHA1:RSA+SHA224:RSA+SHA1"
)
_OPTIONS: Final = (
    ssl.OP_ALL | ssl.OP_ENABLE_MIDDLEBOX_COMPAT | ssl.OP_NO_COMPRESSION | ssl.OP_NO_RENEGOTIATION
)


class TlsDialogue:
    """The TLS layer of one SMTP dialogue. After every call, send the bytes from `outgoing`.

    `is_secured` is set once the handshake is complete. Until then, `receive` can take up to about
    40 ms of CPU time, depending on the peer's keys.
    """

    def __init__(self, context: ssl.SSLContext, server_name: str | None) -> None:
        self._verified = context.verify_mode is not ssl.CERT_NONE
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._ssl = context.wrap_bio(self._incoming, self._outgoing, server_hostname=server_name)
        self._octets = 0
        self.is_secured = False

    def start(self, dialogue: Dialogue) -> list[Event]:
        """Start the TLS handshake; from now on, decrypted data is passed to `dialogue`."""
        self._dialogue = dialogue
        return self._go_on()

    def receive(self, data: bytes) -> list[Event]:
        """Process bytes received from the peer; return the events in order."""
        self._octets += len(data)
        if self._octets > (MAX_BYTES if self.is_secured else MAX_HANDSHAKE_BYTES):
            return self._dialogue.tls_failed("the node sent too much data over TLS")
        self._incoming.write(data)
        return self._go_on()

    def receive_eof(self) -> list[Event]:
        """Process the end of the peer's data; return the events."""
        if self.is_secured:
            return self._dialogue.receive_eof()
        return self._dialogue.tls_failed("the node closed the connection during the TLS handshake")

    def encrypt(self, data: bytes) -> None:
        """Encrypt a command for `outgoing`, and reset the size limit for its reply."""
        self._octets = 0
        # Ignore a TLS error on write: the next read reports it.
        with suppress(ssl.SSLError):
            self._ssl.write(data)

    def end(self) -> None:
        """Queue a TLS close_notify alert for `outgoing`, if the session still allows it."""
        with suppress(ssl.SSLError):
            self._ssl.unwrap()

    def outgoing(self) -> bytes:
        """Return and clear the bytes to send to the peer, including TLS alerts."""
        return self._outgoing.read()

    def certificates(self) -> list[bytes]:
        """Return the certificates in DER that the peer has shown, its own first."""
        return self._ssl.get_unverified_chain()

    def session(self) -> TlsSession | None:
        """Return the TLS version, cipher and certificate details; None without a certificate."""
        ders = _chain_that_counts(self._ssl, verified=self._verified and self.is_secured)
        if not ders:
            return None
        cipher = self._ssl.cipher()
        return TlsSession(self._ssl.version(), cipher[0] if cipher else None, *read_chain(ders))

    def _go_on(self) -> list[Event]:
        try:
            if self.is_secured:
                return self._read()
            self._ssl.do_handshake()
        except ssl.SSLWantReadError:
            return []
        except ssl.SSLError as error:
            return self._dialogue.tls_failed(_words(error))
        self.is_secured = True
        self._octets = 0
        return [TlsEstablished(), *self._dialogue.tls_established()]

    def _read(self) -> list[Event]:
        events: list[Event] = []
        try:
            while plain := self._ssl.read(_READ_BYTES):
                events += self._dialogue.receive(plain)
        except ssl.SSLWantReadError:
            return events
        return events + self._dialogue.receive_eof()


def open_tls(*, verify: bool, server_name: str | None) -> TlsDialogue:
    """Return a TLS client whose handshake has not started yet.

    With `verify`, the certificate must come from a CA that this machine trusts, and match
    `server_name` if given. The trust store is reloaded if it has changed, which blocks for a tenth
    of a second.
    """
    stamp = _trust_stamp() if verify else ()
    return TlsDialogue(_context(verify, server_name is not None, stamp), server_name)


@lru_cache(maxsize=4)
def _context(verify: bool, named: bool, _stamp: object) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # Replace what this machine's openssl.cnf has set; its options can turn versions off too.
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.maximum_version = ssl.TLSVersion.MAXIMUM_SUPPORTED
    context.options = _OPTIONS
    context.check_hostname = verify and named
    # MTA-STS senders accept only subject alternative names (RFC 8461, section 4.2).
    context.hostname_checks_common_name = False
    context.set_ciphers(_STRONG if verify else _ANY)
    context.set_groups(_GROUPS)
    context.set_ciphersuites(_SUITES)
    # An OpenSSL that lacks one of them refuses the list, and keeps its own.
    with suppress(ssl.SSLError):
        context.set_server_sigalgs(_SIGNATURES)
    if verify:
        context.load_default_certs()
    else:
        context.verify_mode = ssl.CERT_NONE
        # Allow servers without secure renegotiation (RFC 5746).
        context.options |= ssl.OP_LEGACY_SERVER_CONNECT
    return context


def _trust_stamp() -> tuple[tuple[str | None, int], ...]:
    """Return a value that changes with the machine's trust store."""
    paths = ssl.get_default_verify_paths()
    return tuple((path, _changed_at(path)) for path in (paths.cafile, paths.capath))


def _changed_at(path: str | None) -> int:
    if path is not None:
        with suppress(OSError):
            return Path(path).stat().st_mtime_ns
    return 0


def _chain_that_counts(connection: ssl.SSLObject, *, verified: bool) -> list[bytes]:
    """Return the certificates in DER that a sender depends on, the peer's own first.

    Without verification, that is only the leaf certificate. With it, it is the verified path to the
    CA. Peers may send more, such as an expired cross-certificate for old clients.
    """
    return connection.get_verified_chain() if verified else connection.get_unverified_chain()[:1]


def _words(error: ssl.SSLError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        if error.verify_code == _OTHER_NAME:
            return (
                f"{error.verify_message.rstrip('.')}: only the certificate's subject alternative"
                " names (SAN) are checked"
            )
        return error.verify_message
    return error.reason.replace("_", " ").lower() if error.reason else str(error)
