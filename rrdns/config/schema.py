"""The schema of a configuration: every key, its type and its range.

Defaults that the server also uses come from `model/`. Optional features define their keys in their
own `schema.py`.

`scalars` reads single values, and `resolve` checks that they are consistent. DNS names stay text
here, because the schema does not know the zone that they are relative to.
"""

from functools import cache
from typing import Annotated, Any, ClassVar

from rrdns.config import hostnames, scalars
from rrdns.config.fields import (
    Addresses,
    Count,
    FilePath,
    Flag,
    Listen,
    Network,
    Port,
    Positive,
    ShortText,
    Text,
    Threshold,
    Timeout,
    Timer,
    Ttl,
    Word,
    Words,
    listed,
    some,
)
from rrdns.config.scalars import DAY_SECONDS
from rrdns.config.schema_reader import BeforeValidator, Model, PlainValidator, WrapValidator
from rrdns.config.short_forms import host_forms, node_forms
from rrdns.config.slow_checks import (
    AgentModel,
    CommandModel,
    TransactionModel,
    command_forms,
    switchable,
)
from rrdns.features.alerts.schema import AlertsModel
from rrdns.features.audit.schema import AuditModel
from rrdns.features.cluster.schema import ClusterModel
from rrdns.features.dane.schema import tlsa_item
from rrdns.features.delegation.schema import MonitorModel
from rrdns.features.dnssec.model import DnssecSettings
from rrdns.features.hosted_zones.schema import MX_OF_APEX, PARTS, RECORDS
from rrdns.features.peers.schema import PeersModel
from rrdns.features.secondaries.schema import AcmeModel, PrimaryModel, TransfersModel
from rrdns.model import settings
from rrdns.model.default_paths import DEFAULT_CONTROL, DEFAULT_STATE_DIRECTORY
from rrdns.model.endpoints import Endpoint
from rrdns.model.hosts import Host, MinHealthy, Policy
from rrdns.model.targets import Check, Dane, ProbeSettings, ProxyProtocol

DEFAULT_LISTEN = (Endpoint("0.0.0.0", 53, default=True), Endpoint("::", 53, default=True))  # noqa: S104
_RECORD_TTL = 3600
_LIMITS, _PROBE = settings.Limits(), ProbeSettings()
_DNSSEC, _SOURCES = DnssecSettings(), settings.SourceSettings()


class LogModel(Model):
    """The section `server.log`: logging settings."""

    level: Annotated[str, PlainValidator(scalars.choice("debug", "info", "warning", "error"))] = (
        "info"
    )
    format: Annotated[str, PlainValidator(scalars.choice("text", "json"))] = "text"


class ServerModel(Model):
    """The section `server`: listen addresses, file paths and process settings."""

    listen: Annotated[list[Listen], BeforeValidator(listed)] = list(DEFAULT_LISTEN)
    http: Listen | None = Endpoint("127.0.0.1", 9353)
    http_hosts: list[Word] = []
    control: FilePath = DEFAULT_CONTROL
    control_group: Word | None = None
    state_directory: FilePath | None = DEFAULT_STATE_DIRECTORY
    udp_workers: Annotated[
        int | None, PlainValidator(scalars.one_of("auto", scalars.whole_number(1, 1024)))
    ] = None
    executor: Annotated[str, PlainValidator(scalars.choice("auto", "native", "python"))] = "auto"
    identity: ShortText | None = None
    version: ShortText | None = None
    cookie_secrets: FilePath | None = None
    user: Word | None = None
    watch: Flag = False
    log: LogModel = LogModel()


class LimitsModel(Model):
    """The section `limits`: rate limits, the UDP payload size and TCP connection limits."""

    responses_per_second: Count = _LIMITS.responses_per_second
    all_per_second: Count = _LIMITS.all_per_second
    slip: Annotated[int, PlainValidator(scalars.whole_number(0, 10))] = _LIMITS.slip
    exempt: list[Network] = [str(network) for network in _LIMITS.exempt]
    udp_payload: Annotated[int, PlainValidator(scalars.whole_number(512, 4096))] = (
        _LIMITS.udp_payload
    )
    tcp_connections: Positive = _LIMITS.tcp_connections
    tcp_connections_per_client: Positive = _LIMITS.tcp_connections_per_client
    tcp_idle_timeout: Timeout = _LIMITS.tcp_idle_timeout_seconds


class SourceModel(Model):
    """`health.source`: the addresses that probes come from."""

    ipv4: Annotated[str, PlainValidator(scalars.source_address(4))] | None = None
    ipv6: Annotated[str, PlainValidator(scalars.source_address(6))] | None = None


class ProbeModel(Model):
    """The health check keys: `health` sets their defaults, and a node or host may override them."""

    check: Annotated[str, PlainValidator(scalars.choice(*Check))] = _PROBE.check
    port: Port = _PROBE.port
    interval: Timeout = _PROBE.interval_seconds
    fast_interval: Timeout = _PROBE.fast_interval_seconds
    fall: Threshold = _PROBE.fall
    rise: Threshold = _PROBE.rise
    damping: Flag = _PROBE.damping
    connect_timeout: Timeout = _PROBE.connect_timeout_seconds
    banner_timeout: Timeout = _PROBE.banner_timeout_seconds
    command_timeout: Timeout = _PROBE.command_timeout_seconds
    helo: Annotated[str, PlainValidator(hostnames.helo)] | None = None
    recipient: Annotated[str, PlainValidator(hostnames.recipient)] | None = None
    verify: Flag = False
    dane: Annotated[str, PlainValidator(scalars.choice(*Dane))] = _PROBE.dane
    source: SourceModel = SourceModel()
    proxy_protocol: Annotated[str, PlainValidator(scalars.choice(*ProxyProtocol))] = (
        _PROBE.proxy_protocol
    )
    transaction: Annotated[TransactionModel | None, WrapValidator(switchable)] = None
    agent: Annotated[AgentModel | None, WrapValidator(switchable)] = None
    command: Annotated[CommandModel | None, WrapValidator(command_forms)] = None


class NodeProbeModel(ProbeModel):
    """A node's `health`. `check_address` gives other addresses to probe, for example behind NAT."""

    check_address: dict[str, Addresses] = {}


class HealthModel(ProbeModel):
    """The section `health`: the default health check settings for all nodes."""

    concurrency: Annotated[int, PlainValidator(scalars.whole_number(1, 100_000))] = 500


class DnssecModel(Model):
    """`dnssec`: keys, algorithm and signature lifetimes."""

    keys: FilePath | None = None
    algorithm: Annotated[str, PlainValidator(scalars.choice("ecdsap256sha256", "ed25519"))] = (
        _DNSSEC.algorithm
    )
    validity: Timer = _DNSSEC.validity_seconds
    refresh: Timer = _DNSSEC.refresh_seconds
    generate: Flag = True
    cds: Flag = True
    parent_resolver: Annotated[Endpoint, PlainValidator(scalars.resolver)] | None = None


class NodeModel(Model):
    """One entry of `nodes`. Any key other than the fields below is the name of a role."""

    others: ClassVar[Any] = Addresses

    weight: Annotated[int, PlainValidator(scalars.whole_number(0, 100))] = 1
    tier: Annotated[int, PlainValidator(scalars.whole_number(1, 100))] = 1
    pool: Word = "default"
    health: NodeProbeModel | None = None

    @property
    def roles(self) -> dict[str, list[str]]:
        """The node's addresses by role, in the file's order."""
        return dict(self.model_extra)


class SoaModel(Model):
    """The `soa` of a zone or profile.

    If `serial` is None, the serial is automatic. If `ttl` is None, the zone's TTL is used.
    """

    mname: Text | None = None
    rname: Text | None = None
    serial: Annotated[
        int | None, PlainValidator(scalars.one_of("auto", scalars.whole_number(0, 2**32 - 1)))
    ] = None
    refresh: Timer = 7200
    retry: Timer = 900
    expire: Timer = 14 * DAY_SECONDS
    minimum: Ttl = 60
    ttl: Ttl | None = None


class HostModel(Model):
    """The schema of one entry under a zone's `hosts`."""

    role: Words | None = None
    pool: Word | None = None
    addresses: Addresses | None = None
    health: ProbeModel | None = None
    ttl: Ttl = Host.ttl_seconds
    ipv6_ttl: Ttl | None = None
    policy: Annotated[str, PlainValidator(scalars.choice(*Policy))] = Host.policy
    max_answers: Annotated[int, PlainValidator(scalars.whole_number(1, 255))] = Host.max_answers
    min_healthy: Annotated[MinHealthy, PlainValidator(scalars.min_healthy)] = Host.min_healthy
    tiers: Annotated[
        int | None, PlainValidator(scalars.one_of("all", scalars.whole_number(1, 100)))
    ] = None
    fallback: Text | None = None
    tlsa: Annotated[list[Annotated[Any, PlainValidator(tlsa_item)]], BeforeValidator(listed)] = []


class RecordModel(Model):
    """One static RRset in octoDNS's format. The module `records` parses its values."""

    type: Text
    ttl: Ttl | None = None
    value: Any = None
    values: Any = None


Records = dict[str, Annotated[list[RecordModel], BeforeValidator(listed)]]


class ZoneModel(Model):
    """The schema of one entry under `zones`."""

    nameservers: Annotated[dict[str, Addresses], WrapValidator(some({}))] = {}
    soa: SoaModel = SoaModel()
    ttl: Ttl = _RECORD_TTL
    dnssec: Flag = False
    hosts: dict[str, HostModel] = {}
    records: Records = {}
    file: FilePath | None = None


class DelegatedHostModel(HostModel):
    """One of `delegated.hosts`: the keys of a host, and the static records of its zone."""

    records: Records = {}


class DelegatedModel(Model):
    """`delegated`: hosts that are each a zone of their own, and the settings that they share."""

    nameservers: Annotated[
        list[Annotated[bytes, PlainValidator(hostnames.host_name)]],
        BeforeValidator(listed),
        WrapValidator(some([])),
    ]
    hosts: Annotated[dict[str, DelegatedHostModel], WrapValidator(host_forms)]
    soa: SoaModel = SoaModel()
    ttl: Ttl = _RECORD_TTL
    dnssec: Flag = False


class MtaStsModel(Model):
    """A profile's `mta_sts` section; max_age is at most a year (RFC 8461, section 3.2)."""

    mode: Annotated[str, PlainValidator(scalars.choice("testing", "enforce", "none"))] = "testing"
    max_age: Annotated[int, PlainValidator(scalars.whole_seconds(0, 31_557_600))] = 7 * DAY_SECONDS
    host: Annotated[bytes, PlainValidator(hostnames.host_name)] | None = None


class ProfileModel(Model):
    """The schema of one entry under `profiles`; `mx` is a list or the word ``none``."""

    nameservers: Annotated[list[Text], BeforeValidator(listed), WrapValidator(some([]))]
    mx: Any
    ttl: Ttl = _RECORD_TTL
    dnssec: Flag = False
    soa: SoaModel = SoaModel()
    records: Records = {}
    overlay: Annotated[
        list[Annotated[str, PlainValidator(scalars.choice(*PARTS))]], BeforeValidator(listed)
    ] = [MX_OF_APEX, RECORDS]
    mta_sts: MtaStsModel | None = None


class DomainsModel(Model):
    """One item of `domains`: a profile, and the source of its domain names.

    `lists.domain_set` reads `names` and `file`. The subclass in `features.domain_sources.schema`
    adds a key for each other kind of source, such as `sql`.
    """

    profile: Word = "default"
    names: list[Any] = []
    file: FilePath | None = None
    zone_files: FilePath | None = None
    primaries: Annotated[list[PrimaryModel], BeforeValidator(listed)] = []
    catalog: Text | None = None

    @classmethod
    def kinds(cls) -> list[str]:
        """Return the keys that a subclass adds for other kinds of sources."""
        return [key for key in cls.model_fields if key not in DomainsModel.model_fields]


class SourcesModel(Model):
    """`sources`: settings that apply to all domain lists."""

    max_shrink: Annotated[int, PlainValidator(scalars.percentage)] = _SOURCES.max_shrink
    keep: Flag = True


class RootModel(Model):
    """The schema of the whole configuration file."""

    server: ServerModel = ServerModel()
    limits: LimitsModel = LimitsModel()
    health: HealthModel = HealthModel()
    dnssec: DnssecModel = DnssecModel()
    nodes: dict[str, Annotated[NodeModel, WrapValidator(node_forms)]] = {}
    delegated: DelegatedModel | None = None
    zones: dict[str, ZoneModel] = {}
    profiles: dict[str, ProfileModel] = {}
    domains: list[DomainsModel] = []
    sources: SourcesModel = SourcesModel()
    monitor_delegation: Annotated[MonitorModel | None, WrapValidator(switchable)] = None
    audit: AuditModel = AuditModel()
    transfers: TransfersModel = TransfersModel()
    acme: AcmeModel | None = None
    cluster: ClusterModel | None = None
    alerts: AlertsModel = AlertsModel()
    peers: PeersModel = PeersModel()
    other_servers: Annotated[
        list[Annotated[Endpoint, PlainValidator(scalars.resolver)]], BeforeValidator(listed)
    ] = []


@cache
def root_model(item: type[DomainsModel]) -> type[RootModel]:
    """Return the schema of the whole file, with `item` as the schema of each item of `domains`."""
    if item is DomainsModel:
        return RootModel

    class WithKinds(RootModel):
        domains: list[item] = []  # type: ignore[valid-type]

    return WithKinds
