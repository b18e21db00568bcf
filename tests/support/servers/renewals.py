"""Keeps the time of day from deciding the result of a test with signed zones.

At each full hour, a server reads its keys again, and may change signatures and serials. Tests of
that renewal use a fake clock instead of this module.
"""

import math
import time
from dataclasses import replace

from rrdns.features.dnssec import zones
from rrdns.features.dnssec.keys import last_change
from rrdns.features.dnssec.signer import Windows


def suspend_renewals(set_attribute):
    """Stay in the current signing window, also after a reload or restart, until keys change."""
    suspended_at, real_signer = int(time.time()), zones._signer

    def signer(world, holder, terms, known):
        now = max(suspended_at, last_change(terms.keys, terms.now))
        return real_signer(world, holder, replace(terms, now=min(now, terms.now)), known)

    set_attribute(zones, "_signer", signer)
    set_attribute(Windows, "next_step", lambda *_: math.inf)
