"""Signed domains of every kind of source validate in Unbound, however the server was started."""

import sqlite3
import sys
from contextlib import ExitStack, closing
from itertools import count

import pytest
from support.machines.netns import namespace
from support.machines.processes import background
from support.servers.serving import rrdns, serving
from support.servers.signed_root import ADDRESS, signed_root
from support.servers.validators import validator
from support.waiting import DEADLINE_SECONDS, wait_until

pytestmark = pytest.mark.slow

SERVER = "198.18.1.1"
DOMAINS = [f"{source}.test" for source in ("file", "api", "sql", "url", "command")]
CONFIGURATION = f"""\
server: {{listen: ["{SERVER}:53"], http: null, control: control.sock, state_directory: state}}
health: {{check: none}}
nodes: {{filter1: 198.18.2.1}}
zones:
  example.test: {{nameservers: {{ns1: {SERVER}}}, hosts: {{mx1: {{role: primary}}}}}}
profiles:
  default: {{dnssec: true, nameservers: [ns1.example.test.], mx: [10 mx1.example.test.]}}
domains:
  - file: domains.txt
  - api: true
  - sql: {{url: "sqlite:///panel.db", query: select name from domains}}
  - url: {{url: "http://127.0.0.1:8080/list.txt"}}
  - command: {{run: [echo, command.test]}}
"""


def test_signed_domains_validate_after_a_reload_a_restart_and_a_kill(tmp_path):
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    (tmp_path / "state").mkdir()
    # With this many domains in the file, those of the other sources go into the overlay.
    others = "".join(f"customer{number}.test\n" for number in range(400))
    (tmp_path / "domains.txt").write_text(f"file.test\n{others}")
    (tmp_path / "list.txt").write_text("url.test\n")
    with closing(sqlite3.connect(tmp_path / "panel.db")) as database, database:
        database.execute("create table domains as select 'sql.test' as name")

    def command(*words):
        done = rrdns("-c", str(path), *words, prefix=space.command())
        assert done.returncode == 0, done.stderr
        return done.stdout

    def assert_valid(when):
        # A new resolver has nothing in its cache.
        directory = tmp_path / "root" / f"resolver{next(numbers)}"
        directory.mkdir()
        with validator("unbound", space, directory, anchor) as dig:
            for domain in DOMAINS:
                reply = dig("+dnssec", domain, "MX")
                assert "10 mx1.example.test." in reply.values, f"{domain} {when}"
                assert "ad" in reply.flags, f"{domain} {when}"

    with ExitStack() as stack:
        numbers, space = count(), stack.enter_context(namespace(ADDRESS, SERVER))
        panel = [sys.executable, "-u", "-m", "http.server", "-b", "127.0.0.1", "-d", str(tmp_path)]
        log = tmp_path / "panel.log"
        stack.enter_context(background(space.command(*panel, "8080"), log)).wait_for_output("8080")
        with serving(path, prefix=space.command()):
            command("domain", "add", "api.test")
            wait_until(
                lambda: set(DOMAINS) <= set(command("domain", "list").split()),
                DEADLINE_SECONDS,
                "all lists",
            )
            below = f"example NS ns1.example\nns1.example A {SERVER}\n"
            for domain in DOMAINS:
                below += f"{domain}. NS ns1.example\n{command('dnssec', 'ds', domain)}"
            (tmp_path / "root").mkdir()
            anchor = stack.enter_context(signed_root(space, tmp_path / "root", "test.", below))
            assert_valid("at first")
            command("reload")
            assert_valid("after a reload")
        with serving(path, prefix=space.command()) as server:
            assert_valid("after a restart")
            server.kill()
        with serving(path, prefix=space.command()):
            assert_valid("after kill -9")
