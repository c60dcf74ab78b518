"""Connections that wait for their next request."""

import math
import select
import threading
import time
from collections import defaultdict, deque
from typing import Generic, Protocol, TypeVar

from ._http import Origin

IDLE_SECONDS = 30.0


class Connection(Protocol):
    is_reusable: bool

    def fileno(self) -> int: ...
    def close(self) -> None: ...


C = TypeVar("C", bound=Connection)


class Idle(Generic[C]):
    """A pool of keep-alive connections."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._idle: dict[Origin, deque[tuple[float, C]]] = defaultdict(deque)  # with their expiry
        self._next_expiry = -math.inf
        self._is_closed = False

    def take(self, origin: Origin) -> C | None:
        while True:
            with self._lock:
                if (now := time.monotonic()) >= self._next_expiry:
                    self._close_expired(now)
                if not (waiting := self._idle.get(origin)):
                    return None
                _, connection = waiting.pop()
            # If an idle connection is readable, the server has closed it or sent something unsolicited.
            if connection.is_reusable and not _is_readable(connection.fileno()):
                return connection
            connection.close()

    def release(self, origin: Origin, connection: C) -> None:
        with self._lock:
            if connection.is_reusable and not self._is_closed:
                self._idle[origin].append((time.monotonic() + IDLE_SECONDS, connection))
                return
        connection.close()

    def close(self) -> None:
        """Close the idle connections now, and the others when they are released."""
        with self._lock:
            self._is_closed = True
            self._close_expired(math.inf)

    def _close_expired(self, now: float) -> None:
        for origin, waiting in list(self._idle.items()):
            while waiting and waiting[0][0] <= now:
                waiting.popleft()[1].close()
            if not waiting:
                del self._idle[origin]
        self._next_expiry = min((waiting[0][0] for waiting in self._idle.values()), default=now + IDLE_SECONDS)


def _is_readable(descriptor: int) -> bool:
    if not hasattr(select, "poll"):  # Windows. Elsewhere, select fails for high descriptors.
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))
