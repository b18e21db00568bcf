"""Customer domains do not enlarge the table, because they share their profile's answers."""

import random
from dataclasses import replace

import pytest
from support.stages.executors import Maker
from support.wire.queries import make_query
from support.worlds.tables import UDP4, configure, expected

from rrdns.model.names import from_text
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

COUNT = 20_000


@pytest.mark.untraced
def test_no_domain_has_an_entry_of_its_own(make_executor: Maker) -> None:
    snapshot = make_snapshot(configure(), {})
    profile = snapshot.profiles["default"]
    few = compile_table(snapshot, 1)
    names = [f"customer-{number}.example{number % 97}.test." for number in range(COUNT)]
    domains = dict.fromkeys(map(from_text, names), profile)
    snapshot = replace(snapshot, domains={**snapshot.domains, **domains})
    table = compile_table(snapshot, 2)
    assert table.names.keys() == few.names.keys()
    assert table.profiles.keys() == few.profiles.keys()
    assert table.snapshot.domains is snapshot.domains

    executor = make_executor(table)
    for name in random.Random(1).sample(names, 200):
        for packet in (
            make_query(name, "MX"),
            make_query(f"mail.{name}"),
            make_query(f"a.b.c.{name}", "TXT"),
        ):
            reply = executor.execute(packet, UDP4)
            assert reply is not None
            assert reply == expected(packet, snapshot)
