"""Tests the table entries of hosts whose answers differ in their number of addresses."""

import pytest
from support.worlds.tables import configure

from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.templates import type_and_class


@pytest.mark.parametrize("weights", [(2, 1), (3, 1), (3, 2), (5, 2), (4, 1, 1), (9, 2, 1)])
def test_the_header_has_the_size_of_the_first_answer_whichever_was_sampled(weights):
    nodes = (f"n{n}: {{primary: 192.0.2.1{n}, weight: {each}}}" for n, each in enumerate(weights))
    text = f"""
nodes: {{{", ".join(nodes)}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53}}
    hosts: {{mx1: {{role: primary, policy: proportional}}}}
"""
    table = compile_table(make_snapshot(configure(text), {}), 1)
    # A host that is already in the table is compiled from fewer samples.
    recompiled = compile_table(make_snapshot(configure(text), {}), 2, table)
    for each in (table, recompiled):
        entry = each.names[from_text("mx1.example.com.")].entries[type_and_class(A)]
        assert len(set(entry.answer_counts)) > 1
        assert {int.from_bytes(head[4:6]) for head in entry.heads} == {entry.answer_counts[0]}
