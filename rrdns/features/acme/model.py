"""The limits of ACME challenges."""

from typing import Final

# The longest lifetime of a challenge's TXT record. A CA issues a certificate within minutes.
LONGEST_SECONDS: Final = 3600
