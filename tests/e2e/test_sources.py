"""Domain lists from a URL, a command and SQLite that change, fail and are emptied by mistake."""

import json
import sqlite3
import threading
from collections.abc import Iterator
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
from support.servers.control import Control
from support.servers.serving import rrdns, serving
from support.waiting import join, wait_until
from support.wire.asking import Dig

SECONDS = 60
SECRET = "Bearer nobody-shall-see-this"
MANY = [f"customer{number}.test" for number in range(30)]


class Panel:
    """Three domain sources, each with its own list: a URL, a command and a database."""

    def __init__(self, directory: Path) -> None:
        self.table, self.database = directory / "table", directory / "panel.db"
        self.page: list[str] = []
        self.status = 200
        self.unchanged = 0
        panel = self

        class Page(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = json.dumps({"data": [{"name": name} for name in panel.page]}).encode()
                tag = f'"{hash(body)}"'
                status = panel.status if self.headers["Authorization"] == SECRET else 403
                if status == 200 and self.headers["If-None-Match"] == tag:
                    status, body = 304, b""
                    panel.unchanged += 1
                self.send_response(status)
                self.send_header("ETag", tag)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: Any) -> None:
                """Keep the output of the tests clean."""

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Page)
        self.url = f"http://127.0.0.1:{self.server.server_port}/domains"

    def put(self, kind: str, *names: str) -> None:
        """Make one of the three sources list exactly these domains."""
        if kind == "page":
            self.page = list(names)
        elif kind == "program":
            fresh = self.table.with_suffix(".new")
            fresh.write_text("".join(f"{name}\n" for name in names))
            fresh.replace(self.table)
        else:
            with sqlite3.connect(self.database) as connection:
                connection.execute("create table if not exists domains (name)")
                connection.execute("delete from domains")
                rows = [(name,) for name in names]
                connection.executemany("insert into domains values (?)", rows)
            connection.close()

    def fail(self, kind: str) -> None:
        """Make one of the three sources fail from now on."""
        if kind == "page":
            self.status = 500
        else:
            (self.table if kind == "program" else self.database).unlink()


@pytest.fixture
def panel(path: Path) -> Iterator[Panel]:
    """Add the three sources to the configuration, with a state directory to save their lists."""
    sources = Panel(path.parent)
    (path.parent / "state").mkdir()
    (path.parent / "headers").write_text(f"Authorization: {SECRET}\n")
    text = path.read_text().replace("state_directory: null", "state_directory: state")
    path.write_text(f"""{text}
  - url: {{url: "{sources.url}", headers_file: headers, format: json, path: "data[*].name",
      refresh: 1s}}
  - command: {{run: [cat, {sources.table}], refresh: 1s}}
  - sql: {{url: "sqlite:///panel.db", query: select name from domains, refresh: 1s}}
""")
    thread = threading.Thread(target=sources.server.serve_forever, daemon=True)
    thread.start()
    yield sources
    sources.server.shutdown()
    join(thread)
    sources.server.server_close()


def test_the_life_of_three_lists(path: Path, port: int, panel: Panel) -> None:
    control, dig = Control(path.parent / "control.sock"), Dig("127.0.0.1", port)
    names = {"page": panel.url, "program": "cat", "database": "sqlite:///panel.db"}

    def is_answered(domain: str) -> bool:
        return bool(dig.addresses(domain, "MX"))

    def state(kind: str, key: str) -> bool:
        sources = control.status()["sources"]
        return next(bool(each[key]) for each in sources if each["source"] == names[kind])

    for kind in names:
        panel.put(kind, *(f"{kind}-{name}" for name in MANY), "shared.test")
    with serving(path) as server:
        for kind in names:
            # Wait for the first fetch; on an idle machine it finishes before the first query.
            wait_until(partial(is_answered, f"{kind}-customer1.test"), SECONDS, "the first list")
        for kind in names:
            some = [f"{kind}-{name}" for name in MANY[1:]]
            panel.put(kind, *some, f"{kind}-new.test")
            wait_until(partial(is_answered, f"{kind}-new.test"), SECONDS, "a new one")
            assert not is_answered(f"{kind}-customer0.test")
            # shared.test is served until the last source, the database, drops it.
            assert is_answered("shared.test") == (kind != "database")
            panel.put(kind)

        # An emptied list is held back as a likely mistake, until the operator accepts it.
        for kind, name in names.items():
            wait_until(partial(state, kind, "held_back"), SECONDS, "it to be held back")
            assert is_answered(f"{kind}-new.test")
            assert rrdns("-c", str(path), "domain", "accept", name).returncode == 0
            assert not is_answered(f"{kind}-new.test")
            panel.put(kind, f"{kind}-last.test")

        wait_until(lambda: panel.unchanged, SECONDS, "an answer without the page")
        for kind in names:
            wait_until(partial(is_answered, f"{kind}-last.test"), SECONDS, "the last one")
            panel.fail(kind)
        for kind in names:
            wait_until(partial(state, kind, "trouble"), SECONDS, "the trouble")
            assert is_answered(f"{kind}-last.test")
        words = Path(f"/proc/{server.pid}/cmdline").read_text()
        shown = words + server.output + str(control.status())
    # After a restart with all three sources failing, the saved lists are served.
    with serving(path) as server:
        assert all(is_answered(f"{kind}-last.test") for kind in names)
        shown += server.output + rrdns("-c", str(path), "status").stdout
    assert SECRET not in shown
