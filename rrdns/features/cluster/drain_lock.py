"""A lock in etcd, so that concurrent drains cannot together remove the last healthy node."""

import asyncio
import secrets
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import Final

from rrdns.features.cluster.etcd import Etcd, EtcdError, connect
from rrdns.features.cluster.keys import Keys
from rrdns.features.cluster.membership import Membership
from rrdns.model.errors import RefusedError

# The lock of a member that died during a drain is released after this time.
_LEASE_SECONDS: Final = 30
_PATIENCE_SECONDS: Final = 40.0
_RETRY_SECONDS: Final = 0.1


@asynccontextmanager
async def drain_lock(membership: Membership) -> AsyncIterator[str | None]:
    """Acquire the lock, and wait until this server has applied all earlier overrides.

    Yields None while holding the lock. If etcd is unavailable, yields the error without the lock.
    Raises RefusedError if another member does not release the lock in time.
    """
    settings, error = membership.settings, membership.trouble
    for endpoint in settings.etcd.endpoints if membership.connected else ():
        async with AsyncExitStack() as stack:
            try:
                etcd = await stack.enter_async_context(connect(settings.etcd, endpoint))
                await _acquire(etcd, membership, stack)
            except (EtcdError, OSError, ValueError) as failure:
                error = f"{endpoint}: {failure}"
                continue
            yield None
            return
    yield f"etcd is unavailable: {error or 'not connected'}"


async def _acquire(etcd: Etcd, membership: Membership, stack: AsyncExitStack) -> None:
    keys, token = Keys(membership.settings.prefix), secrets.token_hex(16).encode()
    lease = await etcd.grant(_LEASE_SECONDS)
    stack.push_async_callback(_release, etcd, lease)
    try:
        async with asyncio.timeout(_PATIENCE_SECONDS):
            while True:
                holder = await etcd.replace(keys.drain_lock, token, 0, lease)
                await etcd.renew(lease)
                if holder is not None and holder.value == token:
                    break
                await asyncio.sleep(_RETRY_SECONDS)
            # Wait for the override that the previous lock holder set: the etcd watch may not have
            # delivered it to this server yet.
            while True:
                _revision, items = await etcd.read(keys.override(""))
                newest = max((item.revision for item in items.values()), default=0)
                if membership.has_seen(newest):
                    return
                await asyncio.sleep(_RETRY_SECONDS)
    except TimeoutError:
        raise RefusedError("another drain is in progress in the cluster: try again") from None


async def _release(etcd: Etcd, lease: int) -> None:
    with suppress(EtcdError):
        await etcd.revoke(lease)
