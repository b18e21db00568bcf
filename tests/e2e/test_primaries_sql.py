"""The shipped SQL makes PowerDNS a primary for rrdns without disturbing its other settings."""

import re
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from support.servers.databases import database

pytestmark = pytest.mark.slow

STATEMENTS = Path(__file__).parents[2] / "config/primaries/pdns.sql"
# The relevant columns of PowerDNS's tables; {} stands for the auto-increment column type.
TABLES = (
    "create table domains (id {}, name varchar(255) unique, type varchar(8), catalog varchar(255))",
    "create table records (id {}, domain_id int, name varchar(255), type varchar(10),"
    " content varchar(255), ttl int)",
    "create table domainmetadata (id {}, domain_id int, kind varchar(32), content varchar(255))",
    "create table tsigkeys (id {}, name varchar(255), algorithm varchar(50), secret varchar(255))",
    "insert into domains (name, type) values ('shop.test', 'MASTER'), ('blog.test', 'NATIVE'),"
    " ('partner.test', 'SLAVE'), ('fleet.test', 'CONSUMER')",
    "insert into domainmetadata (domain_id, kind, content)"
    " select id, 'TSIG-ALLOW-AXFR', 'ns2' from domains where name in ('shop.test', 'partner.test')",
)
ALLOWED = (
    "select d.name, m.content from domainmetadata m join domains d on d.id = m.domain_id"
    " where m.kind = 'TSIG-ALLOW-AXFR' order by d.name, m.content"
)
CATALOG = "catalog.panel.example"


def _try(execute: Callable[..., Any], read: Callable[[str], list[Any]], number: str) -> None:
    text = re.sub(r"^--.*$", "", STATEMENTS.read_text(), flags=re.MULTILINE)
    shipped = [part for part in text.split(";") if part.strip()]
    # Run the statements twice: operators repeat them after adding a zone, so they must be
    # idempotent.
    execute(*(table.format(number) for table in TABLES), *shipped, *shipped)
    assert read(ALLOWED) == [
        ("blog.test", "panel"),
        (CATALOG, "panel"),
        ("partner.test", "ns2"),
        ("shop.test", "ns2"),
        ("shop.test", "panel"),
    ]
    assert read("select name, type, catalog from domains order by name") == [
        ("blog.test", "MASTER", CATALOG),
        (CATALOG, "PRODUCER", None),
        ("fleet.test", "CONSUMER", None),
        ("partner.test", "SLAVE", None),
        ("shop.test", "MASTER", CATALOG),
    ]
    assert read("select type from records") == [("SOA",)]
    assert read("select name from tsigkeys") == [("panel",)]


def test_sqlite_takes_them() -> None:
    with closing(sqlite3.connect(":memory:")) as connection:
        _try(
            lambda *statements: [connection.execute(each) for each in statements],
            lambda query: connection.execute(query).fetchall(),
            "integer primary key",
        )


@pytest.mark.parametrize(
    ("kind", "number"),
    [("postgresql", "serial primary key"), ("mariadb", "int auto_increment primary key")],
)
def test_other_databases_take_them(kind: str, number: str) -> None:
    with database(kind) as server:
        server.start()
        _try(server.execute, server.read, number)
