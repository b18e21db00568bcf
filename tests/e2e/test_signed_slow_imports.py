"""A slow import of a library is not mistaken for a key directory that does not respond."""

import pytest
from support.servers.forking import NEW_PROCESS, prelude
from support.servers.serving import rrdns, serving
from support.waiting import DEADLINE_SECONDS
from support.wire.asking import Dig

# A call that imports more than the standard library times out at once, so the tests need not wait.
SLOW_IMPORTS = f"""
import threading
from rrdns.process.threads import TimeoutRunner

importers, run = [], TimeoutRunner.run

class Finder:
    def find_spec(self, name, *_):
        if name.partition(".")[0] not in sys.stdlib_module_names:
            importers.append(threading.get_ident())

def timed(work, *args, **kwargs):
    start = len(importers)
    result = work(*args, **kwargs)
    if threading.get_ident() in importers[start:]:
        raise TimeoutError
    return result

sys.meta_path.insert(0, Finder())
TimeoutRunner.run = lambda self, _, *args, **kwargs: run(
    self, {DEADLINE_SECONDS}, timed, *args, **kwargs
)
"""
# A fork would already have imported the library.
SLOW_SERVER = (*NEW_PROCESS, *prelude(SLOW_IMPORTS))


@pytest.fixture(params=["ecdsap256sha256", "ed25519"])
def signed(path, request):
    """The text of the configuration with a signed zone, whose key exists."""
    text = path.read_text().replace("state_directory: null", "state_directory: state")
    text = text.replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    path.write_text(f"{text}dnssec: {{algorithm: {request.param}}}\n")
    done = rrdns("-c", str(path), "dnssec", "generate", "example.com")
    assert done.returncode == 0, done.stderr
    return path.read_text()


def answer_types(port):
    reply = Dig("127.0.0.1", port)("+dnssec", "mx1.example.com", "A")
    return {rrtype for _, _, rrtype, _ in reply.answers}


@pytest.mark.usefixtures("signed")
def test_a_slow_start_serves_a_signed_zone(path, port):
    with serving(path, prefix=SLOW_SERVER) as server:
        assert "event=zone_withheld" not in server.output
        assert answer_types(port) == {"A", "RRSIG"}


def test_a_slow_reload_enables_dnssec(path, port, signed):
    path.write_text(signed.replace("dnssec: true", "dnssec: false"))
    with serving(path, prefix=SLOW_SERVER):
        assert answer_types(port) == {"A"}
        path.write_text(signed)
        done = rrdns("-c", str(path), "reload")
        assert done.returncode == 0, done.stderr
        assert answer_types(port) == {"A", "RRSIG"}
