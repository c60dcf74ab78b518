# Code generated from _authorizer.py by `make generate`. DO NOT EDIT.
"""The asyncio authorizer."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, TypeVar, overload

from ._async_client import AsyncRemit
from ._bound_rows import BoundRows
from ._caller import Caller
from ._connections import async_read_committed, async_read_own_rows
from ._encoded_questions import encode_questions
from ._errors import RemitError, UnavailableError
from ._explained_decision import ExplainedDecision, explained_decision, shadow_decision, unexplained_decision
from ._freshness import Coverage, ReadPoint, RelayState, freshness_unknown, paths_of, scope_of, with_plain_addresses
from ._links import Parents
from ._list_filter import Fixed, ListFilter, TableDescription
from ._list_page import AsyncPageQuery
from ._mapping_source import (
    ALTERED_TABLES,
    IS_STANDBY,
    NO_MAPPING,
    Follower,
    is_plain_connection,
    mapping_ignored,
    reject_altered_tables,
    require_postgresql,
)
from ._orm import model_table
from ._questions import NOT_GIVEN, Question, Values, Who, as_names, decision_of
from ._records import Explanation
from ._search import Search, SearchFilter, SearchIndex, SearchResult
from ._shadow import SHADOW_TIMEOUT
from .typed import AccessDeniedError, Permissions, ResourceType

H = TypeVar("H")
R = TypeVar("R")
S = TypeVar("S")
P = TypeVar("P", bound=str)

MAX_DECISIONS = 100_000  # for a batch job


class AsyncAuthorizer:
    """Like `Authorizer`, for `AsyncRemit` and an asyncio connection."""

    def __init__(
        self,
        client: AsyncRemit,
        db: object,
        subject: Who,
        tenant: str = "/",
        *,
        values: Mapping[str, object] | None = None,
        wait: float = 2.0,
        allow_stale: bool = False,
        schema: str = "remit_sync",
        max_staleness: float | None = None,
        allow_standby: bool = False,
    ) -> None:
        if not isinstance(client, AsyncRemit):
            raise TypeError(f"invalid client {client!r}: AsyncAuthorizer needs a client of type AsyncRemit")
        if not isinstance(tenant, str) or not tenant.startswith("/"):
            raise ValueError(f"invalid tenant {tenant!r}: expected a path such as '/ws/1'")
        self._client, self._db, self._subject, self._tenant, self._values = client, db, subject, tenant, values or {}
        self._state = RelayState(subject, schema, wait, allow_stale, max_staleness, allow_standby, client._stale_log)
        self._rows = BoundRows(self._values)
        self._lock = asyncio.Lock()
        self._caller = Caller()

    @property
    def staleness(self) -> float:
        """The highest age, in seconds, that `max_staleness` has accepted since the last `refresh`, or else 0."""
        return self._state.staleness

    async def check(
        self,
        kind: ResourceType[R, P, Any],
        permission: P,
        row: R,
        *,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
    ) -> bool:
        """Return whether the user has a permission on a row, like `ResourceType.check`."""
        if expected is NOT_GIVEN and extra_parents == () and (check := self._rows.check_of(kind, permission, row)):
            allowed = self._state.decisions[False].get(check)
            if allowed is not None:
                self._caller.require_subject()
                return allowed
        return await self._check(
            lambda: [kind._question(self._subject, permission, row, self._values_for(kind), extra_parents, None)],
            expected,
        )

    async def require(
        self,
        kind: ResourceType[R, P, Any],
        permission: P,
        row: R,
        *,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
    ) -> None:
        """Like `check`, but raise `AccessDeniedError` instead of returning False."""
        if not await self.check(kind, permission, row, extra_parents=extra_parents, expected=expected):
            raise self._caller.denial(kind._denial(permission, row))

    async def explain(
        self,
        kind: ResourceType[R, P, Any],
        permission: P,
        row: R,
        *,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
    ) -> ExplainedDecision:
        """Like `check`, but also return why. The API key must be allowed to read grants."""
        return await self._explain(
            lambda: [kind._question(self._subject, permission, row, self._values_for(kind), extra_parents, None)],
            expected,
        )

    async def prefetch(self, kind: ResourceType[R, P, Any], rows: Iterable[R]) -> None:
        """Check all permissions of the type on the rows of a page in one call, so that those checks need none."""
        page = list(rows)  # shadow mode must not hide an error of the application's query
        await self._send(lambda: self._questions(kind, page))

    async def permissions_many(self, kind: ResourceType[R, P, Any], rows: Iterable[R]) -> list[Permissions[P]]:
        """Like `prefetch`, and return the decisions, which are remit's even in shadow mode."""
        page = list(rows)
        with self._caller.calling():
            questions = kind._questions(self._subject, kind._permissions, page, self._values_for(kind))
            return kind._by_row(len(page), await self._decide(questions))

    async def check_path(
        self,
        permission: str,
        resource: str,
        *,
        parents: Parents = (),
        values: Values | None = None,
        expected: object = NOT_GIVEN,
    ) -> bool:
        """Like `check`, without a generated type."""
        return await self._check(lambda: [self._question(permission, resource, parents, values)], expected)

    async def require_path(
        self,
        permission: str,
        resource: str,
        *,
        parents: Parents = (),
        values: Values | None = None,
        expected: object = NOT_GIVEN,
    ) -> None:
        """Like `require`, without a generated type."""
        if not await self.check_path(permission, resource, parents=parents, values=values, expected=expected):
            raise self._caller.denial(AccessDeniedError(permission, resource))

    async def explain_path(
        self,
        permission: str,
        resource: str,
        *,
        parents: Parents = (),
        values: Values | None = None,
        expected: object = NOT_GIVEN,
    ) -> ExplainedDecision:
        """Like `explain`, without a generated type."""
        return await self._explain(lambda: [self._question(permission, resource, parents, values)], expected)

    async def prefetch_paths(self, permissions: Iterable[str], resources: Iterable[str]) -> None:
        """Like `prefetch`, for `check_path`."""
        asked, page = as_names(permissions), as_names(resources)
        await self._send(lambda: [self._question(permission, uri, (), None) for uri in page for permission in asked])

    async def list_filter(
        self, kind: ResourceType[Any, P, Any] | TableDescription, permission: P, *, fixed: Fixed | None = None
    ) -> ListFilter:
        """Return a filter for the tenant's rows that checks allow. The API key must be allowed to read grants."""
        with self._caller.calling():
            table, options = await self._begin_list(kind, permission)
            found = await self._client.list_filter(self._subject, permission, table, fixed=fixed, **options)
            self._review_response(options["token"])
        return found

    async def where(
        self, kind: ResourceType[Any, P, Any], permission: P, model: Any, *, fixed: Fixed | None = None
    ) -> Any:
        """Return `list_filter` as a condition on a model of Django or SQLAlchemy. Do not negate it."""
        table = model_table(kind, model)
        allowed = await self.list_filter(kind, permission, fixed=fixed)
        return table.where(allowed)

    async def search_filter(
        self,
        kind: ResourceType[Any, P, Any] | TableDescription,
        permission: P,
        index: SearchIndex,
        *,
        fixed: Fixed | None = None,
    ) -> SearchFilter:
        """Like `list_filter`, for a search index. Only `list_page` with a `Search` hides the hits of a stale one."""
        with self._caller.calling():
            table, options = await self._begin_list(kind, permission)
            found = await self._client.search_filter(self._subject, permission, table, index, fixed=fixed, **options)
            self._review_response(options["token"])
        return found

    @overload
    async def list_page(
        self,
        kind: ResourceType[Any, P, Any] | TableDescription,
        permission: P,
        query: AsyncPageQuery[S],
        *,
        size: int,
        after: S | None = None,
        fixed: Fixed | None = None,
    ) -> list[S]: ...

    @overload
    async def list_page(
        self,
        kind: ResourceType[Any, P, Any] | TableDescription,
        permission: P,
        query: Search[H, S],
        *,
        size: int,
        offset: int = 0,
        fixed: Fixed | None = None,
    ) -> list[SearchResult[H, S]]: ...

    async def list_page(
        self,
        kind: ResourceType[Any, P, Any] | TableDescription,
        permission: P,
        query: AsyncPageQuery[S] | Search[Any, S],
        *,
        size: int,
        after: S | None = None,
        offset: int = 0,
        fixed: Fixed | None = None,
    ) -> list[Any]:
        """Return the tenant's next rows that checks allow, like `AsyncRemit.list_page`."""
        with self._caller.calling():
            table, options = await self._begin_list(kind, permission)
            options |= {"size": size, "after": after, "offset": offset, "fixed": fixed}
            rows: list[Any] = await self._client.list_page(self._subject, permission, table, query, **options)
            self._review_response(options["token"])
        return rows

    async def token(self) -> str | None:
        """Return a revision token for other reads about the tenant, such as `who`. It waits for all users' changes."""
        with self._caller.calling():
            point = await self._cover([self._tenant], Coverage.ALL_CHANGES)
        if self._db is NO_MAPPING:
            return self._client.token or None
        return point.token

    async def fresh_mapping(self) -> str | None:
        """Return the `fresh_mapping` for the reads that get `token`, and wait like that method. Do not store it."""
        with self._caller.calling():
            point = await self._cover([self._tenant], Coverage.ALL_CHANGES)
        return point.mapping

    async def refresh(self) -> bool:
        """Forget all decisions, read the database now, and return whether remit has all of the tenant's changes.

        Call it after a commit, or after waiting for a lock. In shadow mode, it only forgets.
        """
        self._state = replace(self._state)
        if not self._client._shadow:
            with self._caller.calling():
                await self._cover([self._tenant], Coverage.ALL_CHANGES)
        return not self._state.is_pending

    def _values_for(self, kind: ResourceType[Any, Any, Any] | None, more: Values | None = None) -> Any:
        return with_plain_addresses({**self._values, **(more or {})}, kind._request_kinds if kind else {"ip": "ip"})

    def _question(self, permission: str, resource: str, parents: Parents, values: Values | None) -> Question:
        return Question(self._subject, permission, resource, parents=parents, values=self._values_for(None, values))

    def _questions(self, kind: ResourceType[R, Any, Any], rows: list[R]) -> list[Question]:
        """Bind rows whose checks will follow."""
        questions = kind._questions(self._subject, kind._permissions, rows, self._values_for(kind))
        self._rows.add(kind, rows, questions)
        return questions

    async def _begin_list(
        self, kind: ResourceType[Any, P, Any] | TableDescription, permission: P
    ) -> tuple[TableDescription, dict[str, Any]]:
        self._caller.require_subject()
        self._caller.require_tenant()
        if isinstance(kind, TableDescription):
            table, values = kind, self._values_for(None)
        else:
            kind._declared(permission)
            table, values = kind.table, kind._request_values(self._values_for(kind))
        self._client._core.reject_in_outage()
        point = await self._cover([scope_of(table, self._tenant)], Coverage.OWN_CHANGES)
        return table, {"below": self._tenant, "values": values, "token": point.token, "fresh_mapping": point.mapping}

    async def _check(self, bind: Callable[[], list[Question]], given: object) -> bool:
        expected = decision_of(given)
        if expected is not None and self._client._shadow:
            await self._send(bind, expected)
            return expected
        with self._caller.calling():
            [allowed] = await self._decide(bind(), expected)
        return allowed

    async def _explain(self, bind: Callable[[], list[Question]], expected: object) -> ExplainedDecision:
        """Make the check first, so that this waits, fails and remembers exactly as a check does."""
        bind_once = cache(bind)  # an unsaved row gets another ID each time
        allowed = await self._check(bind_once, expected)
        if expected is not NOT_GIVEN and self._client._shadow:
            return shadow_decision(allowed)
        [question] = bind_once()
        with self._caller.calling():
            try:
                explanation = await self._explanation(question, allowed)
            except RemitError as error:
                return unexplained_decision(allowed, error)
        return explained_decision(allowed, explanation)

    async def _explanation(self, q: Question, allowed: bool) -> Explanation:
        """Read a state that is as fresh as the one that has decided the check."""
        self._client._core.reject_in_outage()  # which a remembered check has not noticed
        point = await self._cover(paths_of([q]), Coverage.OWN_REVOCATIONS if allowed else Coverage.OWN_CHANGES)
        explanation = await self._client.explain(
            q.subject, q.permission, q.resource, **q._inputs(), token=point.token, fresh_mapping=point.mapping
        )
        self._review_response(point.token)
        return explanation

    async def _send(self, bind: Callable[[], list[Question]], expected: bool | None = None) -> None:
        """Make checks whose results are not needed now, so that shadow mode can ignore their errors."""
        if not (shadow := self._client._shadow):
            with self._caller.calling():
                await self._decide(bind(), expected)
        elif not shadow.is_paused:
            with shadow.logging_errors(), self._caller.calling():
                await self._decide(bind(), expected, is_shadow=True)

    async def _decide(
        self, questions: list[Question], expected: bool | None = None, is_shadow: bool = False
    ) -> list[bool]:
        """Send the checks that it does not remember, and one whose mismatch a node must record."""
        self._caller.require_subject()
        state = self._state  # which refresh replaces, so that a call in flight adds nothing to the new one
        if len(state.decisions[is_shadow]) > MAX_DECISIONS:
            state.decisions[is_shadow] = {}
        known, keys = state.decisions[is_shadow], encode_questions(questions)
        unknown = {
            key: q if expected is None else replace(q, expected=expected)
            for key, q in zip(keys, questions, strict=True)
            if key not in known or expected not in (None, known[key])
        }
        if unknown:
            results = await self._ask(list(unknown.values()), is_shadow)
            known.update(zip(unknown, results, strict=True))
        elif expected is not None:
            self._client._count_agreements(len(questions))
        return [known[key] for key in keys]

    async def _ask(self, questions: list[Question], is_shadow: bool) -> list[bool]:
        """Send checks, and wait for new access only if remit denies one."""
        self._client._core.reject_in_outage()  # before the freshness query takes a connection
        if is_shadow and not self._client._fixture:  # shadow mode leaves the database alone
            return await self._ask_at(ReadPoint(), questions, is_shadow)
        if is_shadow or any(q.expected is not None for q in questions):
            # A node would record a provisional denial as a mismatch.
            point = await self._cover(paths_of(questions), Coverage.OWN_CHANGES)
            return await self._ask_at(point, questions, is_shadow)

        point = await self._cover(paths_of(questions), Coverage.OWN_REVOCATIONS)
        results = await self._ask_at(point, questions)
        denied = [q for q, allowed in zip(questions, results, strict=True) if not allowed]
        if not denied:
            return results
        later = await self._cover(paths_of(denied), Coverage.OWN_CHANGES)
        if later.token == point.token:
            return results
        retried = iter(await self._ask_at(later, denied))
        return [allowed or next(retried) for allowed in results]

    async def _ask_at(self, point: ReadPoint, questions: list[Question], is_shadow: bool = False) -> list[bool]:
        timeout = SHADOW_TIMEOUT if is_shadow else None
        results = await self._client.check_many(
            questions, token=point.token, fresh_mapping=point.mapping, timeout=timeout
        )
        self._review_response(point.token)
        return results

    def _review_response(self, sent_token: str | None) -> None:
        self._state.reject_restore(sent_token, self._client.token)
        if self._db is NO_MAPPING and self._client._core.has_mapping:
            self._client._ignored_mapping_log.report()  # failing would make installing a mapping an outage

    async def _cover(self, paths: Iterable[str], needed: Coverage) -> ReadPoint:
        """Wait for the tenants that it has not yet waited for."""
        if self._db is NO_MAPPING:
            if self._client._fixture:
                raise mapping_ignored()
            return ReadPoint()
        async with self._lock:
            state = self._state
            if self._client._fixture and not state.token:
                state.token = await self._follow_rows(self._client._fixture())
                state.scopes = {"/": Coverage.ALL_CHANGES}
            for path in paths:
                if state.covers(path, needed):
                    continue
                try:
                    await self._wait(state, path, needed)
                except UnavailableError as error:
                    state.recover(error, path, needed)
            return ReadPoint(state.token, state.mapping)

    async def _follow_rows(self, follower: Follower) -> str:
        """Make the fixture's node follow the rows that the connection sees, and return the token."""
        require_postgresql(self._db)
        token = None
        while not token:
            token = follower.send(await async_read_own_rows(self._db, follower.sql))
        await self._vet_for_fixture(follower)
        return token

    async def _vet_for_fixture(self, follower: Follower) -> None:
        """Reject a connection on which the freshness query would fail, although the fixture could read its rows."""
        try:
            is_standby = await async_read_committed(self._db, IS_STANDBY) == "true"
            if is_standby and not self._state.allow_standby:
                raise RuntimeError("freshness needs the primary, not a standby")
            if is_plain_connection(self._db):
                reject_altered_tables(await async_read_own_rows(self._db, ALTERED_TABLES), follower)
        except Exception as error:
            message = f"with a relay, checks would fail on this connection: {error}"
            raise UnavailableError("FRESHNESS_UNKNOWN", message) from error

    async def _wait(self, state: RelayState, path: str, needed: Coverage) -> None:
        while True:
            query = state.query(path, needed)
            began = time.monotonic()
            try:
                result = await async_read_committed(self._db, query)
            except Exception as error:
                raise freshness_unknown(error, state.allow_standby) from error
            if not (pause := state.pause_after(result, needed)):
                return
            await asyncio.sleep(pause)
            state.waited += max(pause, time.monotonic() - began)
