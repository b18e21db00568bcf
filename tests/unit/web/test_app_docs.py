"""Tests that docs/api.md has exactly the keys and types of a real server's JSON replies."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from aiohttp import ClientSession, UnixConnector
from support.stages.service import REFUSES, set_up

from rrdns.web.app import make_app
from rrdns.web.control_api import add_control_routes

PAGE = (Path(__file__).parents[3] / "docs/api.md").read_text()
# JSON objects whose keys are data, such as addresses, so the manual cannot list them.
OPEN = ("nodes[].last.seconds", "hosts[].leads", "hosts[].recent_leads")
Documents = dict[str, list[Any]]


def documented(heading: str) -> dict[str, tuple[Any, bool]]:
    """Parse a section's JSON example; map each path to (value, whether it may be null)."""
    (text,) = re.findall(rf"^## {heading}\n.*?^```jsonc\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
    lines = []
    for line in text.splitlines():
        code, _, comment = line.partition("  //")
        # Append "?" to each key whose comment in the example says "or null".
        lines.append(re.sub(r'"(\w+)":', r'"\1?":', code) if "or null" in comment else code)
    found = {}
    for path, value in values(json.loads("\n".join(lines))):
        found[path.replace("?", "")] = (value, path.endswith("?"))
    return found


def values(document: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each value in a JSON document with its path, including objects and arrays."""
    if path:
        yield path, document
    if isinstance(document, dict):
        for key, value in document.items():
            name = "*" if path.replace("?", "") in OPEN else key
            yield from values(value, f"{path}.{name}" if path else name)
    if isinstance(document, list):
        for value in document:
            yield from values(value, f"{path}[]")


@pytest.fixture(scope="module")
async def documents(tmp_path_factory: pytest.TempPathFactory) -> Documents:
    """The replies of a real server with one node up, one down, one overridden and one removed."""
    found: Documents = {}

    async with set_up(tmp_path_factory.mktemp("api")) as stage:
        directory = stage.path.parent
        await stage.peers.add("127.0.4.1")
        await stage.peers.add("127.0.4.2", REFUSES)
        await stage.peers.add("127.0.4.3")
        stage.write("127.0.4.1", "127.0.4.2", "127.0.4.3")
        secondaries = "transfers: {secondaries: [{address: 127.0.4.4}]}\n"
        stage.path.write_text(stage.path.read_text() + secondaries)
        connector = UnixConnector(str(directory / "control.sock"))
        async with (
            stage.running(state_directory=str(directory)),
            ClientSession("http://rrdns", connector=connector) as session,
        ):

            async def ask(heading: str, method: str, path: str, **more: Any) -> None:
                async with session.request(method, path, **more) as reply:
                    found.setdefault(heading, []).append(json.loads(await reply.read()))

            nodes = "/api/v1/nodes/"
            down = {"state": "down", "for": "2h", "reason": "new disks"}
            await ask("Status", "GET", "/api/v1/status")
            await ask("Domains", "GET", "/api/v1/domains")
            await ask("Overrides", "PUT", f"{nodes}server*", json=down)
            await ask("Overrides", "PUT", f"{nodes}server3/primary", json={"state": "up"})
            await ask("Overrides", "PUT", f"{nodes}server1", json={"state": "auto"})
            for name, rrtype in (
                ("mx1.example.com", "A"),
                ("mx1.example.com", "AAAA"),
                ("customer.test", "MX"),
                ("www.example.org", "A"),
                ("example.com", "AXFR"),
            ):
                await ask("Explain", "GET", f"/api/v1/explain?name={name}&type={rrtype}")
            stage.path.write_text(stage.path.read_text() + "colour: red\n")
            await ask("Reload", "POST", "/api/v1/reload")
            await ask("Status", "GET", "/api/v1/status")

    return found


@pytest.mark.parametrize("heading", ["Status", "Domains", "Overrides", "Explain"])
def test_each_value_is_as_the_example_has_it(documents: Documents, heading: str) -> None:
    keys = documented(heading)
    # The example leaves some objects and arrays empty, and the manual describes their contents in
    # prose.
    closed = tuple(path for path, (example, _) in keys.items() if example in ({}, []))
    wrong = []
    for path, value in (pair for one in documents[heading] for pair in values(one)):
        example, or_null = keys.get(path, (None, False))
        if path in keys:
            kinds = {int, float} if type(example) is float else {type(example)}
            fits = or_null if value is None else type(value) in kinds
        else:
            fits = path.startswith(tuple(f"{one}{mark}" for one in closed for mark in ".["))
        if not fits:
            wrong.append(f"{path} is {value!r}, in the example {example!r}")
    assert wrong == []


@pytest.mark.parametrize("heading", ["Status", "Domains", "Overrides", "Explain"])
def test_each_key_of_the_example_is_there(documents: Documents, heading: str) -> None:
    seen = {path for one in documents[heading] for path, _ in values(one)}
    keys = [
        key
        for key, (example, _) in documented(heading).items()
        if not (key.endswith("[]") and type(example) is str)
    ]
    assert [key for key in keys if key not in seen] == []


def test_the_documented_requests_match_the_routes(documents: Documents) -> None:
    assert documents["Reload"][0]["ok"] is False
    listed = {
        # Upper-case words in the manual's paths are placeholders. A single route serves both DNSSEC
        # key commands.
        (method, re.sub(r"\b[A-Z]+\b", "*", path))
        for method, path in re.findall(r"`(GET|POST|PUT|DELETE) (/[^`?]*)", PAGE)
    }
    app = make_app(Mock(), control=True)
    add_control_routes(app, Mock())
    assert listed == {(method, re.sub(r"\{\w+\}", "*", path)) for method, path in app}
