"""A client for one etcd endpoint: leased keys, conditional writes and watches.

Only the generated gRPC classes come from `aetcd`. This module creates the channel itself, to
control TLS, deadlines and how quickly a broken connection is detected.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from functools import partial
from itertools import batched
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import grpc
from aetcd import rpc
from aetcd.rpc import rpc_pb2_grpc

from rrdns.features.cluster.model import EtcdSettings
from rrdns.features.cluster.system_cas import system_cas
from rrdns.model.texts import in_utf_8
from rrdns.process.threads import run_in_thread

# The timeout of an etcd request: long enough for an etcd with a slow disk, and short enough to
# switch to another endpoint before the default lease expires.
DEADLINE_SECONDS = 4.0
# etcd refuses a transaction of more than 128 operations.
_MAX_OPERATIONS = 100
_OPTIONS = (
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 4_000),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    ("grpc.enable_http_proxy", 0),
    # Allow large gRPC messages: all keys below the prefix arrive in one message, including any that
    # other programs wrote.
    ("grpc.max_receive_message_length", 256 << 20),
)


# Token errors that etcd reports without the gRPC status UNAUTHENTICATED.
_OF_TOKENS = frozenset(
    {"etcdserver: revision of auth store is old", "etcdserver: user name is empty"}
)


class EtcdError(Exception):
    """An etcd request or connection failed; `full` means that etcd is rejecting writes."""

    def __init__(self, text: str, *, full: bool = False) -> None:
        super().__init__(text)
        self.full = full


class Item(NamedTuple):
    """A key's value, the revision that last modified it, and whether it has a lease.

    `created` is the revision that created the key; it is 0 in the result of a successful write.
    """

    value: bytes
    revision: int
    is_leased: bool = False
    created: int = 0


class Event(NamedTuple):
    """A change of a key; `item` is None where the key was deleted."""

    key: str
    item: Item | None


@contextlib.contextmanager
def _errors() -> Any:
    try:
        yield
    except grpc.aio.AioRpcError as error:
        text = f"{error.code().name}: {error.details()}"
        full = error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        raise EtcdError(text, full=full) from None


class Etcd:
    """An open etcd connection; requests time out after four seconds and raise EtcdError.

    The `authenticate` callback returns a new token. etcd invalidates a token after a few idle
    minutes, and all tokens when a user is changed.
    """

    def __init__(
        self, channel: grpc.aio.Channel, authenticate: Callable[[], Awaitable[str | None]]
    ) -> None:
        self._kv = rpc_pb2_grpc.KVStub(channel)
        self._leases = rpc_pb2_grpc.LeaseStub(channel)
        self._watches = rpc_pb2_grpc.WatchStub(channel)
        self._authenticate = authenticate
        self._metadata: tuple[tuple[str, str], ...] = ()

    async def authenticate(self) -> None:
        """Get a token for later requests, if a user name is configured."""
        token = await self._authenticate()
        self._metadata = () if token is None else (("token", token),)

    async def _call(self, method: Any, request: Any) -> Any:
        with _errors():
            try:
                return await method(request, timeout=DEADLINE_SECONDS, metadata=self._metadata)
            except grpc.aio.AioRpcError as error:
                if not _wants_token(error):
                    raise
            await self.authenticate()
            return await method(request, timeout=DEADLINE_SECONDS, metadata=self._metadata)

    # --- requests for etcd leases ---------------------------------------------------------------

    async def grant(self, seconds: int) -> int:
        """Return a new lease: keys that are written with it live as long as it is renewed."""
        reply = await self._call(self._leases.LeaseGrant, rpc.LeaseGrantRequest(TTL=seconds))
        return int(reply.ID)

    async def renew(self, lease: int) -> None:
        """Reset a lease to its full TTL; raises EtcdError if it has already expired."""

        async def requests() -> AsyncIterator[Any]:
            yield rpc.LeaseKeepAliveRequest(ID=lease)

        with _errors():
            call = self._leases.LeaseKeepAlive(
                requests(), timeout=DEADLINE_SECONDS, metadata=self._metadata
            )
            async for reply in call:
                if reply.TTL > 0:
                    return
        raise EtcdError("the lease has expired")

    async def revoke(self, lease: int) -> None:
        """End a lease, and delete its keys."""
        await self._call(self._leases.LeaseRevoke, rpc.LeaseRevokeRequest(ID=lease))

    # --- reading and writing keys ---------------------------------------------------------------

    async def read(self, prefix: str) -> tuple[int, dict[str, Item]]:
        """Return the present revision, and all keys that begin with a prefix."""
        reply = await self._call(
            self._kv.Range, rpc.RangeRequest(key=prefix.encode(), range_end=_end(prefix))
        )
        items = {_text(each.key): _item(each) for each in reply.kvs}
        return int(reply.header.revision), items

    async def write(self, values: Mapping[str, bytes | None], lease: int) -> None:
        """Write keys that are attached to a lease; a value of None deletes its key."""
        operations = [
            rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(key=key.encode()))
            if value is None
            else rpc.RequestOp(
                request_put=rpc.PutRequest(key=key.encode(), value=value, lease=lease)
            )
            for key, value in values.items()
        ]
        for part in batched(operations, _MAX_OPERATIONS):
            await self._call(self._kv.Txn, rpc.TxnRequest(success=part))

    async def replace(self, key: str, value: bytes, revision: int, lease: int = 0) -> Item | None:
        """Compare-and-swap: write a key only if it was last modified at `revision` (0: absent).

        Returns the key's current item, whether written by this call or by another client, or None
        if another client deleted the key.
        """
        name = key.encode()
        reply = await self._call(
            self._kv.Txn,
            rpc.TxnRequest(
                compare=[
                    rpc.Compare(
                        result=rpc.Compare.EQUAL,
                        target=rpc.Compare.MOD,
                        key=name,
                        mod_revision=revision,
                    )
                ],
                success=[
                    rpc.RequestOp(request_put=rpc.PutRequest(key=name, value=value, lease=lease))
                ],
                failure=[rpc.RequestOp(request_range=rpc.RangeRequest(key=name))],
            ),
        )
        if reply.succeeded:
            return Item(value, int(reply.header.revision))
        current = reply.responses[0].response_range.kvs
        return _item(current[0]) if current else None

    # --- watching keys for changes --------------------------------------------------------------

    async def watch(
        self, prefix: str, revision: int, silence_seconds: float
    ) -> AsyncIterator[Sequence[Event]]:
        """Yield the changes to all keys with a prefix, starting at `revision`.

        Raises EtcdError if the connection breaks, etcd loses its leader, the revision was
        compacted, or etcd stops responding to the progress requests sent every `silence_seconds`.
        """
        call = self._watches.Watch(metadata=(*self._metadata, ("hasleader", "true")))
        heard = asyncio.Event()
        progress_task = asyncio.create_task(self._request_progress(call, heard, silence_seconds))
        try:
            with _errors():
                request = rpc.WatchCreateRequest(
                    key=prefix.encode(), range_end=_end(prefix), start_revision=revision
                )
                await call.write(rpc.WatchRequest(create_request=request))
                while (reply := await call.read()) is not grpc.aio.EOF:
                    heard.set()
                    if reply.canceled:
                        raise EtcdError(f"the watch ended: {reply.cancel_reason or 'compacted'}")
                    if reply.events:
                        yield [_event(each) for each in reply.events]
            raise EtcdError("the watch ended")
        except asyncio.CancelledError:
            if progress_task.done() and not progress_task.cancelled():
                raise EtcdError("the watch stopped responding") from None
            raise
        finally:
            progress_task.cancel()
            call.cancel()

    async def _request_progress(self, call: Any, heard: asyncio.Event, seconds: float) -> None:
        """Send a progress request every `seconds`, and cancel the watch if etcd is silent."""
        while True:
            heard.clear()
            await asyncio.sleep(seconds)
            with contextlib.suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):
                await call.write(rpc.WatchRequest(progress_request=rpc.WatchProgressRequest()))
            try:
                async with asyncio.timeout(DEADLINE_SECONDS):
                    await heard.wait()
            except TimeoutError:
                call.cancel()
                return


def _event(event: Any) -> Event:
    deleted = event.type == rpc.Event.DELETE
    return Event(_text(event.kv.key), None if deleted else _item(event.kv))


def _item(entry: Any) -> Item:
    return Item(entry.value, entry.mod_revision, bool(entry.lease), entry.create_revision)


def _wants_token(error: grpc.aio.AioRpcError) -> bool:
    """Return whether a request failed because its token is too old, or missing."""
    return error.code() is grpc.StatusCode.UNAUTHENTICATED or error.details() in _OF_TOKENS


def _text(key: bytes) -> str:
    return key.decode("utf-8", "replace")


def _end(prefix: str) -> bytes:
    """Return the exclusive end of the key range that covers a prefix."""
    key = prefix.encode()
    return key[:-1] + bytes([key[-1] + 1])


@contextlib.asynccontextmanager
async def connect(settings: EtcdSettings, endpoint: str) -> AsyncIterator[Etcd]:
    """Connect to one endpoint; raises EtcdError, and OSError where a file cannot be read."""
    target = urlsplit(endpoint)
    if target.scheme == "https":
        cas = await run_in_thread(system_cas) if settings.ca is None else _content(settings.ca)
        key, certificate = _content(settings.key), _content(settings.certificate)
        channel = grpc.aio.secure_channel(
            target.netloc, grpc.ssl_channel_credentials(cas, key, certificate), _OPTIONS
        )
    else:
        channel = grpc.aio.insecure_channel(target.netloc, _OPTIONS)
    async with channel:
        etcd = Etcd(channel, partial(_token, settings, channel))
        await etcd.authenticate()
        yield etcd


async def _token(settings: EtcdSettings, channel: grpc.aio.Channel) -> str | None:
    if settings.username is None:
        return None
    password = in_utf_8(_content(settings.password_file) or b"").decode().strip()
    request = rpc.AuthenticateRequest(name=settings.username, password=password)
    stub = rpc_pb2_grpc.AuthStub(channel)
    with _errors():
        try:
            reply = await stub.Authenticate(request, timeout=DEADLINE_SECONDS)
        except grpc.aio.AioRpcError as error:
            # Authentication is not enabled yet. Users are created before `etcdctl auth enable`, and
            # until then no token is needed.
            if error.code() is grpc.StatusCode.FAILED_PRECONDITION:
                return None
            raise
    return str(reply.token)


def _content(file: str | None) -> bytes | None:
    return None if file is None else Path(file).read_bytes()
