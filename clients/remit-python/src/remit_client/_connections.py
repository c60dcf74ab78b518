"""Runs an authorizer's queries with any driver, and leaves the application's transaction as it was."""

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any, TypeVar

from ._database import Query, _as_tuple, _first_row, _is_engine, _unscoped, in_transaction
from ._spare_pool import second_connection

T = TypeVar("T")

_READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"
_SNAPSHOT_LEVELS = ("REPEATABLE READ", "SERIALIZABLE")
_NEEDS_ANOTHER = (
    "this transaction is not READ COMMITTED, or has altered a table: call refresh() before it, or pass a pool"
)


def read_committed(db: Any, query: Query) -> str:
    """Return the result of the freshness query, from another connection if the caller's transaction cannot tell."""
    db = _synchronous(db)
    if _is_engine(db):
        with second_connection(db) as connection:
            return _as_read_committed(connection, query)
    if hasattr(db, "getconn"):  # a pool of psycopg
        with db.connection() as connection:
            return read_committed(connection, query)
    is_open, is_django = in_transaction(db), hasattr(db, "get_autocommit")
    if hasattr(db, "get_bind"):  # a session would flush an unsaved row
        bind = db.connection() if is_open else db.get_bind()
        if not _is_engine(bind):
            return read_committed(bind, query)
        with bind.connect() as connection:  # the request holds none, so it can wait
            return _as_read_committed(connection, query)
    if is_open:
        may_tell = _configured_isolation(db) not in _SNAPSHOT_LEVELS
    else:
        may_tell = is_django or getattr(db, "autocommit", False)
    if may_tell and (result := _value(db, query)):
        return result
    if hasattr(db, "exec_driver_sql"):
        if not is_open and (result := _in_own_transaction(db, query)):
            return result
        return read_committed(db.engine, query)
    if is_open and is_django:
        with closing(db.copy()) as other:
            other.settings_dict["OPTIONS"].pop("pool", None)  # the request holds one of the pool's connections
            other.set_autocommit(True)
            return read_committed(other, query)
    if is_open:
        raise RuntimeError(_NEEDS_ANOTHER)
    with _unprepared(db), closing(db.cursor()) as cursor:
        try:
            cursor.execute("BEGIN; " + _READ_COMMITTED if db.autocommit else _READ_COMMITTED)
            return _value(db, query)
        finally:
            cursor.execute("COMMIT") if db.autocommit else db.commit()  # a rollback drops prepared statements


def _configured_isolation(db: Any) -> str:
    """Return the level that SQLAlchemy or Django gives its transactions, which saves a query that cannot succeed."""
    if hasattr(db, "exec_driver_sql"):
        level = db.get_execution_options().get("isolation_level", db.default_isolation_level)
    elif hasattr(db, "get_autocommit"):
        level = getattr(getattr(db, "isolation_level", None), "name", "")
    else:
        level = ""
    return str(level).upper().replace("_", " ")


def _as_read_committed(connection: Any, query: Query) -> str:
    """Ask on a connection from SQLAlchemy's pool. It commits, as a rollback drops psycopg's prepared statements."""
    with _unprepared(connection.connection.driver_connection):
        if getattr(connection.connection.dbapi_connection, "autocommit", False):
            return _from_autocommit(connection, query)
        if _suits_autocommit(connection) and (result := _at_level("AUTOCOMMIT", connection, query)):
            return result
        return _at_level("READ COMMITTED", connection, query)


def _at_level(level: str, connection: Any, query: Query) -> str:
    with connection.execution_options(isolation_level=level).begin():  # until the pool gets the connection back
        return _value(connection, query)


def _from_autocommit(connection: Any, query: Query) -> str:
    """Set no level: SQLAlchemy 2.0.0 would not return to autocommit, and the application would lose its writes."""
    if _suits_autocommit(connection):
        with connection.begin():
            if result := _value(connection, query):
                return result
    try:
        with closing(connection.connection.cursor()) as cursor:
            cursor.execute("BEGIN ISOLATION LEVEL READ COMMITTED")  # before a listener prepares the transaction
        with connection.begin():
            result = _value(connection, query)
            connection.exec_driver_sql("COMMIT")
    except BaseException:
        connection.invalidate()  # the pool would not end this transaction
        raise
    return result


def _suits_autocommit(connection: Any) -> bool:
    """Autocommit saves two of three round trips, but a listener may prepare each transaction, as with SET LOCAL."""
    if connection.dialect.driver != "psycopg" or connection.dispatch.begin:
        return False
    return _configured_isolation(connection) not in _SNAPSHOT_LEVELS


@contextmanager
def _unprepared(driver: Any) -> Iterator[None]:
    """Keep psycopg from preparing a statement that would outlive its transaction, which fails behind some poolers."""
    threshold = getattr(driver, "prepare_threshold", None)
    if threshold is None:
        yield
        return
    driver.prepare_threshold = None
    try:
        yield
    finally:
        driver.prepare_threshold = threshold


def _in_own_transaction(connection: Any, query: Query) -> str:
    with connection.begin():
        connection.exec_driver_sql(_READ_COMMITTED)
        return _value(connection, query)


async def async_read_committed(db: Any, query: Query) -> str:
    if hasattr(db, "getconn"):
        async with db.connection() as connection:
            return await async_read_committed(connection, query)
    if hasattr(db, "sync_engine") and _is_engine(db):
        from sqlalchemy.util import greenlet_spawn  # an engine has no run_sync

        return await greenlet_spawn(read_committed, db.sync_engine, query)
    if not _is_async_psycopg(db):
        return await _adapted(read_committed, db, query)
    if in_transaction(db):
        result = await _async_value(db, *query.positional())
        if _if_scoped(result):
            return result
        raise RuntimeError(_NEEDS_ANOTHER)
    async with db.transaction():
        await db.execute(_READ_COMMITTED)
        return await _async_value(db, *query.positional())


def read_own_rows(db: Any, sql: str) -> str:
    """Return the only value of a query without parameters, in the caller's transaction if it has one."""
    db = _synchronous(db)
    if _is_engine(db) or hasattr(db, "getconn"):
        with db.connect() if _is_engine(db) else db.connection() as connection:
            return read_own_rows(connection, sql)
    if hasattr(db, "get_bind"):
        if not in_transaction(db):  # the application may yet call begin
            return read_own_rows(db.get_bind(), sql)
        db = db.connection()
    was_open = in_transaction(db)
    try:
        if hasattr(db, "exec_driver_sql"):
            return _text(db.exec_driver_sql(sql, execution_options={"no_parameters": True}).first())
        with closing(db.cursor()) as cursor:
            cursor.execute(sql)
            return _text(cursor.fetchone())
    finally:
        if not was_open and in_transaction(db):
            db.rollback()


async def async_read_own_rows(db: Any, sql: str) -> str:
    if _is_engine(db) or hasattr(db, "getconn"):
        async with db.connect() if _is_engine(db) else db.connection() as connection:
            return await async_read_own_rows(connection, sql)
    if not _is_async_psycopg(db):
        return await _adapted(read_own_rows, db, sql)
    async with db.transaction():
        return await _async_value(db, sql, None)


async def _adapted(read: Callable[[Any, T], str], db: Any, query: T) -> str:
    """Run synchronous code in the way that SQLAlchemy or Django provides."""
    if hasattr(db := _unscoped(db), "run_sync"):
        return str(await db.run_sync(read, query))
    if not hasattr(db, "get_autocommit"):
        raise TypeError(f"cannot use a {type(db).__name__}: pass an asyncio connection of SQLAlchemy or psycopg")
    from asgiref.sync import sync_to_async

    return await sync_to_async(read)(db, query)


def _synchronous(db: Any) -> Any:
    if type(db).__name__ == "ConnectionProxy":  # Django's, which looks up the thread's connection for each attribute
        db = getattr(db.get_autocommit, "__self__", db)
    db = _unscoped(db)
    if hasattr(db, "__aenter__") or hasattr(db, "sync_engine"):
        raise TypeError(f"{type(db).__name__} is asynchronous: use AsyncAuthorizer")
    return db


def _is_async_psycopg(db: Any) -> bool:
    return hasattr(db, "pgconn") and hasattr(db, "__aenter__")


def _text(row: object) -> str:
    return str(_as_tuple(row)[0] or "")


def _value(db: Any, query: Query) -> str:
    return _if_scoped(_text(_first_row(db, query)))


def _if_scoped(result: str) -> str:
    """A NULL scope asks for another connection, like a NULL result."""
    return "" if '"scope":null' in result else result


async def _async_value(db: Any, sql: str, parameters: list[object] | None) -> str:
    async with await db.execute(sql, parameters) as cursor:
        return _text(await cursor.fetchone())
