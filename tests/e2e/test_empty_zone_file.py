"""A real server whose zone names a `file` without records."""

from support.servers.serving import configuration, rrdns, serving
from support.waiting import wait_until


def test_an_emptied_file_is_a_warning_until_it_is_restored_or_accepted(tmp_path, port):
    path, file = tmp_path / "rrdns.yaml", tmp_path / "example.zone"
    text = configuration(
        listen=[f"127.0.0.1:{port}"],
        nodes={"node1": "192.0.2.1", "node2": "192.0.2.2"},
        directory=tmp_path,
        server="  watch: true\n",
    )
    path.write_text(text.replace("    hosts:", "    file: example.zone\n    hosts:"))
    file.touch()

    def outcome(*words):
        done = rrdns("-c", str(path), *words)
        return done.returncode, "has no records" in done.stdout + done.stderr

    assert outcome("check-config") == (0, True)
    with serving(path) as server:
        server.wait_for_output("has no records")
        assert outcome("status") == (0, True)
        assert outcome("status", "--check")[0] == 0
        file.write_text("web A 192.0.2.80\n")
        assert outcome("reload") == outcome("status") == (0, False)
        file.write_text("")
        wait_until(lambda: outcome("status", "--check") == (1, True), 60, "the warning")
        assert outcome("reload") == (0, True)
        assert outcome("status", "--check") == (1, True)
        assert outcome("reload", "--accept") == (0, True)
        assert outcome("status", "--check")[0] == 0
