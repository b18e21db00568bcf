"""The test messages that a filter must refuse: GTUBE for spam and EICAR for viruses.

The patterns are joined at run time, so that virus scanners find them neither in this file nor in
its bytecode.
"""

import base64
from typing import Final

from rrdns.model.targets import Sample

NONCE_BYTES: Final = 16

_GTUBE_PARTS: Final = (
    "XJS*C4JDBQADN1.NSBN3*",
    "2IDNEN*GTUBE-STANDARD-",
    "ANTI-UBE-TEST-EMAIL*C.34X",
)
_EICAR_PARTS: Final = (
    "X5O!P%@AP[4\\PZX54(P^)",
    "7CC)7}$EICAR-STAN",
    "DARD-ANTIVIRUS-TEST-FILE!$H+H*",
)
# The EICAR file has 68 bytes, and may be padded with white space up to 128.
_EICAR_BLANKS: Final = 56


def sample_message(sample: Sample, author: str, recipient: str, date: str, nonce: bytes) -> bytes:
    """Return a message with CRLF line ends, without the final dot; no line starts with a dot.

    `date` is in the format of RFC 5322. `nonce` is NONCE_BYTES random bytes.
    """
    lines = [
        f"From: rrdns <{author}>",
        f"To: <{recipient}>",
        "Subject: rrdns health check",
        f"Date: {date}",
        f"Message-ID: <{nonce.hex()}@{author.rpartition('@')[2]}>",
        "Auto-Submitted: auto-generated",
        "MIME-Version: 1.0",
        *(_gtube_body() if sample is Sample.GTUBE else _eicar_body(nonce)),
    ]
    return "".join(f"{line}\r\n" for line in lines).encode("ascii", "replace")


def _gtube_body() -> list[str]:
    return ["Content-Type: text/plain; charset=us-ascii", "", "".join(_GTUBE_PARTS)]


def _eicar_body(nonce: bytes) -> list[str]:
    # Pad with random white space to make each attachment unique: rspamd caches scan results, which
    # would hide a dead virus scanner.
    bits = int.from_bytes(nonce)
    blanks = "".join(" \t"[bits >> position & 1] for position in range(_EICAR_BLANKS))
    attachment = ("".join(_EICAR_PARTS) + blanks).encode("ascii")
    return [
        'Content-Type: multipart/mixed; boundary="part"',
        "",
        "--part",
        "Content-Type: text/plain; charset=us-ascii",
        "",
        # One word gives a Bayes classifier as little as possible to learn.
        "Test",
        "--part",
        "Content-Type: application/octet-stream",
        # A banned extension such as .com would be refused without any virus scanner.
        'Content-Disposition: attachment; filename="test.dat"',
        "Content-Transfer-Encoding: base64",
        "",
        *base64.encodebytes(attachment).decode("ascii").splitlines(),
        "--part--",
    ]
