"""A server that may start too few threads says so in one line."""

import pytest
from support.machines.ports import free_port
from support.servers.forking import RRDNS, prelude
from support.servers.serving import run

CONFIGURATION = """\
server:
  listen: 127.0.0.1:{port}
  http: null
  control: control.sock
  state_directory: null
  udp_workers: 4
health: {{check: none}}
nodes: {{one: 127.0.0.1}}
zones:
  example.com:
    nameservers: {{ns1: 127.0.0.1}}
    hosts: {{mx1: {{role: primary}}}}
"""
# The kernel's limit on tasks counts all processes of a user, and does not apply to root.
REFUSE = """\
import threading
start = threading.Thread.start
def limited(thread):
    if thread.name.startswith({name!r}):
        raise RuntimeError("can't start new thread")
    start(thread)
threading.Thread.start = limited
"""


@pytest.mark.parametrize("name", ["signals", "dns", "udp"])
def test_start_at_a_task_limit_names_the_remedies(tmp_path, name):
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION.format(port=free_port()))
    done = run([*prelude(REFUSE.format(name=name)), *RRDNS, "-c", str(path), "serve"])
    assert done.returncode == 1
    assert "cannot start a thread" in done.stderr
    assert "server.udp_workers" in done.stderr
    assert "Traceback" not in done.stderr
