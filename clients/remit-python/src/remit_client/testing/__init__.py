"""A double of remit for tests: the real client, with a transport that answers from memory.

It follows the rules of a node, and refuses what a node refuses, with the same reason. It knows no API keys, quotas and
rate limits. Ends come by `time.time()`.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeVar

import httpx

from .._async_client import AsyncRemit
from .._changes import Change, CreatePermission, CreateRole, Grant, Revoke
from .._client import Remit
from ._node import Node

__all__ = ["async_fake", "fake", "patch"]

_Client = TypeVar("_Client", Remit, AsyncRemit)

_URL = "http://double.invalid"
# A fake computes in the caller's process. On a busy machine, a large batch takes longer than a node would be given.
_TIMEOUT = 60.0


def fake(*changes: Change) -> Remit:
    """Return a double that starts with these changes. The permissions that they name are created."""
    return Remit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=_transport(changes))


def async_fake(*changes: Change) -> AsyncRemit:
    """Return what `fake` does, for asyncio."""
    return AsyncRemit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=_transport(changes))


@contextmanager
def patch(client: _Client, *changes: Change) -> Iterator[_Client]:
    """Turn a client into a double that starts with these changes, until the block ends.

    So all guards and modules that hold the client ask the double.
    """
    double = fake(*changes) if isinstance(client, Remit) else async_fake(*changes)
    real = dict(vars(client))
    vars(client).update(vars(double))
    try:
        yield client
    finally:
        vars(client).update(real)


def _transport(changes: tuple[Change, ...]) -> httpx.MockTransport:
    transport = httpx.MockTransport(Node().handle)
    named = {name for c in changes if isinstance(c, Grant | Revoke | CreateRole) for name in c.permissions}
    client = Remit(_URL, key="double", project="", insecure=True, timeout=_TIMEOUT, transport=transport)
    client.apply(map(CreatePermission, sorted(named)))
    client.apply(changes)
    return transport
