"""Zone transfers to secondary servers, with NOTIFY and a catalog zone (`transfers`).

`server.misses` hands transfer requests and TSIG-signed queries to `requests.py`, and
`service.serials` keeps the journals for IXFR. The component sends NOTIFY after each publish, and
tracks which serials each secondary has.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.secondaries.service import Secondaries

COMPONENT: Handle[Secondaries] = Handle("secondaries")
