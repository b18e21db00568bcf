"""Connections to databases: what an address means, limits of time, and errors in words."""

import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, unquote

from rrdns.config import urls
from rrdns.features.domain_sources.fetcher import FetchError, Trouble, read_secret

if TYPE_CHECKING:
    from sqlalchemy import URL, Connection

CONNECT_SECONDS = 10
_DRIVERS = {
    "postgresql": "postgresql+psycopg",
    # The library asks the server which of the two it is.
    "mysql": "mysql+pymysql",
    "mariadb": "mysql+pymysql",
    "sqlite": "sqlite",
}
# A connection that broke without a word ends its thread after this time.
_LIVELINESS = {
    "keepalives_idle": 30, "keepalives_interval": 10, "keepalives_count": 3,
    "tcp_user_timeout": 60_000,
}  # fmt: skip
# How databases call a statement that took too long: PostgreSQL's state, and numbers of MariaDB and
# MySQL.
_TOO_LONG = frozenset({"57014", 1969, 3024, 1205})
# What an error of PostgreSQL means here, by its state.
_WAYS_OUT = {
    "42601": "; the query has to be one SELECT",
    "22021": "; if the database has no encoding, write client_encoding=latin1 in its address",
}
_SQLITE_STEPS = 100_000
# Where the header of an SQLite database tells the mode, and what it says there for WAL.
_MODE_AT, _WAL = 18, 2
# How databases refuse a password, and what people write around one.
_REFUSED = re.compile("denied|authentication failed")
_NOT_ALONE = re.compile(r"""\s|.*(?:\s$|\n)|(["']).*\1$|\[|pass\w*\s*[=:]""", re.IGNORECASE)
# How other programs ask for TLS.
_TLS = frozenset({"ssl", "sslmode", "ssl-mode", "ssl_mode", "useSSL", "tls"})
_making = threading.Lock()


def prepare(url: str) -> None:
    """Import the libraries for an address. Raises ImportError where one is missing."""
    from sqlalchemy import URL

    URL.create(_DRIVERS[url.partition("://")[0]]).get_dialect().import_dbapi()


def read_address(written: str, password_file: str | None) -> "URL":
    """Return the parts of an address as SQLAlchemy has them; raises FetchError."""
    from sqlalchemy import URL, make_url
    from sqlalchemy.exc import SQLAlchemyError

    scheme, user, place = urls.parts(written)
    if scheme == "sqlite":
        path = place.removeprefix("/")
        try:
            with Path(path).open("rb"):
                pass
        except OSError as error:
            text = f"cannot read {path}: {error.strerror}"
            raise FetchError(Trouble.UNREACHABLE, text) from None
        # Read-only: a missing file must not become an empty database.
        path = f"file:{quote(path)}"
        return URL.create("sqlite", database=path, query={"mode": "ro", "uri": "true"})
    name, colon, password = user.partition(":")
    # PostgreSQL's addresses may have several hosts, of which the first one that answers counts.
    end = min((place + "/").index("/"), (place + "?").index("?"))
    hosts = place[:end].split(",")
    place = place[end:] if len(hosts) > 1 else place
    try:
        # With a user before it, an at sign further behind is none that ends one.
        url = make_url(f"{_DRIVERS[scheme]}://user:password@{place}")
    except (ValueError, SQLAlchemyError):
        raise FetchError(Trouble.LOCAL, "its address cannot be understood") from None
    host, query = unquote(url.host or "") or None, dict(url.query)
    if len(hosts) > 1:
        query["host"] = tuple(hosts)
    if scheme != "postgresql":
        host, query = _for_mysql(host, query)
    url = URL.create(
        url.drivername, unquote(name) or None, None, host, url.port, url.database, query
    )
    if password_file is not None:
        return url.set(password=read_secret(password_file).rstrip("\r\n"))
    return url.set(password=unquote(password)) if colon else url


def _for_mysql(host: str | None, query: dict[str, Any]) -> tuple[str | None, dict[str, Any]]:
    """Return a host and options as the driver for MySQL has them; raises FetchError."""
    if words := sorted(_TLS & query.keys()):
        text = f"for TLS with MySQL, write ssl_ca=FILE in its address instead of {words[0]}"
        raise FetchError(Trouble.LOCAL, text)
    if "charset" in query:
        # It calls UTF-8 so.
        query["charset"] = str(query["charset"]).replace("-", "").lower()
    if host is not None and host.startswith("/"):
        host, query["unix_socket"] = "localhost", host
    return host, query


@contextmanager
def connected(url: "URL", seconds: float) -> "Iterator[Connection]":
    """Connect for as long as the block runs; no statement runs for longer than `seconds`.

    A query whose thread was given up would go on in the database, and the next one beside it.
    Raises FetchError for all that goes wrong there or in the driver.
    """
    from sqlalchemy import create_engine
    from sqlalchemy.exc import SQLAlchemyError
    from sqlalchemy.pool import NullPool

    try:
        with _making:
            # The first engine of each kind imports more.
            engine = create_engine(url, poolclass=NullPool, connect_args=_arguments(url, seconds))
        connection = engine.connect()
    except SQLAlchemyError as error:
        said = reason(error, url)
        if url.password and _REFUSED.search(said) and _NOT_ALONE.match(str(url.password)):
            said += "; its file has to have the password alone, without quotes, blanks and words"
        raise FetchError(Trouble.UNREACHABLE, said) from None
    except Exception as error:
        # An option that the driver does not know, a library that it needs for a kind of password.
        options = f" with {', '.join(url.query)}" if url.query else ""
        text = f"the driver cannot connect{options}: {reason(error, url)}"
        raise FetchError(Trouble.LOCAL, text) from None
    with connection:
        try:
            limit(connection, seconds)
            yield connection
        except FetchError:
            raise
        except Exception as error:
            raise _failed(error, url) from None


def _arguments(url: "URL", seconds: float) -> dict[str, Any]:
    kind = url.get_backend_name()
    if kind == "sqlite":
        return {"timeout": CONNECT_SECONDS}
    if kind == "postgresql":
        # A database without an encoding gives octets where the library wants text.
        found = {"connect_timeout": CONNECT_SECONDS, "client_encoding": "utf8", **_LIVELINESS}
    else:
        found = {"connect_timeout": CONNECT_SECONDS, "read_timeout": seconds + CONNECT_SECONDS}
    return {key: value for key, value in found.items() if key not in url.query}


def limit(connection: "Connection", seconds: float) -> None:
    """Have the database end statements after some seconds, in this transaction at least."""
    from sqlalchemy.exc import DBAPIError

    kind = connection.dialect.name
    if kind == "sqlite":
        until = time.monotonic() + seconds
        driver: Any = connection.connection.driver_connection
        driver.set_progress_handler(lambda: time.monotonic() > until, _SQLITE_STEPS)
        # One name in another encoding must not hide the others.
        driver.text_factory = partial(str, encoding="utf-8", errors="replace")
    elif kind == "postgresql":
        # A pooler gives the session to others after the transaction.
        connection.exec_driver_sql(f"set local statement_timeout = {int(seconds * 1000)}")
    else:
        is_mariadb = getattr(connection.dialect, "is_mariadb", False)
        most = f"max_execution_time = {int(seconds * 1000)}"
        most = f"max_statement_time = {seconds}" if is_mariadb else most
        for each in (most, f"lock_wait_timeout = {int(seconds) or 1}"):
            # Old versions do not have them all.
            with suppress(DBAPIError):
                connection.exec_driver_sql(f"set {each}")


def _failed(error: Exception, url: "URL") -> FetchError:
    from sqlalchemy.exc import SQLAlchemyError

    found = getattr(error, "orig", None) or error
    codes = {getattr(found, "sqlstate", None), *getattr(found, "args", ())[:1]}
    if codes & _TOO_LONG or str(found) == "interrupted":
        return FetchError(Trouble.TIMEOUT, f"the query took too long: {reason(error, url)}")
    if isinstance(error, SQLAlchemyError):
        way_out = _WAYS_OUT.get(str(getattr(found, "sqlstate", None)), "")
        return FetchError(Trouble.REFUSED, reason(error, url) + way_out)
    return FetchError(Trouble.INVALID, f"its result cannot be read: {reason(error, url)}")


def reason(error: Exception, url: "URL") -> str:
    """Return the database's error on one line, without the query and the password."""
    found = getattr(error, "orig", None) or error
    # PostgreSQL's whole text has a part of the query, and a number that is another one each time.
    about = getattr(found, "diag", None)
    if len(found.args) == 2 and isinstance(found.args[1], str):
        # A number of MySQL's, and its words.
        found = Exception(found.args[1])
    parts = (about.message_primary, about.message_hint) if about else ()
    said = "; ".join(part for part in parts if part) or str(found) or type(found).__name__
    line = " ".join(said.split())
    return line.replace(str(url.password), "***") if url.password else line


def parameters(url: "URL") -> dict[str, Any]:
    """Return an address as libpq has its parts."""
    _, found = url.get_dialect()().create_connect_args(url)
    return {**_arguments(url, 0), **found}


def immutable(url: "URL") -> "URL":
    """Return the address of an SQLite database that nobody changes while it is read."""
    return url.update_query_dict({"immutable": "1"})


def is_wal_at_rest(path: str) -> bool:
    """Return whether an SQLite database is in WAL mode, and nobody has it open.

    Its last user removes the files beside it, and each reader would have to make them again.
    """
    with suppress(OSError):
        log = Path(f"{path}-wal")
        with Path(path).open("rb") as file:
            header = file.read(_MODE_AT + 1)
        return header[_MODE_AT:] == bytes([_WAL]) and not (log.exists() and log.stat().st_size)
    return False
