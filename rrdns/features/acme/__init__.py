"""TXT records for ACME's DNS-01 challenge (`acme`).

A client sets them by a signed dynamic update or with `rrdns acme`, and they expire by themselves.
The feature gets updates from `Answers.set_update_listener`, and adds its records to each
configuration through `Activation.completions`. The command loads the feature even without the key.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.acme.service import AcmeTexts

COMPONENT: Handle[AcmeTexts] = Handle("acme")
