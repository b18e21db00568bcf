from pathlib import Path

from rrdns.config.files.loader import load
from rrdns.features.cluster.model import CLUSTER, ClusterSettings, EtcdSettings

CONFIGURATION = """\
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary}}
cluster:
  etcd: {endpoints: ["https://192.0.2.1:2379/"], ca: ca.pem, username: rrdns, password_file: word}
  prefix: /mail/rrdns/
  name: ns1
  quorum: 2
  lease: 20s
"""


def test_without_a_cluster_there_are_no_settings(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION.partition("cluster:")[0])
    assert CLUSTER.of(load(path).config) is None


def test_cluster_paths_are_relative_to_the_configuration(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    assert CLUSTER.of(load(path).config) == ClusterSettings(
        EtcdSettings(
            ("https://192.0.2.1:2379",),
            ca=str(tmp_path / "ca.pem"),
            username="rrdns",
            password_file=str(tmp_path / "word"),
        ),
        prefix="/mail/rrdns",
        name="ns1",
        quorum=2,
        lease_seconds=20,
    )
