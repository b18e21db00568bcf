"""The kinds of problem that make `/healthz` fail. The alert rules treat each kind differently."""

from dataclasses import dataclass
from enum import StrEnum


class TroubleKind(StrEnum):
    """A value of the label `kind` of `rrdns_server_problems`; see docs/metrics.md."""

    INTERNAL = "internal"
    CHECKS = "checks"
    SIGNING = "signing"
    KEY_FILE = "key_file"
    KEY = "key"


@dataclass(frozen=True, slots=True)
class Trouble:
    """A fault of the server itself. `text` is its line in `/healthz`; `kind` decides its alert."""

    kind: TroubleKind
    text: str
