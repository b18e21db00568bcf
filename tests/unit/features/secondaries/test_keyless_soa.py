"""Tests that the table leaves a signed domain's SOA query open if a secondary has no key."""

import pytest
from support.stages.executors import Maker
from support.stages.secondaries import FLEET, transferable
from support.wire.queries import make_query, opt
from support.worlds.signing import presigned, signed
from support.worlds.tables import CONFIGURATION, UDP4, snapshot_of

from rrdns.table.compiler import compile_table


@pytest.mark.parametrize("dnssec_ok", [False, True])
def test_only_the_soa_becomes_a_miss(make_executor: Maker, dnssec_ok: bool) -> None:
    snapshot = presigned(signed(snapshot_of(CONFIGURATION)))
    with_key = compile_table(transferable(snapshot, FLEET), 1)
    keyless = compile_table(transferable(snapshot, None), 2, with_key)
    for table, wanted in ((with_key, []), (keyless, ["SOA"])):
        executor, missed = make_executor(table), []
        for rrtype in ("SOA", "MX", "AAAA"):
            query = make_query("customer.test.", rrtype, tail=opt(flags=0x8000 * dnssec_ok))
            if executor.execute(query, UDP4) is None:
                missed.append(rrtype)
        assert missed == wanted
