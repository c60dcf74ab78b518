"""Shows a test's rows to a `Guard`, which has no database of its own."""

import warnings

from ._async_client import AsyncRemit
from ._client import Remit
from ._connections import async_read_own_rows, read_own_rows
from ._mapping_source import Follower, require_postgresql

_NO_DATABASE = (
    "a Guard does not see the test's rows, and in production it does not wait for the relay: "
    "use an Authorization, or give the MappingFixture the test's connection as db"
)


def follower_for(client: Remit | AsyncRemit) -> Follower | None:
    """Return the follower of the client's mapping fixture, if it has one with a database."""
    fixture = getattr(client, "_fixture", None)
    if fixture is None or not isinstance(client, Remit | AsyncRemit):  # a mock has every attribute
        return None
    follower: Follower = fixture()
    if follower.guard_db() is None:
        warnings.warn(_NO_DATABASE, RuntimeWarning, stacklevel=2)
        return None
    require_postgresql(follower.guard_db())
    return follower


def follow_rows(follower: Follower) -> None:
    token = None
    while not token:
        token = follower.send(read_own_rows(follower.guard_db(), follower.sql))


async def async_follow_rows(follower: Follower) -> None:
    token = None
    while not token:
        token = follower.send(await async_read_own_rows(follower.guard_db(), follower.sql))
