"""One tenant's view of the history."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timezone
from typing import TYPE_CHECKING, TypedDict

from ._answers import field, objects_in, unexpected
from ._attempts import Call
from ._core import Core, next_cursor
from ._options import reject_unknown
from ._queries import filters
from ._questions import Json
from ._records import time_in
from ._steps import Steps
from ._watch import AsyncFeed, EventChange, Poll, Polled, SyncFeed, change_in, long_poll, position_now

if TYPE_CHECKING:
    from typing_extensions import Unpack

TENANT_EVENTS = "/history-service/v1/tenant-events"


class TenantFilters(TypedDict, total=False):
    principal: str | None
    resource: str | None
    role: str | None
    permission: str | None
    on_behalf_of: str | None
    escalations: bool


@dataclass(frozen=True)
class TenantEvent:
    """What one write changed in one tenant. It is safe to show to that tenant's admins."""

    id: str
    """Unique, and the same in every list and watch."""
    tenant: str
    """Empty for the restore of a backup, which applies to all tenants."""
    time: datetime | None
    on_behalf_of: str
    changes: tuple[EventChange, ...]
    """A path outside the tenant is empty."""
    omitted_changes: int
    details: Json
    """The whole event as the REST API returns it, for storing or forwarding."""


@dataclass(frozen=True)
class TenantHistoryPage:
    """A page of a tenant's events, newest first."""

    events: tuple[TenantEvent, ...]
    next_cursor: str
    """Empty on the last page. An earlier one can have fewer events than the limit, or none."""
    begins: datetime | None
    """Events before this time are no longer retained. None if all are."""
    position: str
    """Watch after the position of the first page to receive all later events."""


@dataclass(frozen=True)
class TenantBatch:
    """The next events of a watch, oldest first. There are none if only the position has advanced."""

    events: tuple[TenantEvent, ...]
    position: str


class TenantWatch(SyncFeed[TenantBatch]):
    """An iterator of batches, which `Remit.watch_tenant_history` returns."""


class AsyncTenantWatch(AsyncFeed[TenantBatch]):
    """An asynchronous iterator of batches, which `AsyncRemit.watch_tenant_history` returns."""


def tenant_history(
    core: Core,
    tenant: str,
    *,
    since: datetime | None = None,
    until: datetime | None = None,
    limit: int = 50,
    max_changes: int = 0,
    cursor: str | None = None,
    timeout: float | None = None,
    **selected: Unpack[TenantFilters],
) -> Steps[TenantHistoryPage]:
    """Return a page of the history of a tenant, such as `/ws/1`: the changes on and below its path.

    It has nothing about API keys, addresses, reasons or other tenants. It includes all acknowledged writes, and
    requires the admin permission `audit.get`.

    Args:
        limit: How many events, up to 100.
        max_changes: How many changes of each event. The rest is counted. Default: all.
        cursor: The `next_cursor` of the previous page.
    """
    fields = _filter_fields(selected) | {"tenant": tenant, "limit": limit, "max_changes": max_changes}
    fields |= filters(cursor=cursor or None, since=_time_text(since), until=_time_text(until))
    message = yield from core.send(Call(TENANT_EVENTS, fields, "GET"), core.deadline(timeout))
    return TenantHistoryPage(
        _events_in(message), next_cursor(message), time_in(message, "begins"), _position_in(message)
    )


def poll_tenants(
    core: Core, tenant: str | None, pattern: str | None, selected: TenantFilters, from_oldest: bool
) -> Poll[TenantBatch]:
    query = _filter_fields(selected) | {"tenant": tenant or "", "tenant_pattern": pattern or ""}

    def poll(position: str) -> Steps[Polled[TenantBatch]]:
        if not position and not from_oldest:
            return [], (yield from position_now(core))
        fields = {**query, "after": position, "from_oldest": from_oldest}
        message = yield from long_poll(core, f"{TENANT_EVENTS}/next", fields)
        if message is None or (reached := _position_in(message)) == position:
            return [], position
        return [(TenantBatch(_events_in(message), reached), reached)], reached

    return poll


def _filter_fields(selected: TenantFilters) -> Json:
    reject_unknown(selected, TenantFilters, "the filters of a tenant's history")
    return filters(
        principal_id=selected.get("principal"),
        resource_uri=selected.get("resource"),
        role=selected.get("role"),
        permission=selected.get("permission"),
        on_behalf_of=selected.get("on_behalf_of"),
    ) | {"escalations": bool(selected.get("escalations"))}


def _time_text(time: datetime | None) -> str | None:
    if time and time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone: add one, such as tzinfo=timezone.utc")
    return time.astimezone(timezone.utc).isoformat() if time else None


def _position_in(message: Json) -> str:
    if not (position := field(message, "position", str)):
        raise unexpected("it has no position")
    return position


def _events_in(message: Json) -> tuple[TenantEvent, ...]:
    return tuple(
        TenantEvent(
            id=field(event, "id", str),
            tenant=field(event, "tenant", str),
            time=time_in(event, "time"),
            on_behalf_of=field(event, "on_behalf_of", str),
            changes=tuple(map(change_in, objects_in(event, "changes"))),
            omitted_changes=field(event, "omitted_changes", int),
            details=event,
        )
        for event in field(message, "events", list)
    )
