"""Listens for PostgreSQL notifications (LISTEN/NOTIFY) that a domain list has changed."""

import asyncio
import json
from secrets import token_hex
from typing import TYPE_CHECKING, Any

from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, OnChange
from rrdns.features.domain_sources.sql_connection import CONNECT_SECONDS, parameters, reason

if TYPE_CHECKING:
    from psycopg import AsyncConnection
    from sqlalchemy import URL

# After this time without data, the connection is tested.
_SILENCE_SECONDS = 30.0
_HEARD_SECONDS = 10.0
_MESSAGES = 100


async def listen(url: URL, channel: str, on_change: OnChange) -> None:
    """Call `on_change` for each NOTIFY on a channel, until cancelled; raises FetchError.

    The payload may be a JSON list of the changed names.
    """
    from psycopg import AsyncConnection, Error, sql
    from psycopg.conninfo import make_conninfo
    from psycopg.errors import ReadOnlySqlTransaction

    try:
        wanted = make_conninfo(**parameters(url))
        async with await AsyncConnection.connect(wanted, autocommit=True) as connection:
            await connection.execute(sql.SQL("LISTEN {}").format(sql.Identifier(channel)))
            await _check_that_it_hears(connection, wanted)
            # Refresh once, to pick up changes made while not listening.
            on_change()
            while True:
                count = 0
                async for message in connection.notifies(timeout=_SILENCE_SECONDS):
                    on_change(*names_of(message.payload))
                    count += 1
                    if not count % _MESSAGES:
                        # Yield to the event loop: an update of a million rows can send a million
                        # messages.
                        await asyncio.sleep(0)
                if count:
                    continue
                async with asyncio.timeout(CONNECT_SECONDS):
                    await connection.execute("SELECT 1")
    except TimeoutError:
        raise FetchError(FailureReason.TIMEOUT, "the LISTEN connection is not responding") from None
    except ReadOnlySqlTransaction:
        text = (
            "a replica does not forward notifications: connect to the primary, or remove `listen`"
        )
        raise FetchError(FailureReason.REFUSED, text) from None
    except Error as error:
        raise FetchError(FailureReason.UNREACHABLE, reason(error, url)) from None


async def _check_that_it_hears(connection: AsyncConnection[Any], wanted: str) -> None:
    """Send a test NOTIFY from a second connection; raise FetchError if it does not arrive.

    A pooler in transaction mode accepts LISTEN but silently drops the notifications.
    """
    from psycopg import AsyncConnection

    channel, heard = f"rrdns_{token_hex(8)}", False
    await connection.execute(f"LISTEN {channel}")
    async with await AsyncConnection.connect(wanted, autocommit=True) as other:
        await other.execute(f"NOTIFY {channel}")
        async for message in connection.notifies(timeout=_HEARD_SECONDS):
            heard = message.channel == channel
            if heard:
                break
    if not heard:
        text = (
            "no notification arrives: a pooler such as pgbouncer needs pool_mode=session. Set"
            " that, or connect directly to the database"
        )
        raise FetchError(FailureReason.REFUSED, text)
    await connection.execute(f"UNLISTEN {channel}")


def names_of(message: str) -> list[str]:
    """Return the names in a NOTIFY payload; empty unless it is a JSON list of strings."""
    try:
        payload = json.loads(message)
    except ValueError, RecursionError:
        return []
    names = [name for name in payload if name is not None] if isinstance(payload, list) else []
    return names if all(isinstance(name, str) for name in names) else []
