"""Signs zones and filtered domains, and manages their keys (`dnssec`).

`component.py` hooks into the publisher (its inputs `sign` and `signed`), so that each snapshot gets
signers. Lookup, the responder and the table compiler call this package for signed snapshots only.
The thread that answers queries without a precompiled answer (`server.misses`) calls it for domains
whose signatures are not precomputed yet.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.dnssec.component import Dnssec

COMPONENT: Handle[Dnssec] = Handle("dnssec")
