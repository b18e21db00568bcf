"""A snapshot reports the apex of its catalog zone."""

from dataclasses import replace

from support.worlds.snapshots import snapshot

from rrdns.features.secondaries.model import Catalog, Transfers
from rrdns.model.names import from_text


def test_the_catalog_has_a_name_if_there_is_one() -> None:
    plain, name = snapshot({}), from_text("catalog.test.")
    assert plain.catalog_name is None
    assert replace(plain, transfers=Transfers()).catalog_name is None
    assert replace(plain, transfers=Transfers(catalog=Catalog(name))).catalog_name == name
