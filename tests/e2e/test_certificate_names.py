"""A node whose certificate lacks an MX name is removed from only that host, with a reason."""

import asyncio
import json
import os

from support.machines.ports import free_port
from support.servers.serving import configuration, fetch, rrdns, serving
from support.smtp.fake_servers import peer
from support.smtp.tls import context, issued, secured, trusted
from support.waiting import wait_until


async def test_a_certificate_for_mx2_alone(tmp_path):
    path, http = tmp_path / "rrdns.yaml", f"127.0.0.1:{free_port()}"
    for_both = secured(lambda: context(issued("*.example.com")))
    for_mx2 = secured(lambda: context(issued("mx2.example.com")))

    def observe():
        with serving(path, env={**os.environ, "SSL_CERT_FILE": trusted(tmp_path)}) as server:
            server.wait_for_output("left=mx1.example.com")
            metric = 'rrdns_certificate_invalid{address="127.0.0.2",host="mx1.example.com."'
            wait_until(lambda: metric in fetch(f"http://{http}/metrics"), 30, "the metric")
            hosts = json.loads(fetch(f"http://{http}/api/v1/status"))["hosts"]
            answers = [sorted(host["addresses"]) for host in hosts]
            return answers, rrdns("-c", str(path), "status", "--check")

    async with peer(for_both) as good, peer(for_mx2, "127.0.0.2") as short:
        text = configuration(
            listen=[f"127.0.0.1:{free_port()}"],
            nodes={
                "good": f"127.0.0.1, health: {{port: {good}}}",
                "short": f"127.0.0.2, health: {{port: {short}}}",
            },
            directory=tmp_path,
            http=f'"{http}"',
            health="check: starttls, verify: true",
        )
        path.write_text(text)
        (mx1, mx2), check = await asyncio.to_thread(observe)
    assert (mx1, mx2) == (["127.0.0.1"], ["127.0.0.1", "127.0.0.2"])
    assert check.returncode == 1
    assert "certificate not valid: short 127.0.0.2 for mx1.example.com" in check.stdout
