"""The `rrdns node` command: overrides the health checks to force a node down or up."""

import shlex
import sys
import time
from collections.abc import Iterator
from datetime import datetime
from typing import Any

import click

from rrdns.cli import client
from rrdns.cli.completion import complete_places
from rrdns.cli.options import config_option
from rrdns.config.scalars import duration_text
from rrdns.model.abridged import abridged
from rrdns.model.errors import RefusedError, RrdnsError
from rrdns.model.settings import Endpoint
from rrdns.model.similar_names import near_names
from rrdns.web.words import age_text

# A `--for` value without a unit, up to this number, gets a warning: nobody drains a node for less
# than a TTL, so minutes or hours were probably meant.
_SHORT_SECONDS = 60
_SHOWN = 4


class State(click.Choice[str]):
    """The state argument of `rrdns node`; suggests the closest state for a typo."""

    def get_invalid_choice_message(self, value: object, ctx: click.Context | None) -> str:
        """Return click's error message, with a "Did you mean" hint if a state is similar."""
        near = near_names(str(value), map(str, self.choices))
        hint = f" Did you mean {near[0]}?" if near else ""
        return super().get_invalid_choice_message(value, ctx) + hint


@click.command()
@click.argument("state", type=State(["down", "up", "auto"]), metavar="down|up|auto")
@click.argument(
    "names", metavar="NAME[/ROLE]...", nargs=-1, required=True, shell_complete=complete_places
)
@click.option(
    "--for", "duration", metavar="DURATION", help="Lift it by itself after 30m, 2h, 1d, ..."
)
@click.option("--reason", metavar="TEXT", help="Shown in status, explain and the log.")
@config_option()
@click.pass_obj
def node(
    path: str, state: str, names: tuple[str, ...], duration: str | None, reason: str | None
) -> None:
    """Overrule the checks of nodes of the running server, or of one role of them.

    `down` takes its addresses out of the answers, `up` takes them in, whatever the checks say;
    `auto` gives the decision back to the checks, which go on meanwhile. NAME may be a host with
    addresses of its own. NAME and ROLE may have * ? and [...] in them: put those in quotes. An
    override survives a restart. Warns if a host keeps too few healthy addresses.

    \b
    Examples: rrdns node down server1 --for 2h --reason "new disks"
              rrdns node down server1 server2 'other*/secondary'
              rrdns node auto server1
    """
    for name in names:
        parts = name.split("/")
        if len(parts) > 2 or not all(parts) or not {".", ".."}.isdisjoint(parts):
            raise RrdnsError(f"{name!r} is neither a node nor NODE/ROLE: write server1/primary")
    refused = list[str]()
    for name in names:
        try:
            _override(path, state, name, duration, reason)
        except RefusedError as error:
            # A typo in one name must not stop the other nodes from being overridden.
            refused.append(str(error))
    if refused:
        raise RefusedError("\n".join(dict.fromkeys(refused)))
    if duration is not None and duration.isdecimal() and int(duration) <= _SHORT_SECONDS:
        line = f"{duration} are seconds: write --for {duration}m for minutes, {duration}h for hours"
        click.echo(f"warning: {line}", err=True)


def _override(path: str, state: str, name: str, duration: str | None, reason: str | None) -> None:
    request = {"state": state, "for": duration, "reason": reason}
    reply = client.put_override(
        client.find_server(path),
        name,
        {key: value for key, value in request.items() if value is not None},
    )
    for line in _changed(reply["changed"], time.time()):
        click.echo(line)
    if not reply["changed"]:
        click.echo(f"nothing to lift: there is no override on {name}")
    # An override applies to this server only, so print the command to run on its peers.
    command = shlex.join(["rrdns", "node", *_arguments(state, name, duration, reason)])
    for each in reply.get("other_servers", ()):
        server = Endpoint(each["address"], each["port"])
        does = "gives no answer" if each["state"] == "silent" else "still answers otherwise"
        click.echo(f"{server} {does}: run there: {command}")
    # The reminder is for interactive use; scripts do not need it.
    if (servers := reply.get("name_servers")) and sys.stdout.isatty():
        click.echo(
            f"each name server needs this ({abridged(servers, _SHOWN)}): run there: {command}"
        )
    for line in reply["warnings"]:
        click.echo(f"warning: {line}", err=True)


def _arguments(state: str, name: str, duration: str | None, reason: str | None) -> Iterator[str]:
    yield from (state, name)
    if duration is not None:
        yield from ("--for", duration)
    if reason is not None:
        yield from ("--reason", reason)


def _changed(changes: list[dict[str, Any]], now: float) -> Iterator[str]:
    for change in changes:
        place = change["node"] if change["role"] is None else f"{change['node']}/{change['role']}"
        if override := change["override"]:
            yield f"{place}: {override['state']} {_until(override)}{_reason(override)}"
        else:
            was = change["was"]
            held = age_text(now - was["since"])
            yield f"{place}: auto (was {was['state']} for {held}{_reason(was)})"


def _until(override: dict[str, Any]) -> str:
    until = override["until"]
    if until is None:
        return "until it is lifted"
    when = datetime.fromtimestamp(until).astimezone().strftime("%Y-%m-%d %H:%M:%S %Z")
    return f"for {duration_text(round(until - override['since'], 3))}, until {when}"


def _reason(override: dict[str, Any]) -> str:
    return f": {override['reason']}" if override["reason"] else ""
