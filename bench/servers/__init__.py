"""The servers that are compared, each configured for the same job in its usual way.

Each has one worker on one port of 127.0.0.1, no logging and no rate limiting, and writes only to
its temporary directory. The module `world` defines the data that they serve.
"""

from bench.servers.bind import BIND
from bench.servers.gdnsd import GDNSD
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.powerdns import POWERDNS
from bench.servers.rrdns import NATIVE, PYTHON, variant

RRDNS = (variant(NATIVE, "native"), variant(PYTHON, "python"))
OTHERS = (NSD, KNOT, GDNSD, BIND)
SERVERS = (*RRDNS, *OTHERS, POWERDNS)
