"""The limits of ACME challenges."""

from typing import Final

# The longest lifetime of a challenge's TXT record. An authority issues a certificate in minutes.
LONGEST_SECONDS: Final = 3600.0
