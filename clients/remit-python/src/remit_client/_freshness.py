"""What one request knows about the relay, and when it must wait. It does no I/O."""

import math
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Any

from ._database import Query
from ._errors import UnavailableError
from ._freshness_answer import parse_freshness
from ._links import Link, is_missing
from ._list_filter import TableDescription
from ._questions import Subject, Who
from ._resources import covers, parse, segments
from ._tokens import parse_token

# NULL where the function would abort the application's transaction, or cannot tell.
_SQL = """SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN (SELECT
CAST(to_json(f) AS text) FROM "{}".freshness(:path, :principal, :actor, :horizon) f WHERE scope IS NOT NULL) END"""
FIRST_POLL, MAX_POLL = 0.005, 0.05


@dataclass
class RelayState:
    subject: Who
    schema: str
    wait: float
    allow_stale: bool

    token: str | None = field(init=False, default=None)
    scopes: list[str] = field(init=False, default_factory=list)
    """The paths for which the token is fresh."""
    horizon: str = field(init=False, default="")
    waited: float = field(init=False, default=0)
    is_pending: bool = field(init=False, default=False)
    decisions: dict[tuple[str, bool], bool] = field(init=False, default_factory=dict)
    """By question, and by whether shadow mode has asked it, whose decisions may be stale."""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[\w$-]+", self.schema):
            raise ValueError(f"invalid schema {self.schema!r}: expected the relay's --mapping-schema")
        if not 0 <= self.wait < math.inf:
            raise ValueError(f"invalid wait {self.wait!r}: expected a number of seconds")
        if not isinstance(self.allow_stale, bool):
            raise TypeError(f"invalid allow_stale {self.allow_stale!r}: expected True or False")

    def covers(self, path: str) -> bool:
        return any(covers(scope, path) for scope in self.scopes)

    def query(self, path: str) -> Query:
        who = self.subject if isinstance(self.subject, Subject) else Subject(self.subject)
        principal = who.principal if isinstance(who.principal, str) else "*"
        path = parse(path, wildcards=True)  # the function's error would abort the application's transaction
        return Query(
            _SQL.format(self.schema),
            {"path": path, "principal": principal, "actor": who.actor or "", "horizon": self.horizon},
        )

    def pause_after(self, result: str) -> float:
        """Return how long to wait before running the query again, or 0 once its path is covered."""
        found = parse_freshness(result)
        must_wait = found.revoking and not self.allow_stale
        self.horizon = found.horizon
        # New access leaves half of the time for revocations in other tenants.
        if (must_wait and self.waited < self.wait) or (found.recent and self.waited < self.wait / 2):
            return min(FIRST_POLL + self.waited / 2, MAX_POLL, self.wait - self.waited)
        if must_wait:
            raise _behind(f"has not delivered a change that may revoke access in {found.scope}")
        self.token = found.token
        self.is_pending = self.is_pending or found.pending
        self.scopes.append(found.scope)
        return 0

    def reject_restore(self, sent: str | None, own: str) -> None:
        """After a restore, a client replaces the token with a consistent read, and keeps the token of that."""
        a, b = parse_token(sent or ""), parse_token(own)
        if a and b and not (a.includes(b) or b.includes(a) or self.allow_stale):
            raise _behind("has not repaired remit since a restore")


def _behind(problem: str) -> UnavailableError:
    return UnavailableError("RELAY_BEHIND", f"the relay {problem}: run remit sync status")


def freshness_unknown(cause: Exception) -> UnavailableError:
    message = f"cannot ask the database whether the relay has caught up: {cause}"
    return UnavailableError("FRESHNESS_UNKNOWN", f"{message} (a test without a relay needs the mapping fixture)")


def parent_paths(parents: Iterable[Any]) -> list[str]:
    return [p.parent if isinstance(p, Link) else p for p in parents if not is_missing(p)]


def scope_of(table: TableDescription, below: str) -> str:
    """Return the part of a list's path that the parents of all its rows share."""
    scope = segments(parse(below, wildcards=True))
    own, *parents = (segments(re.sub(r":\w+\}", "}", t)) for t in (table.resource, *parent_paths(table.parents)))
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
