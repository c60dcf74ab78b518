"""What one request knows about the relay, and when it must wait. It does no I/O."""

import json
import logging
import math
import re
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from enum import IntEnum
from functools import cache, lru_cache
from ipaddress import ip_address
from typing import Any, NamedTuple

from ._database import Query
from ._errors import UnavailableError
from ._freshness_answer import FreshnessAnswer, is_seconds, parse_freshness
from ._links import Link, is_missing
from ._list_filter import TableDescription
from ._questions import Question, Subject, Who
from ._resources import parse, segments
from ._tokens import parse_token

# NULL where the function would abort the application's transaction. The options travel in the horizon.
# Every horizon has a snapshot, because the function of mapping format 1 fails open without one.
_SQL = """SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN
CAST(row_to_json("{}".freshness(:path, :principal, :actor,
'{{"snapshot":"' || CAST(pg_current_snapshot() AS text) || '",' || :tail)) AS text) END"""
FIRST_POLL, MAX_POLL = 0.005, 0.05
BRIEF_WAIT = 0.25  # lets a healthy relay deliver before max_staleness applies
STALE_WARNING_INTERVAL = 60.0

logger = logging.getLogger("remit_client")


class Coverage(IntEnum):
    """Which changes a request waits for. Each includes the ones before it."""

    OWN_REVOCATIONS = 0  # enough to allow a check
    OWN_CHANGES = 1  # also new access: for a denial or a list
    ALL_CHANGES = 2  # of all users: for token and refresh


class ReadPoint(NamedTuple):
    """What a call sends to show that it is fresh. Only an accepted result of the freshness query supplies a mapping."""

    token: str | None = None
    mapping: str | None = None


class StaleLog:
    """A client's warnings are rate-limited, because a relay that is down can affect every request."""

    def __init__(self) -> None:
        self._resumes = -math.inf

    def report(self, scope: str, seconds: float) -> None:
        now = time.monotonic()
        if now < self._resumes:
            return
        self._resumes = now + STALE_WARNING_INTERVAL
        message = "the relay is up to %.1f s behind in %s: max_staleness accepts decisions that may lack a revocation"
        logger.warning(message, seconds, scope)


@dataclass
class RelayState:
    subject: Who
    schema: str
    wait: float
    allow_stale: bool
    max_staleness: float | None
    allow_standby: bool
    stale_log: StaleLog

    token: str | None = field(init=False, default=None)
    mapping: str | None = field(init=False, default=None)
    scopes: dict[str, Coverage] = field(init=False, default_factory=dict)
    """The paths for which the request has finished waiting."""
    horizon: dict[str, Any] = field(init=False, default_factory=dict)
    waited: float = field(init=False, default=0)
    staleness: float = field(init=False, default=0.0)
    is_pending: bool = field(init=False, default=False)
    decisions: dict[bool, dict[str, bool]] = field(init=False, default_factory=lambda: {False: {}, True: {}})
    """By whether shadow mode has asked, whose decisions may be stale, and then by the encoded check."""

    def __post_init__(self) -> None:
        _sql_for(self.schema)
        if not isinstance(self.wait, int | float) or not 0 <= self.wait < math.inf:
            raise ValueError(f"invalid wait {self.wait!r}: expected a number of seconds")
        if not isinstance(self.allow_stale, bool):
            raise TypeError(f"invalid allow_stale {self.allow_stale!r}: expected True or False")
        if not isinstance(self.allow_standby, bool):
            raise TypeError(f"invalid allow_standby {self.allow_standby!r}: expected True or False")
        if self.max_staleness is not None and not is_seconds(self.max_staleness):
            raise ValueError(f"invalid max_staleness {self.max_staleness!r}: expected a number of seconds")
        if self.max_staleness and self.allow_stale:
            raise ValueError("max_staleness cannot be combined with allow_stale, which accepts any staleness")

    def covers(self, path: str, needed: Coverage) -> bool:
        return self._covering(path, needed) is not None

    def _covering(self, path: str, needed: Coverage) -> str | None:
        """Return the nearest scope on or above a path that has reached a coverage."""
        while self.scopes:
            if self.scopes.get(path, -1) >= needed:
                return path
            if path == "/":
                break
            path = path.rpartition("/")[0] or "/"
        return None

    def recover(self, error: UnavailableError, path: str, needed: Coverage) -> None:
        """Raise the error, unless a query only for new access has failed, as it does once its transaction has ended."""
        earlier = self._covering(path, Coverage.OWN_REVOCATIONS)
        if not earlier or needed != Coverage.OWN_CHANGES or error.reason != "FRESHNESS_UNKNOWN":
            raise error
        self.scopes[earlier] = needed

    def query(self, path: str, needed: Coverage) -> Query:
        who = self.subject
        principal, actor = (who.principal, who.actor) if isinstance(who, Subject) else (who, None)
        path = parse(path, wildcards=True)  # the function's error would abort the application's transaction
        tail = _options_text(needed != Coverage.ALL_CHANGES, self.allow_standby, bool(self.max_staleness))
        if self.horizon:
            tail = json.dumps(self.horizon | json.loads(tail))
        parameters: dict[str, object] = {
            "path": path,
            "principal": principal if isinstance(principal, str) else "*",
            "actor": actor or "",
            # It completes the object that the query begins. The last duplicate key wins, so the first snapshot stays.
            "tail": tail.removeprefix("{"),
        }
        return Query(_sql_for(self.schema), parameters)

    def pause_after(self, result: str, needed: Coverage) -> float:
        """Return how long to wait before running the query again, or 0 once its path is covered."""
        found = parse_freshness(result)
        self.horizon = found.horizon
        remaining = self._wait_limit(found, needed) - self.waited
        if remaining > 0:
            return min(FIRST_POLL + self.waited / 2, MAX_POLL, remaining)
        self._conclude(found, needed)
        return 0

    def _wait_limit(self, found: FreshnessAnswer, needed: Coverage) -> float:
        """Return the request's total wait after which a result is final."""
        if self._is_within_bound(found):
            return min(self.wait, BRIEF_WAIT)
        if found.revoking and not self.allow_stale:
            return self.wait
        if found.recent and (found.revoking or needed >= Coverage.OWN_CHANGES):
            return self.wait / 2  # the rest is for revocations in other tenants
        return 0

    def _is_within_bound(self, found: FreshnessAnswer) -> bool:
        if not self.max_staleness:
            return False
        return found.stale_seconds <= self.max_staleness

    def _conclude(self, found: FreshnessAnswer, reached: Coverage) -> None:
        """Accept or reject the final result for a scope."""
        if self._is_within_bound(found):
            self.staleness = max(self.staleness, found.stale_seconds)
            self.stale_log.report(found.scope, found.stale_seconds)
        elif found.revoking and not self.allow_stale:
            problem = f"has not delivered a change that may revoke access in {found.scope}"
            raise _behind(problem + self._exceeded_bound(found))
        if self.waited >= self._wait_limit(found, Coverage.OWN_CHANGES):  # a denial has nothing more to wait for
            reached = Coverage.ALL_CHANGES if found.covers_all_users else max(reached, Coverage.OWN_CHANGES)
        # A pool can spread queries over standbys that lag by different amounts.
        known = parse_token(self.token or "")
        offered = parse_token(found.token or "")
        if not (known and offered and known.includes(offered)):
            self.token = found.token
        self.mapping = found.mapping
        self.is_pending = self.is_pending or found.pending
        self.scopes[found.scope] = max(reached, self.scopes.get(found.scope, reached))

    def _exceeded_bound(self, found: FreshnessAnswer) -> str:
        if not self.max_staleness:
            return ""
        age = "unknown" if math.isinf(found.stale_seconds) else f"up to {found.stale_seconds:.1f} s"
        return f" (its age is {age}, and max_staleness is {self.max_staleness:g} s)"

    def reject_restore(self, sent: str | None, own: str) -> None:
        """After a restore, a client replaces the token with a consistent read, and keeps the token of that."""
        a, b = parse_token(sent or ""), parse_token(own)
        if a and b and not (a.includes(b) or b.includes(a) or self.allow_stale):
            raise _behind("has not repaired remit since a restore")


@lru_cache(maxsize=16)
def _sql_for(schema: str) -> str:
    if not re.fullmatch(r"[\w$-]+", schema):
        raise ValueError(f"invalid schema {schema!r}: expected the relay's --mapping-schema")
    return _SQL.format(schema)


@cache
def _options_text(own: bool, standby: bool, staleness: bool) -> str:
    return json.dumps({"own": own, "standby": standby, "staleness": staleness})


def _behind(problem: str) -> UnavailableError:
    return UnavailableError("RELAY_BEHIND", f"the relay {problem}: run remit sync status")


def freshness_unknown(cause: Exception, allow_standby: bool) -> UnavailableError:
    if "not a standby" not in str(cause):
        advice = "a test without a relay needs the mapping fixture"
    elif allow_standby:
        advice = "allow_standby needs a newer schema: run remit sync init --mapping FILE on the primary"
    else:
        advice = "allow_standby accepts decisions that are only as fresh as the standby"
    message = f"cannot ask the database whether the relay has caught up: {cause} ({advice})"
    return UnavailableError("FRESHNESS_UNKNOWN", message)


def paths_of(questions: Iterable[Question]) -> list[str]:
    paths: list[str] = []
    previous = None
    for q in questions:
        paths.append(q.resource)
        if q.parents is not previous:  # the checks of a row share their parents
            paths += parent_paths(q.parents)
            previous = q.parents
    return list(dict.fromkeys(paths))


def parent_paths(parents: Iterable[Any]) -> list[str]:
    return [p.parent if isinstance(p, Link) else p for p in parents if not is_missing(p)]


def scope_of(table: TableDescription, below: str) -> str:
    """Return the part of a list's path that the parents of all its rows share."""
    return _shared_scope(below, table.resource, *parent_paths(table.parents))


@lru_cache(maxsize=1024)
def _shared_scope(below: str, *templates: str) -> str:
    scope = segments(parse(below, wildcards=True))
    own, *parents = (segments(re.sub(r":\w+\}", "}", template)) for template in templates)
    while any(len(parent) < len(scope) or parent[: len(scope)] != own[: len(scope)] for parent in parents):
        scope.pop()
    return "/" + "/".join(scope)


def with_plain_addresses(values: Mapping[str, object], kinds: Mapping[str, str]) -> Any:
    return {name: _address(value) if kinds.get(name) == "ip" else value for name, value in values.items()}


def _address(value: object) -> str | None:
    """Drop a port and a zone. An address that is missing meets no condition, but an invalid one fails the check."""
    text = str(value).strip()
    if with_port := re.fullmatch(r"\[(.+)\](?::\d+)?|([^:]+):\d+", text):
        text = with_port[1] or with_port[2]
    with suppress(ValueError):
        ip_address(text)
        return text.partition("%")[0]
    return None
