"""The transactional outbox: write changes in your own PostgreSQL transaction, for `remit sync` to deliver.

    row_id = outbox.enqueue(db, "/ws/1", [UnlinkResource("/ws/1/folder/3", "/ws/1/root")])
    db.commit()
    outbox.wait(db, row_id)
    remit.check("anna", "doc.read", "/ws/1/folder/3", token=outbox.token(db, "/ws/1"))

`db` is a psycopg, Django or other DB-API connection, or a SQLAlchemy session or connection. Reads also accept an
engine. The `async_` functions take the asyncio counterparts. None of them ends a transaction that you have begun.
"""

import time
from collections.abc import Iterable
from typing import Any, TypedDict

from ._attempts import encode
from ._change_fields import change_fields
from ._changes import Change
from ._database import Query, Statements, async_run, in_transaction, run
from ._errors import DeadlineExceededError, FailedPreconditionError, InvalidArgumentError, NotFoundError
from ._settings import DEFAULT_TIMEOUT, valid_timeout
from ._steps import Sleep

__all__ = [
    "Row",
    "async_enqueue",
    "async_token",
    "async_wait",
    "async_wait_all",
    "enqueue",
    "row",
    "token",
    "wait",
    "wait_all",
]

_FIRST_PAUSE = 0.005
_LONGEST_PAUSE = 0.05
_MAX_ID = 2**63 - 1

_INSERT = """INSERT INTO remit_outbox (ordering_key, request)
    VALUES (:ordering_key, CAST(CAST(:request AS text) AS jsonb)) RETURNING id"""
_STATUS = "SELECT state, token, rejected_id, error_reason, error FROM remit_outbox_status WHERE id = :id"
# One branch for each partial index, so that it reads no delivered rows.
_BEFORE = "SELECT max(id + 0) FROM remit_outbox WHERE ordering_key = :key AND id + 0 < :id"
_LAST_QUEUED = f"SELECT greatest(({_BEFORE} AND delivered_at IS NULL AND NOT parked), ({_BEFORE} AND parked))"
_TOKEN = "SELECT token FROM remit_outbox_tokens WHERE ordering_key = ANY(:keys) ORDER BY batch DESC LIMIT 1"


class Row(TypedDict):
    """The columns to insert into `remit_outbox`. `request` is JSON text."""

    ordering_key: str
    request: str


def row(
    ordering_key: str, changes: Iterable[Change], *, reason: str | None = None, on_behalf_of: str | None = None
) -> Row:
    """Return a row to insert yourself. Rows with the same ordering key, usually the tenant, are delivered in order."""
    request = {"changes": list(map(change_fields, changes)), "reason": reason, "on_behalf_of": on_behalf_of}
    if not request["changes"]:
        raise InvalidArgumentError("INCOMPLETE_REQUEST", "the outbox row has no changes: pass at least one")
    return Row(ordering_key=_key(ordering_key), request=encode({name: v for name, v in request.items() if v}))


def enqueue(
    db: Any, ordering_key: str, changes: Iterable[Change], *, reason: str | None = None, on_behalf_of: str | None = None
) -> int:
    """Insert a row in your transaction, and return its ID."""
    return run(db, _insert(row(ordering_key, changes, reason=reason, on_behalf_of=on_behalf_of)))


def wait(db: Any, row_id: int, *, timeout: float = DEFAULT_TIMEOUT) -> str:
    """Wait until a committed row is delivered, and return its revision token.

    Errors have the reason `OUTBOX_ROW_REJECTED`, `OUTBOX_ROW_BLOCKED`, `OUTBOX_ROW_NOT_FOUND` or `OUTBOX_TIMEOUT`.
    """
    return run(db, _wait(db, row_id, timeout))


def wait_all(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> str | None:
    """Wait until the rows committed so far for an ordering key are delivered, and return its latest token.

    Use it before a write that relies on an earlier restriction, such as moving a document into a private folder.
    """
    return run(db, _wait_all(db, ordering_key, timeout))


def token(db: Any, *ordering_keys: str) -> str | None:
    """Return the token of the latest reconciliation or delivery for these keys, to pass to checks and filters.

    Read it after the rows that it protects, or in the same snapshot.
    """
    return run(db, _token(*ordering_keys))


async def async_enqueue(
    db: Any, ordering_key: str, changes: Iterable[Change], *, reason: str | None = None, on_behalf_of: str | None = None
) -> int:
    """`enqueue` for asyncio."""
    return await async_run(db, _insert(row(ordering_key, changes, reason=reason, on_behalf_of=on_behalf_of)))


async def async_wait(db: Any, row_id: int, *, timeout: float = DEFAULT_TIMEOUT) -> str:
    """`wait` for asyncio."""
    return await async_run(db, _wait(db, row_id, timeout))


async def async_wait_all(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> str | None:
    """`wait_all` for asyncio."""
    return await async_run(db, _wait_all(db, ordering_key, timeout))


async def async_token(db: Any, *ordering_keys: str) -> str | None:
    """`token` for asyncio."""
    return await async_run(db, _token(*ordering_keys))


def _key(key: str) -> str:
    if not key or not isinstance(key, str):
        raise InvalidArgumentError("INCOMPLETE_REQUEST", f"invalid ordering key {key!r}: expected one such as /ws/1")
    return key


def _insert(values: Row) -> Statements[int]:
    [row_id] = yield Query(_INSERT, dict(values), writes=True)
    return int(row_id)


def _token(*keys: str) -> Statements[str | None]:
    found = yield Query(_TOKEN, {"keys": ["", *map(_key, keys or [""])]})
    return str(found[0]) if found else None


def _wait(db: Any, row_id: int, timeout: float) -> Statements[str]:
    yield from _reject_snapshot(db)
    return (yield from _poll(row_id, timeout))


def _wait_all(db: Any, key: str, timeout: float) -> Statements[str | None]:
    yield from _reject_snapshot(db)
    [last] = yield Query(_LAST_QUEUED, {"key": _key(key), "id": _MAX_ID})
    deadline = time.monotonic() + valid_timeout(timeout)
    while last is not None:
        yield from _poll(last, max(deadline - time.monotonic(), _FIRST_PAUSE))
        # A row with a lower ID can have been committed, and so be delivered, later.
        [last] = yield Query(_LAST_QUEUED, {"key": key, "id": last})
    return (yield from _token(key))


def _reject_snapshot(db: Any) -> Statements[None]:
    if in_transaction(db):
        [isolation] = yield Query("SHOW transaction_isolation", {})
        if isolation in ("repeatable read", "serializable"):
            raise ValueError(f"cannot wait in a {isolation} transaction, which never sees the delivery: commit first")


def _poll(row_id: int, timeout: float) -> Statements[str]:
    deadline, pause = time.monotonic() + valid_timeout(timeout), _FIRST_PAUSE
    metadata = {"row": str(row_id)}
    while status := (yield Query(_STATUS, {"id": row_id})):
        state, delivered, rejected_id, reason, error = status
        if state == "delivered":
            return str(delivered)
        if state in ("rejected", "blocked"):
            cause = "" if state == "rejected" else f", which blocks row {row_id}"
            message = f"remit rejected outbox row {rejected_id}{cause} ({error}): retry or skip it with remit sync"
            metadata |= {"rejected_row": str(rejected_id), "error_reason": reason or ""}
            raise FailedPreconditionError(f"OUTBOX_ROW_{state.upper()}", message, metadata)
        if (left := deadline - time.monotonic()) <= 0:
            message = f"outbox row {row_id} is still queued: check that it is committed, and that remit sync is running"
            raise DeadlineExceededError("OUTBOX_TIMEOUT", message, metadata)
        yield Sleep(min(pause, left))
        pause = min(2 * pause, _LONGEST_PAUSE)
    message = f"outbox row {row_id} does not exist: it is uncommitted, or was rolled back, skipped or pruned"
    raise NotFoundError("OUTBOX_ROW_NOT_FOUND", message, metadata)
