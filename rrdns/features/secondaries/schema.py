"""The keys of `transfers`, `acme` and `primaries`; `config.py` checks that they are consistent."""

from ipaddress import ip_network
from typing import Annotated

from rrdns.config import scalars
from rrdns.config.document import Tree
from rrdns.config.fields import Address, FilePath, Flag, Network, Port, ShortText, Text, Timeout
from rrdns.config.schema_reader import Model, PlainValidator
from rrdns.config.sizes import byte_size
from rrdns.features.primaries.model import PrimarySettings
from rrdns.features.secondaries.model import TSIG_HASHES

_DNS_PORT = 53
_INTAKE = PrimarySettings()


def _secondary_address(value: Tree) -> str:
    """Read the address of a secondary; raises ValueError."""
    try:
        found = scalars.network(value)
    except ValueError:
        return scalars.address(value)
    if ip_network(found).num_addresses > 1:
        raise ValueError(f"this is a network, not an address: write `network: {found}`")
    return scalars.address(value)


class TsigKeyModel(Model):
    """One of `transfers.keys`."""

    algorithm: Annotated[str, PlainValidator(scalars.choice(*TSIG_HASHES))] = "hmac-sha256"
    secret_file: FilePath


class SecondaryModel(Model):
    """One of `transfers.secondaries`: a single address, which can be notified, or a network."""

    address: Annotated[str, PlainValidator(_secondary_address)] | None = None
    network: Network | None = None
    port: Port = _DNS_PORT
    key: Text | None = None
    notify: Flag = True


class CatalogModel(Model):
    """The keys of `transfers.catalog`, which configures the catalog zone."""

    name: Text
    group: ShortText | None = None


class AcmeModel(Model):
    """`acme`: the TSIG key that may update ACME challenge records."""

    key: Text


class PrimaryModel(Model):
    """One of `primaries` of `domains`: a server that has the zones of these domains."""

    address: Address
    port: Port = _DNS_PORT
    key: Text | None = None


class TransfersModel(Model):
    """`transfers`: who may transfer our zones, and the limits for incoming transfers."""

    keys: dict[str, TsigKeyModel] = {}
    secondaries: list[SecondaryModel] = []
    catalog: CatalogModel | None = None
    max_records: Annotated[int, PlainValidator(scalars.whole_number(1, 100_000_000))] = (
        _INTAKE.max_records
    )
    max_octets: Annotated[int, PlainValidator(byte_size(1024, 1 << 36))] = _INTAKE.max_octets
    timeout: Timeout = _INTAKE.timeout_seconds
