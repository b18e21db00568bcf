"""The keys of the section `alerts`."""

import re
from typing import Annotated, Any

from rrdns.config import hostnames, scalars, urls
from rrdns.config.document import Tree
from rrdns.config.fields import FilePath, Texts, listed
from rrdns.config.schema_reader import BeforeValidator, Model, PlainValidator
from rrdns.features.alerts.model import REPEAT_SECONDS

# The address becomes an argument of sendmail, so it must not look like an option or a pipe.
_MAILBOX = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._+=~-]*(@.+)?")


def mailbox(value: Tree) -> str:
    """Read a mail recipient: an address or a local user name. Raises ValueError."""
    address = scalars.text(value)
    if re.search(r"[^,\s]+[,;]\s*\S", address):
        raise ValueError("write several recipients as a list: [ops@example.com, root]")
    if not _MAILBOX.fullmatch(address):
        raise ValueError(
            f"{scalars.shown(address)} is not a mail address: write it like ops@example.com"
        )
    return hostnames.recipient(value) if "@" in address else address


class HookModel(Model):
    """`alerts.url`: a webhook that receives JSON; `file` holds a URL that is a secret."""

    url: Annotated[str, PlainValidator(urls.page)] | None = None
    file: FilePath | None = None
    headers_file: FilePath | None = None


def _alone(value: Any) -> Any:
    """Expand the short form `url: ADDRESS` to its mapping."""
    return value if isinstance(value, dict) else {"url": value}


class AlertsModel(Model):
    """`alerts`: the notification channels, and the time between reminders."""

    mail: Annotated[list[Annotated[str, PlainValidator(mailbox)]], BeforeValidator(listed)] = []
    command: Texts = ()
    url: Annotated[HookModel, BeforeValidator(_alone)] | None = None
    apprise_file: FilePath | None = None
    repeat: (
        Annotated[float, PlainValidator(scalars.duration(1, 365 * scalars.DAY_SECONDS))] | None
    ) = REPEAT_SECONDS
