"""Texts for certificates: in the answers, over a reload, and gone at their end."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager

import pytest
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.acme.service import AcmeTexts
from rrdns.features.acme.updates import Change, Update
from rrdns.features.secondaries.service import Secondaries
from rrdns.model.errors import RrdnsError
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NOERROR, REFUSED, SERVFAIL, TXT
from rrdns.service.publisher import Publisher

APEX, MX1 = from_text("example.com."), from_text("mx1.example.com.")
OWNER = b"\x0f_acme-challenge\x03mx1"


def texts(publisher):
    rrsets = publisher.table.snapshot.zones[APEX].contents.rrsets
    return set(rrsets[OWNER][TXT].rdatas) if OWNER in rrsets else set()


@asynccontextmanager
async def started():
    publisher = Publisher(configure(CONFIGURATION))
    acme = AcmeTexts(publisher, Secondaries(publisher))
    async with AsyncExitStack() as stack:
        await acme.start(stack)
        publisher.begin()
        yield publisher, acme


async def test_a_text_is_answered_until_its_end():
    async with started() as (publisher, acme):
        assert await acme.set_texts("mx1.example.com", ["one"], 0.2) == []
        assert texts(publisher) == {b"\x03one"}
        async with asyncio.timeout(30):
            while texts(publisher):
                await asyncio.sleep(0.01)


async def test_a_reload_keeps_the_texts():
    async with started() as (publisher, acme):
        await acme.set_texts("_acme-challenge.mx1.example.com", ["one"], 60)
        loaded = configure(CONFIGURATION)
        await publisher.revise(lambda _: acme.completed(loaded))
        assert texts(publisher) == {b"\x03one"}


async def carried_out(acme, *changes, seconds=0):
    """Return the RCODE that an update with these changes gets."""
    answered = asyncio.get_running_loop().create_future()
    acme.take(Update(NOERROR, APEX, changes, seconds), answered.set_result)
    return await answered


async def test_an_update_is_answered_when_it_is_in_force():
    one, two = Change(MX1, b"\x03one"), Change(MX1, b"\x03two")
    async with started() as (publisher, acme):
        assert await carried_out(acme, one, two) == NOERROR
        assert texts(publisher) == {b"\x03one", b"\x03two"}
        assert await carried_out(acme, one._replace(rrclass=254)) == NOERROR
        assert texts(publisher) == {b"\x03two"}
        assert await carried_out(acme, Change(MX1, b"", 255), one) == NOERROR
        assert texts(publisher) == {b"\x03one"}
    assert await carried_out(acme, one) == SERVFAIL


async def test_what_another_server_passes_on_ends_when_it_ends_there():
    async with started() as (publisher, acme):
        assert await carried_out(acme, Change(MX1, b"\x03one"), seconds=1) == NOERROR
        async with asyncio.timeout(30):
            while texts(publisher):
                await asyncio.sleep(0.01)


@pytest.mark.parametrize(
    ("host", "text"),
    [("www.example.com", "x"), ("a..b", "x"), ("mx1.example.com", ""), ("mx1.example.com", "\n")],
)
async def test_what_is_no_host_or_no_text_is_refused(host, text):
    async with started() as (_, acme):
        with pytest.raises(RrdnsError):
            await acme.set_texts(host, [text], 60)


async def test_a_host_has_a_hundred_texts_at_most():
    async with started() as (publisher, acme):
        many = [f"text {number}" for number in range(100)]
        assert await acme.set_texts("mx1.example.com", many, 60) == []
        assert await carried_out(acme, Change(MX1, b"\x03one")) == REFUSED
        assert len(texts(publisher)) == 100
