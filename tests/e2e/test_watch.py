"""`server.watch`: changing a file triggers a reload."""

from pathlib import Path

from support.servers.serving import configuration, serving
from support.waiting import wait_until
from support.wire.asking import Dig

DEADLINE_SECONDS = 20


def test_changes_are_taken_over_and_bad_ones_refused(tmp_path: Path, port: int) -> None:
    path, domains = tmp_path / "rrdns.yaml", tmp_path / "domains.txt"
    text = configuration(
        listen=[f"127.0.0.1:{port}"], nodes={"server1": "127.0.27.1"}, directory=tmp_path
    )
    text = text.replace("server:\n", "server:\n  watch: true\n", 1)
    path.write_text(text + "  - {profile: default, file: domains.txt}\n")
    domains.write_text("one.test\n")
    dig = Dig("127.0.0.1", port)

    def answered(domain: str) -> bool:
        return bool(dig.addresses(domain, "MX"))

    with serving(path) as server:
        assert answered("one.test")
        assert not answered("two.test")
        # Append to the domain file in place, in two writes.
        with domains.open("a") as file:
            file.write("two.t")
            file.flush()
            file.write("est\n")
        wait_until(lambda: answered("two.test"), DEADLINE_SECONDS, "the second domain")
        # Replace the domain file atomically with a new one.
        fresh = tmp_path / ".domains.new"
        fresh.write_text("three.test\n")
        fresh.replace(domains)
        wait_until(lambda: answered("three.test"), DEADLINE_SECONDS, "the third domain")
        assert not answered("one.test")
        # An invalid line does not block the others, and is reported with its line number.
        domains.write_text("three.test\nfour.test\nnot a domain\n")
        wait_until(lambda: answered("four.test"), DEADLINE_SECONDS, "the fourth domain")
        server.wait_for_output(f"{domains}:3:1:")
        # An empty file, as from a failed export, removes no domains.
        domains.write_text("")
        server.wait_for_output("held back: all 2 domains are gone")
        assert answered("four.test")
        # The configuration file is watched too, even for the change that turns watching off.
        path.write_text(path.read_text().replace("watch: true", "watch: false") + "# changed\n")
        wait_until(lambda: server.output.count("reloaded sha256") == 5, DEADLINE_SECONDS, "reload")
