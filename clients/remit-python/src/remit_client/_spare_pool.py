"""Finds a connection beside a SQLAlchemy pool that is full."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from ._process import PerProcess


@dataclass
class _Spare:
    engine: Any
    users: int = 0


class _Spares:
    """Concurrent queries share one copy of each full pool, so a burst at most doubles its connections."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._by_pool: dict[object, _Spare] = {}

    @contextmanager
    def borrow(self, engine: Any) -> Iterator[Any]:
        from sqlalchemy import Engine

        pool = engine.pool
        with self._lock:
            if pool not in self._by_pool:
                self._by_pool[pool] = _Spare(Engine(pool.recreate(), engine.dialect, engine.url))
            spare = self._by_pool[pool]
            spare.users += 1
        try:
            yield spare.engine
        finally:
            with self._lock:
                spare.users -= 1
                is_last = spare.users == 0
                if is_last:
                    del self._by_pool[pool]
            if is_last:
                spare.engine.dispose()


_spares = PerProcess(_Spares)


@contextmanager
def second_connection(engine: Any) -> Iterator[Any]:
    """Connect for a caller who may hold a connection. If all of those waited for another, the pool would deadlock."""
    # Of requests that race for the last connection, the winner finds the pool full, and so finishes without it.
    if _is_full(engine.pool):
        with _spares.get().borrow(engine) as spare, spare.connect() as connection:
            yield connection
    else:
        with engine.connect() as connection:
            yield connection


def _is_full(pool: Any) -> bool:
    if not hasattr(pool, "checkedout"):
        return False
    overflow = getattr(pool, "_max_overflow", 0)  # SQLAlchemy has no public name for it
    is_unlimited = overflow < 0
    return not is_unlimited and pool.checkedout() >= pool.size() + overflow
