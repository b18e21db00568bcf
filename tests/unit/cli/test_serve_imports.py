"""A small server does not import heavy libraries at its start, where imports take most time."""

import subprocess
import sys

from support.servers.serving import configuration

# A script that imports and loads what `rrdns serve` does at startup, then lists the modules.
START = """
import sys
from rrdns.prober.checker import run
from rrdns.service.service import serve
from rrdns.service.cold_start import load_or_recall
load_or_recall(sys.argv[1])
print(*sys.modules)
"""
# The modules that must be imported only on first use, not at startup.
LATE = {
    "aiohttp",
    "cryptography",
    "difflib",
    "dns",
    "email.utils",
    "h11",
    "idna",
    "prometheus_client",
    "rich",
    "rrdns.features.audit.report",
    "rrdns.zonefile.reader",
    "rrdns.server.udp",
    "rrdns.features.domain_sources.sql",
    "rrdns.features.domain_sources.url",
    "rrdns.web.app",
    "shutil",
    "sqlite3",
    "watchfiles",
    "zipfile",
}


def test_a_start_imports_what_its_first_answer_needs(tmp_path):
    path = tmp_path / "rrdns.yaml"
    nodes = {"server1": "127.0.0.1"}
    path.write_text(configuration(listen=["127.0.0.1:5300"], nodes=nodes, directory=tmp_path))

    done = subprocess.run(
        [sys.executable, "-c", START, path], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert LATE.isdisjoint(done.stdout.split())
