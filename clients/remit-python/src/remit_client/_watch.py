"""Following the history by long polling."""

import threading
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime
from queue import SimpleQueue
from typing import TYPE_CHECKING, Generic, TypeAlias, TypedDict, TypeVar

from ._answers import field, objects_in, token_in
from ._attempts import LONGEST_PAUSE, Call, is_worth_retry
from ._changes import Requirement
from ._core import Core
from ._errors import RemitError
from ._options import reject_unknown
from ._queries import filters
from ._questions import Everyone, Json
from ._records import names_in, number_in, principal_in, requirements_in, time_in
from ._steps import Sleep, Steps

if TYPE_CHECKING:
    from typing_extensions import Self

T = TypeVar("T")

AWAIT_CHANGE = "/history-service/v1/change"
POLL_EVENTS = "/history-service/v1/events/next"
POLL_SECONDS = 20.0  # how long a node holds a poll


class WatchFilters(TypedDict, total=False):
    principal: str | None
    resource: str | None
    role: str | None
    permission: str | None
    key: str | None
    on_behalf_of: str | None
    escalations: bool


@dataclass(frozen=True)
class EventChange:
    """What happened to one record. Fields that do not apply to its type are empty."""

    action: str
    """Such as `GRANTED` or `UNLINKED`. After `RESTORED`, reload everything."""
    type: str
    """Such as `GRANT`, `ROLE`, `MEMBERSHIP`, `LINK`, `LIMITED_LINK` or `RESOURCE_STOP`."""
    name: str
    principal: str | Everyone
    resource: str
    parent: str
    permissions: tuple[str, ...]
    roles: tuple[str, ...]
    removed_permissions: tuple[str, ...]
    removed_roles: tuple[str, ...]
    until: datetime | None
    requirements: tuple[Requirement, ...] = ()
    """For a permission, those that it now requires."""
    reserved: bool = False
    holders_of: str = ""
    """For a `LIMITED_LINK`, its pass."""
    up_to: str = ""
    """For a `LIMITED_LINK`, its role."""


@dataclass(frozen=True)
class Event:
    """One transaction. Who made it and why is empty unless the API key is allowed to see that."""

    token: str
    revision: int
    time: datetime | None
    changes: tuple[EventChange, ...]
    key_name: str
    reason: str
    on_behalf_of: str
    person: str
    operation: str


Polled: TypeAlias = tuple[list[tuple[T, str]], str]
"""The items of a poll, each with the position after it, and the position after all of them."""
Poll: TypeAlias = Callable[[str], Steps[Polled[T]]]


def position_now(core: Core) -> Steps[str]:
    """Return where a watch starts. A retried poll "from now" would skip the events between its attempts."""
    return str(token_in((yield from core.send(Call(AWAIT_CHANGE, {}, "GET"), core.deadline(None)))))


def long_poll(core: Core, path: str, fields: Json) -> Steps[Json | None]:
    """Return the response, or None if the poll has to be repeated."""
    call = Call(path, fields, "GET", extra_seconds=POLL_SECONDS, is_poll=True)
    try:
        # This leaves time for a whole poll after one to a hung node.
        return (yield from core.send(call, core.deadline(None, 2 * POLL_SECONDS)))
    except RemitError as error:
        if not is_worth_retry(error):
            raise
    yield Sleep(LONGEST_PAUSE)
    return None


def poll_events(core: Core, selected: WatchFilters) -> Poll[Event]:
    reject_unknown(selected, WatchFilters, "watches")
    query = filters(
        principal_id=selected.get("principal"),
        resource_uri=selected.get("resource"),
        role=selected.get("role"),
        permission=selected.get("permission"),
        key=selected.get("key"),
        on_behalf_of=selected.get("on_behalf_of"),
    ) | {"escalations": bool(selected.get("escalations"))}

    def poll(position: str) -> Steps[Polled[Event]]:
        if not position:
            return [], (yield from position_now(core))
        if (message := (yield from long_poll(core, POLL_EVENTS, {**query, "after": position}))) is None:
            return [], position
        events = map(_event_in, field(message, "events", list))
        return [(event, event.token) for event in events], str(token_in(message))

    return poll


class _Feed(Generic[T]):
    def __init__(self, poll: Poll[T], after: str | None) -> None:
        self.position = after or ""
        """Where to resume from. It covers the events that have been returned, and no others."""
        self._poll = poll
        self._items: deque[tuple[T, str]] = deque()

    def _add(self, polled: Polled[T]) -> None:
        items, position = polled
        self._items += items
        if not items:
            self.position = position

    def _pop(self) -> T:
        item, self.position = self._items.popleft()
        return item


class SyncFeed(_Feed[T]):
    def __init__(self, run: Callable[[Steps[Polled[T]]], Polled[T]], poll: Poll[T], after: str | None) -> None:
        super().__init__(poll, after)
        self._run = run
        self._closed = self._polling = False
        self._results: SimpleQueue[Polled[T] | Exception | None] = SimpleQueue()

    def close(self) -> None:
        """End the iteration immediately. Any thread can call this."""
        self._closed = True
        self._results.put(None)

    def __iter__(self) -> "Self":
        return self

    def __next__(self) -> T:
        while not self._closed:
            if self._items:
                return self._pop()
            if not self._polling:  # in a thread, because close cannot interrupt a blocking read
                self._polling = True
                threading.Thread(target=self._fetch, name="remit-watch", daemon=True).start()
            result, self._polling = self._results.get(), False
            if isinstance(result, Exception):
                raise result
            if result:
                self._add(result)
        raise StopIteration

    def _fetch(self) -> None:
        try:
            self._results.put(self._run(self._poll(self.position)))
        except Exception as error:
            self._results.put(error)


class AsyncFeed(_Feed[T]):
    def __init__(
        self, run: Callable[[Steps[Polled[T]]], Awaitable[Polled[T]]], poll: Poll[T], after: str | None
    ) -> None:
        super().__init__(poll, after)
        self._run = run

    def __aiter__(self) -> "Self":
        return self

    async def __anext__(self) -> T:
        while not self._items:
            self._add(await self._run(self._poll(self.position)))
        return self._pop()


class Watch(SyncFeed[Event]):
    """An iterator of events, which `Remit.watch` returns."""


class AsyncWatch(AsyncFeed[Event]):
    """An asynchronous iterator of events, which `AsyncRemit.watch` returns. Cancelling it loses no event."""


def _event_in(message: Json) -> Event:
    return Event(
        token=str(token_in(message)),
        revision=number_in(message, "revision"),
        time=time_in(message, "time"),
        changes=tuple(map(change_in, objects_in(message, "changes"))),
        key_name=field(message, "key_name", str),
        reason=field(message, "reason", str),
        on_behalf_of=field(message, "on_behalf_of", str),
        person=message.get("person") or "",
        operation=message.get("operation") or "",
    )


def change_in(message: Json) -> EventChange:
    record = field(message, "record", dict) if message.get("record") else {}
    return EventChange(
        action=field(message, "action", str),
        type=field(message, "type", str),
        name=record.get("name", ""),
        principal=principal_in(message),
        resource=field(message, "resource_uri", str),
        parent=record.get("parent_uri", ""),
        permissions=names_in(message, "permissions"),
        roles=names_in(message, "roles"),
        removed_permissions=names_in(message, "removed_permissions"),
        removed_roles=names_in(message, "removed_roles"),
        until=time_in(record, "until"),
        requirements=requirements_in(record, "name"),
        reserved=bool(record.get("reserved")),
        holders_of=field(record["holders_of"], "name", str) if record.get("holders_of") else "",
        up_to=field(record["up_to"], "name", str) if record.get("up_to") else "",
    )
