"""The MTA-STS policy (RFC 8461) that all domains of a profile share."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from rrdns.model.names import Name, Prefix, to_bare_text
from rrdns.model.settings import Section

PATH: Final = "/.well-known/mta-sts.txt"
ANNOUNCEMENT: Final[Prefix] = b"\x08_mta-sts"
HOST: Final[Prefix] = b"\x07mta-sts"
# The names below a domain at which senders look for its policy.
MTA_STS_OWNERS: Final = (ANNOUNCEMENT, HOST)


@dataclass(frozen=True, slots=True)
class MtaSts:
    """A profile's MTA-STS policy; `exchanges` are its MX hosts in order.

    - `leads`: the targets of the two CNAME records that each domain gets, by owner prefix. The
      target for `ANNOUNCEMENT` has the TXT record with the policy's id. The target for `HOST`
      resolves to the web server.
    - `published`: all valid targets for those CNAME records. There is one pair in the zone of each
      MX host.
    """

    mode: str
    max_age_seconds: int
    exchanges: tuple[Name, ...]
    leads: Mapping[Prefix, Name]
    published: tuple[Name, ...] = ()

    @property
    def policy(self) -> str:
        """The text of the policy (RFC 8461, section 3.2)."""
        hosts = [f"mx: {to_bare_text(name)}" for name in self.exchanges]
        lines = ["version: STSv1", f"mode: {self.mode}", *hosts, f"max_age: {self.max_age_seconds}"]
        return "".join(f"{line}\r\n" for line in lines)

    @property
    def record(self) -> str:
        """The text of the TXT record, whose id changes exactly when the policy does."""
        # An id has at most 32 letters and digits (section 3.1).
        ident = hashlib.sha256(self.policy.encode()).hexdigest()[:32]
        return f"v=STSv1; id={ident};"


# The policies by the names of their profiles.
POLICIES = Section[Mapping[str, MtaSts]]("mta_sts", {})
