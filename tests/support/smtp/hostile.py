"""An SMTP node with expensive TLS handshakes: `python hostile.py ADDRESS:PORT`.

It offers STARTTLS with only an 8192-bit finite-field key exchange, which costs a client that
accepts it half a second of CPU time. Run it with the variables that `environment` returns.
"""

import asyncio
import datetime
import os
import ssl
import sys
import tempfile
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

_SETTINGS = """\
openssl_conf = node
[node]
ssl_conf = protocols
[protocols]
system_default = handshake
[handshake]
Groups = ffdhe8192
"""
_BEFORE_TLS = (b"220 hostile ESMTP\r\n", b"250-hostile\r\n250 STARTTLS\r\n", b"220 go\r\n")


def environment(directory: Path) -> dict[str, str]:
    """Write the node's OpenSSL settings to the directory, and return its environment."""
    path = directory / "hostile.cnf"
    path.write_text(_SETTINGS)
    return {**os.environ, "OPENSSL_CONF": str(path)}


def _context() -> ssl.SSLContext:
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "hostile")])
    now = datetime.datetime.now(datetime.UTC)
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=30))
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    own = key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    ) + certificate.public_bytes(pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    with tempfile.NamedTemporaryFile() as file:
        file.write(own)
        file.flush()
        context.load_cert_chain(file.name)
    return context


async def main(place: str) -> None:
    """Serve until killed."""
    address, port = place.rsplit(":", 1)
    context = _context()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            for said in _BEFORE_TLS:
                if said is not _BEFORE_TLS[0]:
                    await reader.readuntil(b"\r\n")
                writer.write(said)
            await writer.start_tls(context)
            await reader.read()
        except OSError, EOFError:
            writer.transport.abort()

    server = await asyncio.start_server(serve, address, int(port))
    sys.stdout.write("serving\n")
    sys.stdout.flush()
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
