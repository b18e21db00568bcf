"""A server whose cluster lacks the etcd client answers queries, and reports the missing library."""

from support.machines.ports import free_port
from support.servers.forking import prelude
from support.servers.serving import fetch, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

CLUSTER = 'cluster: {etcd: {endpoints: ["http://127.0.0.1:1"]}}\n'
WITHOUT_LIBRARY = prelude("sys.modules.update(grpc=None, aetcd=None)")


def test_the_missing_library_is_reported_while_a_cluster_is_configured(path, port):
    http = f"127.0.0.1:{free_port()}"
    plain = path.read_text().replace("http: null", f'http: "{http}"')
    path.write_text(plain + CLUSTER)

    def reports():
        status = rrdns("-c", str(path), "status", "--check")
        return (
            status.returncode == 1 and "the etcd client is not installed" in status.stdout,
            "\nrrdns_cluster_connected 0.0\n" in fetch(f"http://{http}/metrics"),
        )

    with serving(path, prefix=WITHOUT_LIBRARY):
        assert Dig("127.0.0.1", port).addresses("mx1.example.com") == {"192.0.2.11", "192.0.2.21"}
        assert reports() == (True, True)

        path.write_text(plain)
        assert rrdns("-c", str(path), "reload").returncode == 0
        wait_until(lambda: reports() == (False, False), 60, "the reports end")

        path.write_text(plain + CLUSTER)
        reloaded = rrdns("-c", str(path), "reload")
        assert (reloaded.returncode, "pip install '.[etcd]'" in reloaded.stderr) == (0, True)
        wait_until(lambda: reports() == (True, True), 60, "the reports return")
