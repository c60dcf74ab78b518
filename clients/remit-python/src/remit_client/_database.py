"""Runs the outbox's statements on the application's connection, without depending on its driver."""

import asyncio
import re
import time
from collections.abc import Generator, Mapping
from contextlib import closing
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar, cast

from ._steps import Sleep

T = TypeVar("T")
Row: TypeAlias = tuple[Any, ...]


@dataclass(frozen=True)
class Query:
    """A statement with `:name` parameters. Its result is the first row, or an empty tuple."""

    sql: str
    parameters: dict[str, object]
    writes: bool = False

    def positional(self) -> tuple[str, list[object]]:
        return re.sub(r":\w+", "%s", self.sql), [self.parameters[name] for name in re.findall(r":(\w+)", self.sql)]


Statements: TypeAlias = Generator[Query | Sleep, Row, T]


def run(db: Any, steps: Statements[T]) -> T:
    db = _unscoped(db)
    if hasattr(db, "__aenter__") or hasattr(db, "sync_engine"):
        raise TypeError(f"{type(db).__name__} is asynchronous: use the outbox functions that start with async_")
    try:
        step = next(steps)
        while True:
            if isinstance(step, Sleep):
                time.sleep(step.seconds)
            step = steps.send(_execute(db, step) if isinstance(step, Query) else ())
    except StopIteration as end:
        return cast(T, end.value)


async def async_run(db: Any, steps: Statements[T]) -> T:
    db = _unscoped(db)
    try:
        step = next(steps)
        while True:
            if isinstance(step, Sleep):
                await asyncio.sleep(step.seconds)
            step = steps.send(await _async_execute(db, step) if isinstance(step, Query) else ())
    except StopIteration as end:
        return cast(T, end.value)


def in_transaction(db: Any) -> bool:
    """Return whether the caller has a transaction open. With an unknown driver, assume so, and never roll back."""
    db = _unscoped(db)
    if hasattr(db, "in_transaction"):  # SQLAlchemy
        return bool(db.in_transaction())
    if hasattr(db, "get_autocommit"):  # Django
        return not db.get_autocommit()
    return not _is_engine(db) and getattr(getattr(db, "info", None), "transaction_status", None) != 0


def _unscoped(db: Any) -> Any:
    """Return the session behind a scoped session of SQLAlchemy, which proxies only some of its methods."""
    return db() if hasattr(db, "session_factory") and callable(db) else db


def _is_engine(db: Any) -> bool:
    return hasattr(db, "raw_connection")


def _connect(engine: Any, query: Query) -> Any:
    if query.writes:
        raise TypeError("cannot enqueue on an engine: pass the session or connection of your transaction")
    return engine.connect()


def _execute(db: Any, query: Query) -> Row:
    if _is_engine(db):
        with _connect(db, query) as connection:
            return _execute(connection, query)
    # A read ends the transaction that it has implicitly begun, so that the next one gets a new snapshot.
    ends = not query.writes and not in_transaction(db)
    try:
        row = _first_row(db, query)
        if ends and in_transaction(db):
            db.commit()  # a rollback would expire the objects of a SQLAlchemy session
        return _as_tuple(row)
    finally:
        if ends and in_transaction(db):
            db.rollback()


def _first_row(db: Any, query: Query) -> Any:
    if hasattr(db, "cursor"):
        with closing(db.cursor()) as cursor:
            cursor.execute(*query.positional())
            return cursor.fetchone()
    if not hasattr(db, "scalars"):
        raise TypeError(f"cannot use a {type(db).__name__}: pass a DB-API connection, or a SQLAlchemy session")
    from sqlalchemy import text

    return db.execute(text(query.sql), query.parameters).first()


async def _async_execute(db: Any, query: Query) -> Row:
    if _is_engine(db):
        async with _connect(db, query) as connection:
            return await _async_execute(connection, query)
    if hasattr(db, "run_sync"):  # SQLAlchemy
        return cast(Row, await db.run_sync(_execute, query))
    ends = not query.writes and not in_transaction(db)
    try:
        async with db.cursor() as cursor:
            await cursor.execute(*query.positional())
            return _as_tuple(await cursor.fetchone())
    finally:
        if ends:
            await db.rollback()


def _as_tuple(row: Any) -> Row:
    values = row.values() if isinstance(row, Mapping) else row or ()
    # Text is bytes where the query converts it, and everywhere with psycopg's client encoding SQL_ASCII.
    return tuple(str(v, "utf-8", "replace") if isinstance(v, bytes | memoryview) else v for v in values)
