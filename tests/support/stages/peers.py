"""Helpers for services that pass domain changes on to each other."""

from rrdns.features.peers import COMPONENT
from rrdns.model.names import to_bare_text
from support.waiting import until

PARKED = "  parked: {nameservers: [ns1.example.com], mx: none}\n"
SECRET = ", secret_file: peers.key"


def address_of(stage):
    return f"127.0.0.1:{stage.port}"


async def edit(stage, old, new):
    stage.path.write_text(stage.path.read_text().replace(old, new))
    assert (await stage.service.reload()).errors == []


def profiles_of(service):
    entries = service.domain_lists.lists["api"].items()
    return {to_bare_text(name): profile.name for name, profile in entries}


def sender_of(service):
    return service.features.get(COMPONENT).domain_sender


async def caught_up(service):
    await until(lambda: not sender_of(service).tasks, "the missed changes")


def added_to(service):
    return set(service.domain_lists.lists["api"])


def logged(caplog, event):
    lines = (each for each in caplog.records if each.levelname == "WARNING")
    return sorted(each.message for each in lines if each.message.startswith(f"event={event} "))
