"""The test messages: a harmless control, GTUBE as spam, and EICAR as a virus.

All have the same headers, a few ordinary sentences and a small attachment, so that a filter has no
reason to treat them differently but the pattern. A bare message would score as spam, and some
filters call the virus scanner only for mail with an attachment.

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
_PURPOSES: Final[dict[str, str]] = {
    Sample.GTUBE: f"The filter should reject it for the next line.\r\n{''.join(_GTUBE_PARTS)}",
    Sample.EICAR: "The filter should reject it for its attachment.",
}


def build_message(name: str, sender: str, recipient: str, date: str, nonce: bytes) -> bytes:
    """Return a message with CRLF line ends, without the final dot; no line starts with a dot.

    `name` is a sample or the control. `date` is in the format of RFC 5322. `nonce` is NONCE_BYTES
    random bytes.
    """
    # With the null sender, the name server's own name is no good author: it may be an address
    # literal, which Exim rejects in a header.
    author = sender or f"MAILER-DAEMON@{recipient.rpartition('@')[2]}"
    purpose = _PURPOSES.get(name, "It is ordinary mail, which the filter should let pass.")
    content = "".join(_EICAR_PARTS) if name == Sample.EICAR else "This file is harmless."
    # Pad with random white space to make each attachment unique: rspamd caches scan results, which
    # would hide a dead virus scanner.
    bits = int.from_bytes(nonce)
    blanks = "".join(" \t"[bits >> position & 1] for position in range(_EICAR_BLANKS))
    lines = [
        f"From: Health Check <{author}>",
        f"To: <{recipient}>",
        "Subject: rrdns health check",
        f"Date: {date}",
        f"Message-ID: <{nonce.hex()}@{author.rpartition('@')[2]}>",
        "Auto-Submitted: auto-generated",
        "MIME-Version: 1.0",
        'Content-Type: multipart/mixed; boundary="part"',
        "",
        "--part",
        "Content-Type: text/plain; charset=us-ascii",
        "",
        "The name server sends this message to test the mail filter.",
        purpose,
        "Nobody needs to read or answer it.",
        "",
        "--part",
        "Content-Type: application/octet-stream",
        # A banned extension such as .com would be refused without any virus scanner.
        'Content-Disposition: attachment; filename="test.dat"',
        "Content-Transfer-Encoding: base64",
        "",
        *base64.encodebytes((content + blanks).encode("ascii")).decode("ascii").splitlines(),
        "--part--",
    ]
    return "".join(f"{line}\r\n" for line in lines).encode("ascii", "replace")
