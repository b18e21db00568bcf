"""Turns the `tlsa` items of a host into TLSA records, for senders that use DANE (RFC 7672)."""

from collections.abc import Mapping, Sequence

from rrdns.config.report import Report
from rrdns.config.sources import SourceFile
from rrdns.features.dane.schema import EXPECTED_FORM, CertificateFile, KeyDigest

# Removes the punctuation that tools put into a record: parentheses, and colons between bytes.
_LEFT_OUT = {ord("("): " ", ord(")"): " ", ord(":"): None}
# The mnemonics that RFC 7218 defines for the fields of a TLSA record.
_ACRONYMS = (
    {"PKIX-TA": "0", "PKIX-EE": "1", "DANE-TA": "2", "DANE-EE": "3"},
    {"CERT": "0", "SPKI": "1"},
    {"FULL": "0", "SHA2-256": "1", "SHA2-512": "2"},
)
_DIGEST_BYTES = {1: 32, 2: 64}


class TlsaReader:
    """Builds the RDATA of TLSA records; `files` maps file names to the PEM files."""

    def __init__(
        self, report: Report, files: Mapping[str, SourceFile], key_digest: KeyDigest
    ) -> None:
        self._report = report
        self._files = files
        self._key_digest = key_digest

    def read(
        self, path: tuple[str, ...], items: Sequence[str | CertificateFile]
    ) -> tuple[bytes, ...]:
        """Return the RDATA of each record, in the configuration's order."""
        rdatas: list[bytes] = []
        for index, each in enumerate(items):
            place = self._report.at(*path, index)
            try:
                rdata = self._of_file(each) if isinstance(each, CertificateFile) else _rdata(each)
            except ValueError as error:
                self._report.error(place, str(error))
                continue
            if rdata not in rdatas:
                rdatas.append(rdata)
            elif isinstance(each, str):
                # Only a duplicate that is written as text is an error. Two certificate files may
                # give the same record, because a renewed certificate may keep its key.
                self._report.error(place, "duplicate record: remove one")
        return tuple(rdatas)

    def _of_file(self, certificate: CertificateFile) -> bytes:
        file = self._files[certificate.name]
        if file.failure is not None:
            raise ValueError(f"cannot read {file.shown}: {file.failure}")
        try:
            return b"\3\1\1" + self._key_digest(file.data)
        except ValueError as error:
            raise ValueError(f"{file.shown}: {error}") from None


def _rdata(text: str) -> bytes:
    owner, _, rest = f" {text.translate(_LEFT_OUT)}".upper().rpartition(" TLSA ")
    if owner.split() and not owner.split()[0].startswith("_25._TCP."):
        raise ValueError("SMTP uses port 25, so the record's name must be _25._tcp.HOST")
    words = rest.split()
    try:
        usage, selector, matching = (
            int(names.get(word, word)) for word, names in zip(words[:3], _ACRONYMS, strict=True)
        )
        data = bytes.fromhex("".join(words[3:]))
    except ValueError:
        raise ValueError(EXPECTED_FORM) from None
    if usage not in (2, 3):
        raise ValueError(
            f"SMTP senders ignore certificate usage {usage}: use 3, or 2 for a CA"
            " (RFC 7672, section 3.1.3)"
        )
    if selector not in (0, 1) or matching not in (0, 1, 2):
        raise ValueError("the selector must be 0 or 1, and the matching type 0, 1 or 2")
    if len(data) != _DIGEST_BYTES.get(matching, len(data) or 1):
        wanted = _DIGEST_BYTES.get(matching)
        digits = "some" if wanted is None else str(2 * wanted)
        raise ValueError(f"with the matching type {matching} there must be {digits} hex digits")
    return bytes([usage, selector, matching]) + data
