"""Checks what the public DNS says about each filtered domain (`audit`, `rrdns audit`).

With `audit.resolver` the component runs the audit regularly in a child process, and saves the
report. It only reads the configuration.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.audit.service import Audits

COMPONENT: Handle[Audits] = Handle("audit")
