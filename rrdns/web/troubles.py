"""The kinds of problem that make `/healthz` fail. The alert rules treat each kind differently."""

from enum import StrEnum
from typing import Self


class TroubleKind(StrEnum):
    """A value of the label `kind` of `rrdns_server_problems`; see docs/metrics.md."""

    INTERNAL = "internal"
    CHECKS = "checks"
    SIGNING = "signing"
    KEY_FILE = "key_file"
    KEY = "key"


class Trouble(str):
    """A line of `/healthz` that also carries its kind."""

    __slots__ = ("kind",)
    kind: TroubleKind

    @classmethod
    def of(cls, kind: TroubleKind, text: str) -> Self:
        """Return `text` as a problem of this kind."""
        line = cls(text)
        line.kind = kind
        return line


def kind_of(line: str) -> TroubleKind:
    """Return the kind of a line of `/healthz`. A plain line is an internal fault, so it pages."""
    return line.kind if isinstance(line, Trouble) else TroubleKind.INTERNAL
