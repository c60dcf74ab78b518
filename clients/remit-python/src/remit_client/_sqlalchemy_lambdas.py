"""Finds conditions in SQLAlchemy's lambdas. It runs a lambda once, and would give every user the first one's rows."""

import sys
from collections.abc import Iterable
from functools import lru_cache
from types import FrameType
from typing import Any

from sqlalchemy.exc import InvalidRequestError
from sqlalchemy.sql import lambdas, visitors

# The functions whose results SQLAlchemy keeps, by their modules.
_KEEPERS = {
    "_invoke_user_fn": "sqlalchemy.sql.lambdas",
    "_resolve_with_args": "sqlalchemy.sql.lambdas",
    "_bake": "sqlalchemy.ext.baked",
    "_retrieve_baked_query": "sqlalchemy.ext.baked",
    "do_init": "sqlalchemy.orm.relationships",
}


def kept_condition() -> InvalidRequestError:
    return InvalidRequestError(
        "SQLAlchemy would keep this list condition, and give its rows to other users: do not use it in a lambda, a "
        "baked query or a mapping. Pass it directly, as in select(Page).where(readable) or "
        "with_loader_criteria(Page, readable)"
    )


def is_being_kept() -> bool:
    """Return whether SQLAlchemy will keep what it is building: a lambda's result, a baked query or a relationship."""
    frame: FrameType | None = sys._getframe()
    while frame:
        module = _KEEPERS.get(frame.f_code.co_name)
        if module and module == frame.f_globals.get("__name__"):
            return True
        frame = frame.f_back
    return False


def is_kept_by_lambda(identity: object) -> bool:
    """Return whether a lambda has returned a condition that existed already, as one from a context variable does."""
    cache = getattr(lambdas, "_closure_per_cache_key", None)
    entries = list(getattr(cache, "_data", {}).values())  # the cache's own values() fails if a thread adds one
    return any(identity in _identities_of_lambda(entry[1]) for entry in entries)


def is_kept_by_baked_query(identity: object) -> bool:
    """Return whether a running baked query has a condition that existed already. An event can add one safely."""
    frame: FrameType | None = sys._getframe()
    while frame:
        is_baked = frame.f_code.co_name == "_iter" and frame.f_globals.get("__name__") == "sqlalchemy.ext.baked"
        if is_baked and identity in _identities_in([frame.f_locals.get("statement")]):
            return True
        frame = frame.f_back
    return False


@lru_cache(maxsize=2048)  # SQLAlchemy keeps up to 1,500
def _identities_of_lambda(record: Any) -> set[object]:
    return _identities_in(record.expected_expr if record.is_sequence else [record.expected_expr])


def _identities_in(roots: Iterable[object]) -> set[object]:
    pending = list(roots)
    identities: set[object] = set()
    while pending:
        root = pending.pop()
        if not isinstance(root, visitors.ExternallyTraversible):
            continue
        for element in visitors.iterate(root):
            attributes = getattr(element, "__dict__", {})
            identities.add(attributes.get("remit_identity"))
            for option in attributes.get("_with_options", ()):
                pending += _criteria_of(option)
    return identities


def _criteria_of(option: object) -> list[object]:
    """Return what `with_loader_criteria`, or a loader's `and_` and `of_type`, add to a statement."""
    found: list[object] = [getattr(option, "where_criteria", None)]
    for step in getattr(option, "context", ()):
        found += getattr(step, "_extra_criteria", ())
        found.append(getattr(getattr(step, "_of_type", None), "selectable", None))
    return found
