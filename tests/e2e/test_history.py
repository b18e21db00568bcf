"""`rrdns history` and its HTTP route, on a real server that is killed and restarted."""

import json
import time

from support.machines.ports import free_port
from support.servers.control import Control
from support.servers.serving import configuration, fetch, nodes_at, rrdns, serving, start_node
from support.waiting import wait_until


def test_the_history_survives_kill_9(tmp_path, port):
    smtp, http = free_port("127.0.26.1"), free_port()
    path, file = tmp_path / "rrdns.yaml", tmp_path / "state" / "history.json"
    text = configuration(
        listen=[f"127.0.0.1:{port}"],
        nodes={"node1": "127.0.26.1", "node2": "127.0.26.2"},
        directory=tmp_path,
        http=f'"127.0.0.1:{http}"',
        health=f"port: {smtp}, interval: 1s, damping: false",
    )
    path.write_text(text.replace("state_directory: null", f"state_directory: {file.parent}"))
    file.parent.mkdir()
    control = Control(tmp_path / "control.sock")

    def history(*words):
        return rrdns("-c", str(path), "history", *words)

    def kinds():
        events = control.request("GET", "/api/v1/history")[1]["events"]
        return {(each["kind"], each["node"] or each["host"]) for each in events}

    places = {f"node{n}": [f"127.0.26.{n}:{smtp}"] for n in (1, 2)}
    with nodes_at(places, tmp_path) as nodes:
        with serving(path) as server:
            assert history().stdout.startswith("No events recorded since ")
            control.put("node1", "down", reason="new disks")
            nodes["node2"].kill()
            wait_until(lambda: file.exists() and "fail_open" in file.read_text(), 30, "the save")
            server.kill()
            killed_at = time.time()
        nodes["node2"] = start_node(places["node2"], tmp_path / "again.log")
        with serving(path):
            assert kinds() == {
                ("drain", "node1"), ("outage", "node2"),
                ("fail_open", "mx1.example.com."), ("fail_open", "mx2.example.com."),
            }  # fmt: skip
            document = json.loads(history("node2", "--since", "1h", "--json").stdout)
            outage, (gap,) = document["events"][0], document["gaps"]
            assert {each["node"] for each in document["events"]} == {"node2"}
            assert outage["interrupted"]
            assert outage["reason"].startswith("unreachable")
            assert outage["start"] <= outage["end"] == gap["start"] <= killed_at < gap["end"]

            _, before, stopped, after = history("node1").stdout.splitlines()
            assert all(word in before for word in ("at least", "drain", "node1", "new disks"))
            assert "rrdns was not running" in stopped
            assert "ongoing" in after
            assert "fail-open" in history("MX1.example.com").stdout
            assert 'aria-label="down in ' in fetch(f"http://127.0.0.1:{http}/")
            url = f"http://127.0.0.1:{http}/api/v1/history?since=2999-01-01"
            assert json.loads(fetch(url))["events"] == []

            assert history("node3").returncode == 1
            assert history("--since", "soon").returncode == 2
            assert control.code("/api/v1/history?since=soon") == 400
