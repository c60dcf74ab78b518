"""Validates the result of the SQL function `freshness`."""

import json
import math
import sys
from typing import Any, NamedTuple

from ._errors import UnavailableError
from ._options import MAPPING_NAME, UNNAMED_MAPPING


class FreshnessAnswer(NamedTuple):
    token: str | None
    """None only while revoking, as before the first load."""
    scope: str
    horizon: dict[str, Any]
    pending: bool
    revoking: bool
    recent: bool
    stale_seconds: float
    """The highest possible age of a missing revocation. It is infinite if the result states none."""
    covers_all_users: bool
    mapping: str
    """Its value in the header Remit-Fresh-Mapping."""


def parse_freshness(result: str) -> FreshnessAnswer:
    """Accept only an explicit answer. The function of mapping format 1 returns NULLs if its tables are empty."""
    try:
        row = json.loads(result)
    except ValueError as error:
        raise _invalid("row", result) from error
    if not isinstance(row, dict):
        raise _invalid("row", result)
    for name in ("revoking", "pending", "recent"):
        if not isinstance(row.get(name), bool):
            raise _invalid(name, result)
    scope = row.get("scope")
    if not isinstance(scope, str) or not scope.startswith("/"):
        raise _invalid("scope", result)
    horizon = row.get("horizon")
    if not isinstance(horizon, str):
        raise _invalid("horizon", result)
    token = row.get("token")
    has_token = isinstance(token, str) and token != ""
    awaits_first_load = row["revoking"] and "token" in row and token is None
    if not has_token and not awaits_first_load:
        raise _invalid("token", result)
    members, covers_all_users = _parse_horizon(horizon)
    mapping = _take_mapping(members, result)
    is_bounded = row["revoking"] and has_token and is_seconds(members.get("stale_seconds"))
    stale_seconds = float(members["stale_seconds"]) if is_bounded else math.inf
    return FreshnessAnswer(
        token, scope, members, row["pending"], row["revoking"], row["recent"], stale_seconds, covers_all_users, mapping
    )


def _parse_horizon(horizon: str) -> tuple[dict[str, Any], bool]:
    """Return the members to send back, and whether the result covers all users.

    A malformed horizon is empty, so the next query takes a later snapshot, which covers more.
    """
    try:
        members = json.loads(horizon)
    except ValueError:
        return {}, False
    if not isinstance(members, dict):
        return {}, False
    covers_all_users = "partial" not in members
    members.pop("partial", None)
    return members, covers_all_users


def _take_mapping(horizon: dict[str, Any], result: str) -> str:
    """Remove the name from the horizon, because the function of a mapping without a name would echo it."""
    if "mapping" not in horizon:
        return UNNAMED_MAPPING
    name = horizon.pop("mapping")
    if not isinstance(name, str) or not MAPPING_NAME.fullmatch(name):
        raise _invalid("mapping", result)
    return name


def is_seconds(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool) and 0 <= value <= sys.float_info.max


def _invalid(part: str, result: str) -> UnavailableError:
    shown = result or "NULL"
    return UnavailableError(
        "FRESHNESS_UNKNOWN",
        f"the database's freshness function returned no valid \"{part}\" (got {shown}): remit's tables may be empty, "
        "as after a schema-only copy; run remit sync init --mapping FILE, and then remit sync status",
    )
