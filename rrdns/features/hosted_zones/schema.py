"""The values of a profile's `overlay`: which of its records replace those of a hosted zone."""

from typing import Final

MX_OF_APEX: Final = "mx"
MX_BELOW: Final = "mx-below"
NAMESERVERS: Final = "nameservers"
RECORDS: Final = "records"
PARTS: Final = (MX_OF_APEX, MX_BELOW, NAMESERVERS, RECORDS)
