"""A real server that starts without the old key of a rollover."""

from support.machines.ports import free_port
from support.servers.serving import fetch, rrdns, serving
from support.waiting import DEADLINE_SECONDS, wait_until
from support.worlds.signing import make_key

from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.store import SignedFile
from rrdns.model.names import from_text

CONFIGURATION = """\
server:
  listen: ["127.0.0.1:{port}"]
  http: "127.0.0.1:{http}"
  control: control.sock
  state_directory: .
health: {{check: none}}
nodes: {{node1: {{primary: 192.0.2.11}}}}
zones:
  example.com: {{dnssec: true, nameservers: {{ns1: 127.0.0.1}}, hosts: {{mx1: {{role: primary}}}}}}
"""


def test_the_lost_old_key_pages_until_it_is_given_up(tmp_path, port):
    path, http = tmp_path / "rrdns.yaml", free_port()
    path.write_text(CONFIGURATION.format(port=port, http=http))
    old = make_key(from_text("example.com."))
    KeyDirectory(tmp_path / "keys").write(old)

    def run(*words):
        return rrdns("-c", str(path), *words)

    def pages():
        # RrdnsOwnZoneFails fires for this series.
        metrics = fetch(f"http://127.0.0.1:{http}/metrics")
        return 'rrdns_server_problems{kind="signing"} 1.0' in metrics

    with serving(path):
        assert run("dnssec", "roll", "example.com").returncode == 0
        wait_until(lambda: SignedFile(tmp_path).load().newest, DEADLINE_SECONDS, "the saved state")
        assert not pages()
    for file in tmp_path.glob(f"keys/{old.file_stem}.*"):
        file.unlink()
    with serving(path):
        assert run("reload").returncode == 0
    with serving(path):
        wait_until(pages, DEADLINE_SECONDS, "the page")
        assert f"the old key {old.tag} of example.com is missing" in run("status").stdout
        assert run("dnssec", "roll", "example.com", "--ds-seen").returncode == 0
        wait_until(lambda: not pages(), DEADLINE_SECONDS, "the end of the page")
    with serving(path):
        assert "is missing" not in run("status").stdout
