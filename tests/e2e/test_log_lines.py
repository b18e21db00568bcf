"""A real server logs one line per event, as text or JSON, and nothing per query."""

import json
import re
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.machines.ports import free_port
from support.machines.processes import Background
from support.servers.control import Control
from support.servers.serving import configuration, nodes_at, serving
from support.servers.victim import assert_answers
from support.waiting import wait_until

HEALTH = "port: {port}, interval: 200ms, fast_interval: 50ms, fall: 2, rise: 2"
QUERIES = 300
DELAYS = re.compile(r'event(?:=|": ")(?:stalled|late|probe_void)\b')
LEADING = re.compile(r"time=\d\S+Z level=(?:info|warning|error) logger=rrdns\S* (?=\S)")
PAIR = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*"|\S*)')


def events(server: Background, form: str) -> Iterator[dict[str, Any]]:
    """Yield the fields of each logged event; every line must be in the given format."""
    for line in server.output.splitlines():
        if form == "json":
            document = json.loads(line)
            assert {"time", "level", "logger"} < set(document), line
            assert "event" in document, line
        else:
            assert LEADING.match(line), line
            document = dict(PAIR.findall(line))
        if "event" in document:
            yield document


@pytest.mark.parametrize("form", ["text", "json"])
def test_one_line_for_each_thing_that_happens_and_none_for_a_query(
    form: str, tmp_path: Path
) -> None:
    smtp, port = free_port("127.0.6.1"), free_port()
    listen = [f"127.0.0.1:{port}", f"127.0.6.9:{port}"]
    places = {name: [f"127.0.6.{at}:{smtp}"] for at, name in enumerate(("server1", "server2"), 1)}
    path = tmp_path / "rrdns.yaml"
    text = configuration(
        listen=listen,
        nodes={"server1": "127.0.6.1", "server2": "127.0.6.2"},
        directory=tmp_path,
        health=HEALTH.format(port=smtp),
        limits="responses_per_second: 0",
        server=f"  log: {{format: {form}}}\n",
    )
    path.write_text(text)
    ready = {"text": "event=ready", "json": '"event": "ready"'}[form]
    with nodes_at(places, tmp_path) as nodes, serving(path, ready=ready) as server:

        def logged(word: str, **keys: str) -> list[dict[str, Any]]:
            matching = [event for event in events(server, form) if event["event"] == word]
            return [event for event in matching if keys.items() <= event.items()]

        assert [event["listen"] for event in logged("ready")] == [",".join(listen)]
        wait_until(lambda: len(logged("target_state", state="up")) == 2, 60, "both nodes are up")

        def lines() -> list[str]:
            # A busy machine makes the server log its own delays.
            return [line for line in server.output.splitlines() if not DELAYS.search(line)]

        before = lines()
        assert_answers(port, QUERIES)
        assert lines() == before

        nodes["server1"].kill()
        wait_until(lambda: logged("target_state", state="down"), 20, "the node's end is told")
        (down,) = logged("target_state", state="down")
        assert (down["address"], down["was"], down["result"]) == ("127.0.6.1", "up", "unreachable")

        control = Control(tmp_path / "control.sock")
        path.write_text(text.replace("customer.test", "another.test"))
        assert control.request("POST", "/api/v1/reload")[0] == 200
        wait_until(lambda: logged("reloaded"), 20, "the reload is told")
        path.write_text(text.replace("customer.test", "not a domain"))
        assert control.request("POST", "/api/v1/reload")[0] == 422
        wait_until(lambda: logged("reload_refused"), 20, "the refusal is told")
        (refused,) = logged("reload_refused")
        assert (refused["errors"], refused["level"]) == ("1", "error")

        server.send(signal.SIGTERM)
        assert server.wait() == 0
        assert len(logged("stopping")) == 1
        words = [event["event"] for event in events(server, form)]
    assert (words.count("ready"), words.count("reloaded"), words.count("target_state")) == (1, 1, 3)
    assert words[-1] == "stopping"
