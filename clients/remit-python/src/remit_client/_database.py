"""Runs a query on the application's connection, without depending on its driver."""

import re
from collections.abc import Mapping
from contextlib import closing
from functools import lru_cache
from typing import Any, NamedTuple, TypeAlias

Row: TypeAlias = tuple[Any, ...]


class Query(NamedTuple):
    """A statement with `:name` parameters."""

    sql: str
    parameters: dict[str, object]

    def positional(self) -> tuple[str, list[object]]:
        sql, names = _positional(self.sql)
        return sql, [self.parameters[name] for name in names]


@lru_cache(maxsize=64)
def _positional(sql: str) -> tuple[str, list[str]]:
    return re.sub(r":\w+", "%s", sql), re.findall(r":(\w+)", sql)


@lru_cache(maxsize=64)
def _text_clause(sql: str) -> Any:
    from sqlalchemy import text

    return text(sql)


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


def _first_row(db: Any, query: Query) -> Any:
    if hasattr(db, "cursor"):
        with closing(db.cursor()) as cursor:
            cursor.execute(*query.positional())
            return cursor.fetchone()
    if not hasattr(db, "scalars"):
        raise TypeError(f"cannot use a {type(db).__name__}: pass a DB-API connection, or a SQLAlchemy session")
    if hasattr(db, "exec_driver_sql") and db.dialect.driver in ("psycopg", "psycopg2"):  # this skips the compiler
        sql, parameters = query.positional()
        return db.exec_driver_sql(sql, tuple(parameters)).first()
    return db.execute(_text_clause(query.sql), query.parameters).first()


def _as_tuple(row: Any) -> Row:
    values = row.values() if isinstance(row, Mapping) else row or ()
    # Text is bytes with psycopg's client encoding SQL_ASCII.
    return tuple(str(v, "utf-8", "replace") if isinstance(v, bytes) else v for v in values)
