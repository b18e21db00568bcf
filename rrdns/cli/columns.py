"""Terminal tables that several commands share: the plain style, and the table of peers."""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.table import Table
from rich.text import Text

from rrdns.model.endpoints import Endpoint

_COLOURS = {"same": "green", "differs": "red", "silent": "red"}
# Unless it is folded, a longer name leaves no room for the answers on an 80-column terminal.
_LONG_NAME = 30


def plain_table(*columns: str) -> Table:
    """Return an empty, borderless table with these column headers."""
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    for column in columns:
        # On a narrow terminal only the last column becomes narrower.
        table.add_column(column, no_wrap=column != columns[-1])
    return table


def others_table(servers: Sequence[Mapping[str, Any]]) -> Table:
    """Return the table of peers: one row per difference, and one per peer without differences."""
    table = plain_table("PEER", "STATE", "KIND", "NAME", "OUR ANSWER", "PEER'S ANSWER")
    names = (each["name"] for server in servers for each in server["differences"])
    folded = 3 if any(len(name) > _LONG_NAME for name in names) else 2
    for column in table.columns[-folded:]:
        # An answer such as a DKIM key is one word that is wider than the screen.
        column.no_wrap, column.overflow = False, "fold"
    for server in servers:
        endpoint = str(Endpoint(server["address"], server["port"]))
        state = Text(server["state"], _COLOURS[server["state"]])
        for each in server["differences"]:
            table.add_row(
                endpoint, state, each["kind"], each["name"], Text(each["here"]), Text(each["there"])
            )
        if not server["differences"]:
            table.add_row(endpoint, state, "", "", "", Text(server["trouble"] or ""))
    return table
