"""The transactional outbox: write changes in your own PostgreSQL transaction, for `remit sync` to deliver.

    row_id = outbox.enqueue(db, "/ws/1", [UnlinkResource("/ws/1/folder/3", "/ws/1/root")])
    db.commit()
    for warning in outbox.wait_result(db, row_id).warnings:
        log.warning(warning)
    remit.check("anna", "doc.read", "/ws/1/folder/3", token=outbox.token(db, "/ws/1"))

`db` is a psycopg, Django or other DB-API connection, or a SQLAlchemy session or connection. Reads also accept an
engine. The `async_` functions take the asyncio counterparts. None of them ends a transaction that you have begun.
"""

import json
import time
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, TypedDict

from ._change_fields import change_fields
from ._changes import Change
from ._database import Query, Statements, async_run, in_transaction, run
from ._errors import DeadlineExceededError, FailedPreconditionError, InvalidArgumentError, NotFoundError
from ._questions import Json
from ._settings import DEFAULT_TIMEOUT, valid_timeout
from ._steps import Sleep

__all__ = [
    "Result",
    "Row",
    "async_enqueue",
    "async_token",
    "async_wait",
    "async_wait_all",
    "async_wait_all_result",
    "async_wait_result",
    "enqueue",
    "row",
    "token",
    "wait",
    "wait_all",
    "wait_all_result",
    "wait_result",
]

_FIRST_PAUSE = 0.005
_LONGEST_PAUSE = 0.05
_MAX_ID = 2**63 - 1

_LABELS = ("description", "display_name", "reason")

# Free text travels as UTF-8 bytes, because the connection's client encoding may not be able to represent it.
_INSERT = """INSERT INTO remit_outbox (ordering_key, request)
    VALUES (:ordering_key, CAST(convert_from(:request, 'UTF8') AS jsonb)) RETURNING id"""
_WARNING = "to_jsonb(s) ->> 'warning'"  # NULL in a view that an earlier release created, which lacks the column
_STATUS = f"""SELECT state, token, rejected_id, error_reason, convert_to(error, 'UTF8') AS error,
    convert_to({_WARNING}, 'UTF8') AS warning FROM remit_outbox_status s WHERE id = :id"""
_WARNINGS = f"""SELECT convert_to(string_agg({_WARNING}, chr(10) ORDER BY id), 'UTF8')
    FROM remit_outbox_status s WHERE ordering_key = :key AND id BETWEEN :first AND :last"""
# One branch for each partial index, so that it reads no delivered rows.
_BEFORE = "SELECT max(id + 0) FROM remit_outbox WHERE ordering_key = :key AND id + 0 < :id"
_LAST_QUEUED = f"SELECT greatest(({_BEFORE} AND delivered_at IS NULL AND NOT parked), ({_BEFORE} AND parked))"
_QUEUED_RANGE = """SELECT min(id), max(id) FROM (
    SELECT id FROM remit_outbox WHERE ordering_key = :key AND delivered_at IS NULL AND NOT parked
    UNION ALL SELECT id FROM remit_outbox WHERE ordering_key = :key AND parked) queued"""
_TOKEN = "SELECT token FROM remit_outbox_tokens WHERE ordering_key = ANY(:keys) ORDER BY batch DESC LIMIT 1"


class Row(TypedDict):
    """The columns to insert into `remit_outbox`. `request` is JSON text."""

    ordering_key: str
    request: str


@dataclass(frozen=True)
class Result:
    """The revision token of delivered rows, and a warning for each that took away something that does not exist.

    Log the warnings: if a role's name is misspelt, for example, the access remains.
    """

    token: str | None
    warnings: tuple[str, ...] = ()


def row(
    ordering_key: str, changes: Iterable[Change], *, reason: str | None = None, on_behalf_of: str | None = None
) -> Row:
    """Return a row to insert yourself. Rows with the same ordering key, usually the tenant, are delivered in order.

    In display names, descriptions and the reason, NUL and lone surrogates are dropped.
    """
    fields = [_clean_labels(change_fields(change)) for change in changes]
    if not fields:
        raise InvalidArgumentError("INCOMPLETE_REQUEST", "the outbox row has no changes: pass at least one")
    request = _clean_labels({"changes": fields, "reason": reason, "on_behalf_of": on_behalf_of})
    # A SQL_ASCII database rejects escapes beyond ASCII. Only surrogates stay escaped, for PostgreSQL to validate.
    text = json.dumps({name: v for name, v in request.items() if v}, ensure_ascii=False, separators=(",", ":"))
    return Row(ordering_key=_key(ordering_key), request=text.encode(errors="backslashreplace").decode())


def enqueue(
    db: Any, ordering_key: str, changes: Iterable[Change], *, reason: str | None = None, on_behalf_of: str | None = None
) -> int:
    """Insert a row in your transaction, and return its ID."""
    return run(db, _insert(row(ordering_key, changes, reason=reason, on_behalf_of=on_behalf_of)))


def wait(db: Any, row_id: int, *, timeout: float = DEFAULT_TIMEOUT) -> str:
    """Wait until a committed row is delivered, and return its revision token.

    Errors have the reason `OUTBOX_ROW_REJECTED`, `OUTBOX_ROW_BLOCKED`, `OUTBOX_ROW_NOT_FOUND` or `OUTBOX_TIMEOUT`.
    With `remit sync init --order per-key`, the revocations of a rejected or blocked row are already in effect.
    """
    return str(wait_result(db, row_id, timeout=timeout).token)


def wait_result(db: Any, row_id: int, *, timeout: float = DEFAULT_TIMEOUT) -> Result:
    """Like `wait`, and also return the row's warning."""
    return run(db, _wait(db, row_id, timeout))


def wait_all(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> str | None:
    """Wait until the rows committed so far for an ordering key are delivered, and return its latest token.

    Use it before a write that relies on an earlier restriction, such as moving a document into a private folder.
    """
    return run(db, _wait_all(db, ordering_key, timeout))


def wait_all_result(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> Result:
    """Like `wait_all`, and also return the warnings of the rows that were still queued when it was called.

    Your own row may be delivered before that, so use `wait_result` for its warning.
    """
    return run(db, _wait_all_result(db, ordering_key, timeout))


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
    return str((await async_wait_result(db, row_id, timeout=timeout)).token)


async def async_wait_result(db: Any, row_id: int, *, timeout: float = DEFAULT_TIMEOUT) -> Result:
    """`wait_result` for asyncio."""
    return await async_run(db, _wait(db, row_id, timeout))


async def async_wait_all(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> str | None:
    """`wait_all` for asyncio."""
    return await async_run(db, _wait_all(db, ordering_key, timeout))


async def async_wait_all_result(db: Any, ordering_key: str, *, timeout: float = DEFAULT_TIMEOUT) -> Result:
    """`wait_all_result` for asyncio."""
    return await async_run(db, _wait_all_result(db, ordering_key, timeout))


async def async_token(db: Any, *ordering_keys: str) -> str | None:
    """`token` for asyncio."""
    return await async_run(db, _token(*ordering_keys))


def _key(key: str) -> str:
    if not key or not isinstance(key, str):
        raise InvalidArgumentError("INCOMPLETE_REQUEST", f"invalid ordering key {key!r}: expected one such as /ws/1")
    return key


def _clean_labels(fields: Json) -> Json:
    """Remove only what jsonb cannot store. The relay does the rest."""
    for name, value in fields.items():
        if isinstance(value, dict):
            _clean_labels(value)
        elif name in _LABELS and isinstance(value, str):
            fields[name] = value.encode("utf-16", "surrogatepass").decode("utf-16", "ignore").replace("\0", "")
    return fields


def _insert(values: Row) -> Statements[int]:
    [row_id] = yield Query(_INSERT, {**values, "request": values["request"].encode()}, writes=True)
    return int(row_id)


def _token(*keys: str) -> Statements[str | None]:
    found = yield Query(_TOKEN, {"keys": ["", *map(_key, keys or [""])]})
    return str(found[0]) if found else None


def _wait(db: Any, row_id: int, timeout: float) -> Statements[Result]:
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


def _wait_all_result(db: Any, key: str, timeout: float) -> Statements[Result]:
    first, last = yield Query(_QUEUED_RANGE, {"key": _key(key)})
    latest = yield from _wait_all(db, key, timeout)
    if first is None:
        return Result(latest)
    [warnings] = yield Query(_WARNINGS, {"key": key, "first": first, "last": last})
    return Result(latest, _lines(warnings))


def _lines(text: str | None) -> tuple[str, ...]:
    return tuple(text.split("\n")) if text else ()


def _reject_snapshot(db: Any) -> Statements[None]:
    if in_transaction(db):
        [isolation] = yield Query("SHOW transaction_isolation", {})
        if isolation in ("repeatable read", "serializable"):
            raise ValueError(f"cannot wait in a {isolation} transaction, which never sees the delivery: commit first")


def _poll(row_id: int, timeout: float) -> Statements[Result]:
    deadline, pause = time.monotonic() + valid_timeout(timeout), _FIRST_PAUSE
    metadata = {"row": str(row_id)}
    while status := (yield Query(_STATUS, {"id": row_id})):
        state, delivered, rejected_id, reason, error, warning = status
        if state == "delivered":
            return Result(str(delivered), _lines(warning))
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
