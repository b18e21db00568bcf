"""The keys of the section `cluster`."""

import re
from typing import Annotated

from rrdns.config import scalars
from rrdns.config.document import Scalar, Tree
from rrdns.config.fields import FilePath, Word, listed, some
from rrdns.config.schema_reader import (
    BeforeValidator,
    Model,
    PlainValidator,
    WrapValidator,
    accepts,
)
from rrdns.features.cluster.model import ALL, ANY, MAJORITY, ClusterSettings, EtcdSettings, Quorum

_CLUSTER = ClusterSettings(EtcdSettings(()))
_KEY_PREFIX = re.compile(r"(?:/[A-Za-z0-9._-]+)+")
_ETCD_URL = re.compile(r"https?://(?:\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):([0-9]{1,5})/?")


def key_prefix(value: Tree) -> str:
    """Read the prefix of the keys in etcd, such as ``/rrdns``."""
    prefix = scalars.text(value).rstrip("/")
    if not _KEY_PREFIX.fullmatch(prefix):
        raise ValueError(
            f"{scalars.shown(prefix)} is not a prefix such as /rrdns: use letters, digits, '.-_/'"
        )
    return prefix


def etcd_url(value: Tree) -> str:
    """Read an endpoint of etcd, such as ``https://192.0.2.1:2379``."""
    url_text = scalars.text(value)
    match = _ETCD_URL.fullmatch(url_text)
    if match is None or not 1 <= int(match[1]) <= 65535:
        raise ValueError(
            f'{scalars.shown(url_text)} is not an endpoint such as "https://192.0.2.1:2379"'
        )
    return url_text.rstrip("/")


@accepts(scalars.number_or_text(1, 99, re.compile(f"{ANY}|{MAJORITY}|{ALL}|[1-9][0-9]?")))
def _quorum(value: Tree) -> Quorum:
    """Read the votes needed to mark an address down: any, majority, all, or a number."""
    if isinstance(value, Scalar) and value.text in (ANY, MAJORITY, ALL):
        return value.text
    if isinstance(value, Scalar) and re.fullmatch("[1-9][0-9]?", value.text):
        return int(value.text)
    raise scalars.must_be("`any`, `majority`, `all` or a number of votes from 1 to 99", value)


class EtcdModel(Model):
    """`cluster.etcd`: where etcd is, and how this server identifies itself."""

    endpoints: Annotated[
        list[Annotated[str, PlainValidator(etcd_url)]],
        BeforeValidator(listed),
        WrapValidator(some([], "endpoint")),
    ]
    ca: FilePath | None = None
    certificate: FilePath | None = None
    key: FilePath | None = None
    username: Word | None = None
    password_file: FilePath | None = None


class ClusterModel(Model):
    """`cluster`: several servers that share their health states."""

    etcd: EtcdModel
    prefix: Annotated[str, PlainValidator(key_prefix)] = _CLUSTER.prefix
    name: Word | None = None
    quorum: Annotated[int | str, PlainValidator(_quorum)] = _CLUSTER.quorum
    lease: Annotated[int, PlainValidator(scalars.whole_seconds(5, 600))] = _CLUSTER.lease_seconds
