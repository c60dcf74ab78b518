"""Test helpers: a real node, and a fake, which is the real client with an in-memory transport.

The fake makes the same decisions as a server and rejects the same requests, with the same reasons. It has no API keys,
quotas or rate limits. Expiry is based on `time.time()`.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeVar

import httpx

from .._async_client import AsyncRemit
from .._changes import (
    Change,
    CreatePermission,
    CreateRole,
    CreateScopedRole,
    Grant,
    Requirement,
    Revoke,
    StopOnResource,
    UpdatePermissionRules,
)
from .._client import Remit
from ._fixture import LocalNode, start_node
from ._mapping import MappingFixture
from ._node import Node
from ._writes import require_plain

__all__ = ["LocalNode", "MappingFixture", "async_fake", "fake", "patch", "start_node"]

_Client = TypeVar("_Client", Remit, AsyncRemit)

_URL = "http://double.invalid"
# A fake computes in the caller's process. On a busy machine, a large batch takes longer than a node would be given.
_TIMEOUT = 60.0


def fake(*changes: Change) -> Remit:
    """Return a fake client seeded with these changes. Permissions that they refer to are created automatically."""
    return Remit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=_transport(changes))


def async_fake(*changes: Change) -> AsyncRemit:
    """Like `fake`, but return an asyncio client."""
    return AsyncRemit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=_transport(changes))


@contextmanager
def patch(client: _Client, *changes: Change) -> Iterator[_Client]:
    """Turn a client into a fake seeded with these changes, for the duration of the `with` block.

    Every guard and module that holds a reference to the client then uses the fake.
    """
    double = fake(*changes) if isinstance(client, Remit) else async_fake(*changes)
    real = dict(vars(client))
    vars(client).update(vars(double), _shadow=client._shadow)
    try:
        yield client
    finally:
        vars(client).update(real)


def _transport(changes: tuple[Change, ...]) -> httpx.MockTransport:
    transport = httpx.MockTransport(Node().handle)
    named = {name for change in changes for name in _permissions_in(change)}
    client = Remit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=transport)
    client.apply(map(CreatePermission, sorted(named)))
    client.apply(changes)
    return transport


def _permissions_in(change: Change) -> list[str]:
    match change:
        case Grant() | Revoke() | CreateRole() | CreateScopedRole() | StopOnResource():
            return list(change.permissions or ())
        case UpdatePermissionRules(name, add_requirements=added):
            return [name, *require_plain(r.permission if isinstance(r, Requirement) else r for r in added)]
    return []
