import pytest

from rrdns.config.files.loader import load
from rrdns.features.delegation.model import MONITOR, MonitorSettings
from rrdns.model.endpoints import Endpoint


@pytest.mark.parametrize(
    ("value", "settings"),
    [
        ("false", None),
        ("true", MonitorSettings(None, 300)),
        ("{resolver: 192.0.2.53, interval: 1m}", MonitorSettings(Endpoint("192.0.2.53", 53), 60)),
    ],
)
def test_the_key_is_a_flag_or_a_mapping(tmp_path, value, settings):
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"""\
nodes: {{filter1: 192.0.2.11}}
delegated: {{nameservers: [ns1.example.com], hosts: [mx1.example.com]}}
monitor_delegation: {value}
""")
    assert MONITOR.of(load(path).config) == settings
