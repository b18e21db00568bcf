"""Static checks of deploy/kubernetes.yaml, for faults that `kubectl apply` would accept."""

from pathlib import Path, PurePosixPath

import pytest
import yaml
from click.testing import CliRunner

from rrdns.cli import cli
from rrdns.config.files.loader import load

MANIFEST = Path(__file__).parents[2] / "deploy/kubernetes.yaml"
OBJECTS = {
    (each["kind"], each["metadata"]["name"]): each
    for each in yaml.safe_load_all(MANIFEST.read_text())
}
FILES = OBJECTS["ConfigMap", "rrdns"]["data"]
CONFIGURATION = yaml.safe_load(FILES["rrdns.yaml"])
STATEFUL_SET = OBJECTS["StatefulSet", "rrdns"]["spec"]
LABELS = STATEFUL_SET["template"]["metadata"]["labels"]
POD = STATEFUL_SET["template"]["spec"]
(CONTAINER,) = POD["containers"]
MOUNTS = {each["name"]: each for each in CONTAINER["volumeMounts"]}
DNS_PORTS = {(53, "UDP"), (53, "TCP")}
HTTP_PORTS = {(9353, "TCP")}


def ports(owner: dict) -> set[tuple[int, str]]:
    return {(each["port"], each.get("protocol", "TCP")) for each in owner["ports"]}


@pytest.fixture
def config_path(tmp_path: Path) -> Path:
    """The ConfigMap's configuration, with its other files and the Secret beside it."""
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    secret = tmp_path / "peers.key"
    secret.write_text("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n")
    secret.chmod(0o440)
    path = tmp_path / "rrdns.yaml"
    path.write_text(FILES["rrdns.yaml"].replace(MOUNTS["secret"]["mountPath"], str(tmp_path)))
    return path


def test_the_configuration_passes_a_strict_check(config_path: Path) -> None:
    result = CliRunner().invoke(cli, ["check-config", "--strict", "-c", str(config_path)])
    assert (result.exit_code, result.stderr) == (0, "")


def test_the_configuration_overrides_the_defaults_that_do_not_suit_a_pod() -> None:
    assert CONFIGURATION["server"]["http"] == "0.0.0.0:9353"
    assert isinstance(CONFIGURATION["server"]["udp_workers"], int)
    assert CONFIGURATION["health"]["helo"] == "ns1.example.com"


def test_edits_reach_the_running_servers() -> None:
    assert CONFIGURATION["server"]["watch"] is True
    assert [name for name, mount in MOUNTS.items() if "subPath" in mount] == []


def test_the_name_servers_share_drains() -> None:
    peers = CONFIGURATION["peers"]
    assert peers["servers"] == list(CONFIGURATION["zones"]["example.com"]["nameservers"].values())
    assert peers["secret_file"] == f"{MOUNTS['secret']['mountPath']}/peers.key"


def test_the_state_is_persistent_and_the_control_socket_writable(config_path: Path) -> None:
    server = load(config_path).config.server
    (claim,) = STATEFUL_SET["volumeClaimTemplates"]
    assert MOUNTS[claim["metadata"]["name"]]["mountPath"] == server.state_directory
    assert MOUNTS["run"]["mountPath"] == str(PurePosixPath(server.control).parent)


def test_only_the_server_can_read_keys_and_secrets() -> None:
    security = POD["securityContext"]
    assert security["fsGroup"] == security["runAsGroup"]
    assert security["fsGroupChangePolicy"] == "OnRootMismatch"
    (secret,) = (each["secret"] for each in POD["volumes"] if "secret" in each)
    assert secret["defaultMode"] == 0o440


def test_the_pods_meet_the_restricted_standard_and_can_bind_port_53() -> None:
    pod, container = POD["securityContext"], CONTAINER["securityContext"]
    assert pod["runAsNonRoot"] is True
    assert pod["seccompProfile"] == {"type": "RuntimeDefault"}
    assert pod["sysctls"] == [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "53"}]
    assert container["allowPrivilegeEscalation"] is False
    assert container["capabilities"] == {"drop": ["ALL"]}
    assert container["readOnlyRootFilesystem"] is True
    assert POD["automountServiceAccountToken"] is False


def test_the_name_servers_start_independently_on_separate_machines() -> None:
    assert (STATEFUL_SET["replicas"], STATEFUL_SET["podManagementPolicy"]) == (2, "Parallel")
    assert POD["topologySpreadConstraints"] == [
        {
            "maxSkew": 1,
            "topologyKey": "kubernetes.io/hostname",
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": LABELS},
        }
    ]


def test_updates_and_evictions_stop_one_name_server_at_a_time() -> None:
    assert CONTAINER["readinessProbe"]["httpGet"]["path"] == "/readyz"
    # A cloud's load balancer can take minutes to use the first new pod.
    assert STATEFUL_SET["minReadySeconds"] >= 300
    budget = OBJECTS["PodDisruptionBudget", "rrdns"]["spec"]
    assert budget == {"maxUnavailable": 1, "selector": {"matchLabels": LABELS}}


@pytest.mark.parametrize("probe", ["livenessProbe", "startupProbe"])
def test_a_missing_key_or_list_causes_no_restart(probe: str) -> None:
    assert CONTAINER[probe]["httpGet"]["path"] == "/metrics"


@pytest.mark.parametrize(("name", "pod"), [("rrdns-ns1", "rrdns-0"), ("rrdns-ns2", "rrdns-1")])
def test_a_public_address_serves_only_dns_from_its_own_pod(name: str, pod: str) -> None:
    service = OBJECTS["Service", name]["spec"]
    assert service["selector"] == {"statefulset.kubernetes.io/pod-name": pod}
    assert ports(service) == DNS_PORTS


@pytest.mark.parametrize("name", ["rrdns-ns1", "rrdns-ns2"])
def test_rate_limiting_sees_the_resolvers_addresses(name: str) -> None:
    assert OBJECTS["Service", name]["spec"]["externalTrafficPolicy"] == "Local"


@pytest.mark.parametrize("name", ["rrdns", "rrdns-ns1", "rrdns-ns2"])
def test_a_pod_that_is_not_ready_still_gets_queries_and_scrapes(name: str) -> None:
    assert OBJECTS["Service", name]["spec"]["publishNotReadyAddresses"] is True


def test_each_pod_has_a_name_for_prometheus() -> None:
    service = OBJECTS["Service", STATEFUL_SET["serviceName"]]["spec"]
    assert (service["clusterIP"], service["selector"]) == ("None", LABELS)
    assert ports(service) == HTTP_PORTS


def test_everybody_reaches_dns_and_only_monitoring_reaches_http() -> None:
    policy = OBJECTS["NetworkPolicy", "rrdns"]["spec"]
    assert policy["podSelector"] == {"matchLabels": LABELS}
    monitoring = {"matchLabels": {"kubernetes.io/metadata.name": "monitoring"}}
    assert [(ports(rule), rule.get("from")) for rule in policy["ingress"]] == [
        (DNS_PORTS, None),
        (HTTP_PORTS, [{"namespaceSelector": monitoring}]),
    ]
