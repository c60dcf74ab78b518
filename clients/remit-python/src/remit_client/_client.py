"""The synchronous client. After a change, run `make generate` to update the asyncio one."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar, overload

import httpx

from . import _people, _queries, _tenant_history
from ._agreements import REPORT_DELAY
from ._cache import Cache
from ._changes import (
    Change,
    DeleteLink,
    Grant,
    LinkResource,
    Requirements,
    Revoke,
    SetDisplayName,
    SetPrincipalName,
    StartOnResource,
    StopOnResource,
    UnlinkResource,
    Until,
    UpdatePermissionRules,
)
from ._core import Core
from ._freshness import StaleLog
from ._links import NO_LIMIT, Link, NoLimit, Parents, PreviousLink, ResourceDescription
from ._list_filter import FilterRequest, Fixed, ListFilter, TableDescription
from ._list_page import ColumnsOf, PageQuery
from ._mapping_source import Follower, IgnoredMappingLog
from ._options import ReadOptions, WriteOptions
from ._process import PerProcess
from ._questions import NOT_GIVEN, Everyone, Question, Values, Who, decision_of
from ._records import PrincipalDescription
from ._search import Search, SearchFilter, SearchIndex, SearchResult
from ._search_page import fill_page
from ._settings import DEFAULT_TIMEOUT, Authority, read_settings
from ._shadow import SHADOW_TIMEOUT, Shadow
from ._steps import Steps
from ._stops import StopResult
from ._sync_runner import SyncRunner
from ._tenant_history import TenantFilters, TenantWatch, poll_tenants
from ._watch import Watch, WatchFilters, poll_events
from ._where import Where

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

H = TypeVar("H")
P = ParamSpec("P")
T = TypeVar("T")


def _method(query: Callable[Concatenate[Core, P], Steps[T]]) -> Callable[Concatenate[Remit, P], T]:
    @wraps(query)
    def method(self: Remit, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return self._run(query(self._core, *args, **kwargs))

    return method


class Remit:
    """A client for remit. Create one per application: it is safe to share across threads and forked processes.

    Args:
        url: The node URLs, as a list or a comma-separated string. A host name expands to all of its IP addresses.
            Default: `REMIT_URL`, or else `http://127.0.0.1:7600`.
        key: The API key. Default: `REMIT_KEY`.
        project: The project name, which is optional with a project key. Default: `REMIT_PROJECT`.
        ca: The CA file for the nodes' certificates, or an `ssl.SSLContext`. Default: `REMIT_TLS_CA`.
        insecure: Allow `http://` to remote hosts. Default: `REMIT_INSECURE`.
        timeout: The timeout of a call in seconds, including retries.
        cache: Enable the decision cache with these settings.
        transport: A custom httpx transport, for example for a proxy. It is then responsible for DNS and TLS.
        shadow: Make a check with `expected` return that decision. It then takes at most half a second, and logs an
            error instead of raising it.
        fail_fast_after: Once every node has been unavailable for this many seconds, checks and list filters fail at
            once, until a probe each second succeeds. Default: never, or 5 for the calls of an `Authorization`.
    """

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        *,
        key: str | None = None,
        project: str | None = None,
        ca: Authority | None = None,
        insecure: bool | None = None,
        timeout: float = DEFAULT_TIMEOUT,
        cache: Cache | None = None,
        transport: httpx.BaseTransport | None = None,
        shadow: bool = False,
        fail_fast_after: float | None = None,
    ) -> None:
        if not isinstance(shadow, bool):  # the text of an environment variable would be true
            raise TypeError(f"invalid shadow {shadow!r}: expected True or False")
        self._shadow = Shadow() if shadow else None
        self._stale_log = StaleLog()
        self._ignored_mapping_log = IgnoredMappingLog()
        self._fixture: Callable[[], Follower] | None = None
        settings = read_settings(url, key, project, ca, insecure, timeout, fail_fast_after)
        self._core = Core(settings, cache, look_up=transport is None)
        self._runner = PerProcess(lambda: SyncRunner(transport, settings.tls))

    @property
    def token(self) -> str:
        """The revision token of this client's latest write or fully consistent read, or an empty string."""
        return self._core.token

    def check(
        self,
        subject: Who,
        permission: str,
        resource: str,
        *,
        values: Values | None = None,
        parents: Parents = (),
        expected: object = NOT_GIVEN,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> bool:
        """Return whether a subject has a permission on a resource.

        All reads reflect this client's own writes, and accept the following arguments.

        Args:
            values: The values against which role conditions are evaluated, such as `{"amount": 120}`.
            parents: Parents of the resource for this request, and a `Link` for each further hop. Take them from your
                database row, never from the URL: a user who can choose the parent can access any resource.
            expected: Only for checks, the decision of your previous system. `remit mismatches` shows the differences.
            token: A revision token. The data read is at least as fresh.
            consistent: Reflect every previously acknowledged write by any client.
            fresh_mapping: The name of the mapping whose freshness query you have just run, or "." if it has none. The
                read then does not fail with `MAPPING_STALE` for that mapping. See `Authorizer.fresh_mapping`.
            timeout: The timeout of this call in seconds.
        """
        old = decision_of(expected)
        question = partial(Question, subject, permission, resource, values=values, parents=parents, expected=old)
        if old is not None:
            return self._compare(
                old, question, token=token, consistent=consistent, fresh_mapping=fresh_mapping, timeout=timeout
            )
        return self._run(self._core.check(question(), token, consistent, timeout, fresh_mapping))

    def check_many(
        self,
        questions: Iterable[Question],
        *,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[bool]:
        """Evaluate a batch of checks. If one is invalid, the error's metadata has its 0-based index as `question`."""
        if not self._shadow:
            return self._run(self._core.check_many(questions, token, consistent, timeout, fresh_mapping))
        questions = list(questions)
        compared = [q for q in questions if q.expected is not None]
        if not self._shadow.is_paused:
            with self._shadow.logging_errors():
                self._run(self._core.check_many(compared, token, consistent, SHADOW_TIMEOUT, fresh_mapping))
        others = [q for q in questions if q.expected is None]
        enforced = iter(
            self._run(self._core.check_many(others, token, consistent, timeout, fresh_mapping)) if others else ()
        )
        return [next(enforced) if q.expected is None else q.expected for q in questions]

    @overload
    def filter(
        self,
        subject: Who,
        permission: str,
        resources: Iterable[str],
        *,
        values: Values | None = None,
        parents: Parents | Callable[[str], Parents] = (),
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[str]: ...

    @overload
    def filter(
        self,
        subject: Who,
        permission: str,
        resources: Iterable[T],
        *,
        key: Callable[[T], str],
        values: Values | None = None,
        parents: Parents | Callable[[T], Parents] = (),
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[T]: ...

    def filter(
        self,
        subject: Who,
        permission: str,
        resources: Iterable[Any],
        *,
        key: Callable[[Any], str] | None = None,
        values: Values | None = None,
        parents: Parents | Callable[[Any], Parents] = (),
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[Any]:
        """Return the allowed resources in order. To filter other objects, pass a `key` that returns their resource.

        `parents` can also be a function that returns the parents of each item.
        """
        return self._run(
            self._core.filter(
                subject, permission, resources, key, values, token, consistent, timeout, fresh_mapping, parents
            )
        )

    def list_filter(
        self,
        subject: Who,
        permission: str,
        table: TableDescription,
        *,
        below: str = "/",
        values: Values | None = None,
        fixed: Fixed | None = None,
        max_values: int | None = None,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> ListFilter:
        """Return a filter that selects the rows of a table on which a subject has a permission.

        The API key must be allowed to read grants, for example through the admin role viewer. A filter grows with the
        subject's access, so use `list_page` for one page of a large tenant.

        Args:
            below: Select only rows on or below this resource, such as a tenant.
            values: The condition values that all rows share.
            fixed: Select only rows with these values in columns of the templates, such as `{"folder_id": 3}`.
            max_values: Fail quickly with `FILTER_TOO_LARGE` if the filter would have more values.
        """
        request = FilterRequest(
            subject, permission, table, below, values, fixed, max_values, token, consistent, timeout, fresh_mapping
        )
        return self._run(self._core.list_filter(request))

    def search_filter(
        self,
        subject: Who,
        permission: str,
        table: TableDescription,
        index: SearchIndex,
        *,
        below: str = "/",
        values: Values | None = None,
        fixed: Fixed | None = None,
        max_values: int | None = None,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> SearchFilter:
        """Like `list_filter`, for a search index. A stale index can return hits that are not allowed any more.

        `list_page` with a `Search` verifies the hits against the current rows.
        """
        request = FilterRequest(
            subject, permission, table, below, values, fixed, max_values, token, consistent, timeout, fresh_mapping
        )
        return self._run(self._core.search_filter(request, index))

    @overload
    def list_page(
        self,
        subject: Who,
        permission: str,
        table: TableDescription,
        query: PageQuery[T],
        *,
        size: int,
        after: T | None = None,
        columns_of: ColumnsOf[T] | None = None,
        below: str = "/",
        values: Values | None = None,
        fixed: Fixed | None = None,
        max_values: int | None = None,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[T]: ...

    @overload
    def list_page(
        self,
        subject: Who,
        permission: str,
        table: TableDescription,
        query: Search[H, T],
        *,
        size: int,
        offset: int = 0,
        columns_of: ColumnsOf[T] | None = None,
        below: str = "/",
        values: Values | None = None,
        fixed: Fixed | None = None,
        max_values: int | None = None,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[SearchResult[H, T]]: ...

    def list_page(
        self,
        subject: Who,
        permission: str,
        table: TableDescription,
        query: PageQuery[T] | Search[Any, T],
        *,
        size: int,
        after: T | None = None,
        offset: int = 0,
        columns_of: ColumnsOf[T] | None = None,
        below: str = "/",
        values: Values | None = None,
        fixed: Fixed | None = None,
        max_values: int | None = None,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[Any]:
        """Return the next rows on which a subject has a permission. A page with fewer than `size` rows is the last.

        It costs about the same in a tenant of any size: the query gets a list filter if that is small, and otherwise
        the rows are checked as they are read. The other arguments are those of `list_filter`.

        Args:
            query: Takes a filter, a row or None, and a limit. It returns up to that many rows that match the filter and
                follow the row, in an order without ties. It can be called several times, and its filter can select
                rows that are not allowed, so it must only return the rows. With a `Search` instead, the page has a
                `SearchResult` for each hit whose current row is allowed.
            after: The last row of the previous page. Only `query` reads it.
            offset: For a `Search`, the number of allowed hits to skip. With `size`, it is at most 10,000.
            columns_of: Returns a row's columns by their names in the templates, unless the row has them as attributes
                or keys.
            max_values: Limits the filters that `query` gets.
            timeout: The timeout of each call to remit.
        """
        request = FilterRequest(
            subject, permission, table, below, values, fixed, max_values, token, consistent, timeout, fresh_mapping
        )
        return self._run(fill_page(self._core, request, query, size, after, offset, columns_of))

    def where(
        self,
        subject: Who,
        permission: str,
        *,
        below: str = "/",
        values: Values | None = None,
        parents: Iterable[Link] = (),
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> Where:
        """Return the resources on which a subject has a permission.

        The API key must be allowed to read grants, for example through the admin role viewer.
        """
        return self._run(
            self._core.where(subject, permission, below, values, token, consistent, timeout, fresh_mapping, parents)
        )

    def describe_resources(
        self,
        resources: Iterable[str],
        *,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[ResourceDescription]:
        """Return the display names and stored parents of resources, except those whose grants the key cannot read."""
        return self._run(self._core.describe_resources(resources, token, consistent, timeout, fresh_mapping))

    def describe_principals(
        self,
        principals: Iterable[str],
        *,
        token: str | None = None,
        consistent: bool = False,
        fresh_mapping: str | None = None,
        timeout: float | None = None,
    ) -> list[PrincipalDescription]:
        """Return those of some principals that have a display name, in order."""
        return self._run(self._core.describe_principals(principals, token, consistent, timeout, fresh_mapping))

    who = _method(_queries.who)
    explain = _method(_queries.explain)
    held_permissions = _method(_queries.held_permissions)
    principal_grants = _method(_queries.principal_grants)
    resource_grants = _method(_queries.resource_grants)
    resource_stops = _method(_queries.resource_stops)
    permissions = _method(_queries.permissions)
    roles = _method(_queries.roles)
    role = _method(_queries.role)
    groups = _method(_queries.groups)
    group = _method(_queries.group)
    members = _method(_queries.members)
    scoped_roles = _method(_queries.scoped_roles)
    scoped_groups = _method(_queries.scoped_groups)
    linked_children = _method(_queries.linked_children)
    links_from = _method(_queries.links_from)
    links_to = _method(_queries.links_to)
    people = _method(_people.people)
    tenant_history = _method(_tenant_history.tenant_history)
    dry_run = _method(_queries.dry_run)
    request = _method(_queries.request)

    def watch(self, *, after: str | None = None, **filters: Unpack[WatchFilters]) -> Watch:
        """Iterate over the events after a revision token, or from the first iteration on, in order and exactly once.

        It keeps retrying while nodes fail. `principal`, `resource`, `role` and `permission` select the changes that
        can affect them. To resume in another process, store the iterator's `position`.
        """
        return Watch(self._run, poll_events(self._core, filters), after)

    def watch_tenant_history(
        self,
        tenant: str | None = None,
        *,
        pattern: str | None = None,
        after: str | None = None,
        from_oldest: bool = False,
        **filters: Unpack[TenantFilters],
    ) -> TenantWatch:
        """Iterate over batches of the events that `tenant_history` lists, in order and exactly once.

        Store each batch and its position in one transaction, even an empty one: an old position can fall out of the
        history. The watch keeps retrying while nodes fail, and raises `HISTORY_NOT_KEPT` after a gap.

        Args:
            pattern: Instead of one tenant, all that match a pattern such as `/ws/*`.
            after: The position or revision token to start after. Default: the first iteration.
            from_oldest: Without `after`, start at the oldest retained event.
        """
        return TenantWatch(self._run, poll_tenants(self._core, tenant, pattern, filters, from_oldest), after)

    def grant(
        self,
        principal: str | Everyone,
        resource: str,
        *,
        permissions: Sequence[str] = (),
        roles: Sequence[str] = (),
        until: Until = None,
        **options: Unpack[WriteOptions],
    ) -> str:
        """Grant permissions and roles on and below a resource. See `apply` for the options and the result."""
        return self.apply([Grant(principal, resource, permissions=permissions, roles=roles, until=until)], **options)

    def revoke(
        self,
        principal: str | Everyone,
        resource: str,
        *,
        permissions: Sequence[str] = (),
        roles: Sequence[str] = (),
        **options: Unpack[WriteOptions],
    ) -> str:
        """Revoke what was granted on exactly this resource. See `apply` for the options and the result."""
        return self.apply([Revoke(principal, resource, permissions=permissions, roles=roles)], **options)

    def link(
        self,
        resource: str,
        parent: str,
        *,
        previous_parent: str | None = None,
        holders_of: str | NoLimit = NO_LIMIT,
        up_to: str | NoLimit = NO_LIMIT,
        until: Until = None,
        previous: PreviousLink | None = None,
        **options: Unpack[WriteOptions],
    ) -> str:
        """Make a resource also inherit from a parent. With `previous_parent`, move it from there atomically.

        The limits are part of a link's identity, so any other links to that parent stay. None is not a valid limit.

        Args:
            resource: The resource that inherits, with everything below it.
            parent: The resource to inherit from.
            previous_parent: For a move, the former parent. Neither link can have limits or expire.
            holders_of: A permission, the pass. The link works only for principals who have it on `resource`, by path
                and without conditions.
            up_to: A role. The link passes on only its unconditional permissions.
            until: When the link expires. If it already exists, the later expiry wins.
            previous: The link to replace atomically, for a move or a change of limits. The new link keeps its expiry,
                unless `until` is set.
            options: See `apply`.
        """
        change = LinkResource(
            resource,
            parent,
            previous_parent=previous_parent,
            holders_of=holders_of,
            up_to=up_to,
            until=until,
            previous=previous,
        )
        return self.apply([change], **options)

    def unlink(self, resource: str, parent: str, **options: Unpack[WriteOptions]) -> str:
        """Remove all links from a resource to a parent, whatever their limits are."""
        return self.apply([UnlinkResource(resource, parent)], **options)

    def delete_link(
        self,
        resource: str,
        parent: str,
        *,
        holders_of: str | NoLimit = NO_LIMIT,
        up_to: str | NoLimit = NO_LIMIT,
        at: Until = None,
        **options: Unpack[WriteOptions],
    ) -> str:
        """Remove the link that has exactly these limits. `at` schedules that, and never extends its expiry."""
        return self.apply([DeleteLink(resource, parent, holders_of=holders_of, up_to=up_to, at=at)], **options)

    def set_display_name(self, resource: str, name: str, **options: Unpack[WriteOptions]) -> str:
        """Set the name by which people find a resource. An empty name removes it."""
        return self.apply([SetDisplayName(resource, name)], **options)

    def set_principal_name(self, principal: str, name: str, **options: Unpack[WriteOptions]) -> str:
        """Set the display name by which people find a user or a service. An empty name removes it."""
        return self.apply([SetPrincipalName(principal, name)], **options)

    def update_permission_rules(
        self,
        name: str,
        *,
        add_requirements: Requirements = (),
        remove_requirements: Requirements = (),
        reserved: bool | None = None,
        **options: Unpack[WriteOptions],
    ) -> str:
        """Add and remove requirements of a permission, and set whether it is reserved. See `UpdatePermissionRules`."""
        update = UpdatePermissionRules(
            name, add_requirements=add_requirements, remove_requirements=remove_requirements, reserved=reserved
        )
        return self.apply([update], **options)

    def split_permission(self, name: str, *, like: str, description: str = "", **options: Unpack[WriteOptions]) -> str:
        """Create a permission that is allowed exactly where an existing one is, and return the revision token.

        It takes many short steps in a large project, each with its own timeout. The new permission exists only after
        the last. After an error, call it again to finish, or delete the new permission to cancel.
        """
        return self._run(self._core.split_permission(name, like, description, options))

    def stop_on_resource(
        self,
        principal: str | Everyone,
        resource: str,
        *,
        permissions: Sequence[str] | None = None,
        **options: Unpack[WriteOptions],
    ) -> StopResult:
        """Suspend a principal, or everyone, on and below a resource, and wait until that is in effect on all nodes.

        `permissions` limits the stop to these and those that require them. An empty list is an error. Grants remain.
        """
        stop = StopOnResource(principal, resource, permissions=permissions)
        return self._run(self._core.stop_on_resource(stop, options))

    def start_on_resource(
        self,
        principal: str | Everyone,
        resource: str,
        *,
        permissions: Sequence[str] | None = None,
        keep_limited: bool = False,
        **options: Unpack[WriteOptions],
    ) -> str:
        """Lift the stops of a principal, or those of everyone, on exactly this resource.

        `permissions` lifts only the stops that are limited to these, and `keep_limited` only the unlimited one.
        """
        start = StartOnResource(principal, resource, permissions=permissions, keep_limited=keep_limited)
        return self.apply([start], **options)

    def apply(self, changes: Iterable[Change], **options: Unpack[WriteOptions]) -> str:
        """Apply changes as one atomic transaction and return its revision token.

        Args:
            reason: The reason for the change, recorded in the history.
            on_behalf_of: The person on whose behalf the change is made, recorded in the history.
            request_id: An idempotency key (a UUID). Repeating a write with the same key changes nothing.
            everywhere: Wait until no node can serve data from before the write. Client caches still can.
            timeout: The timeout of this call in seconds.
        """
        return self._run(self._core.apply(changes, options))

    def remove_principal(self, principal: str, **options: Unpack[WriteOptions]) -> str:
        """Remove all grants and memberships of a principal, in batches of about 1,000. On error, call it again.

        If a mapping owns some, it removes the others, and then raises an error with the reason `MAPPED_RECORD`.
        """
        return self._run(self._core.remove_principal(principal, options))

    def remove_principal_from_resource(self, principal: str, resource: str, **options: Unpack[WriteOptions]) -> str:
        """Remove a principal's grants on and below a resource, and its memberships in the groups whose scope is there.

        It works in batches of about 1,000. On error, call it again.
        """
        return self._run(self._core.remove_principal_from_resource(principal, resource, options))

    def remove_resource(self, resource: str, *, remove_stops: bool = False, **options: Unpack[WriteOptions]) -> str:
        """Remove all grants, links and display names on and below a resource, and the roles and groups scoped there.

        It works in batches of about 1,000. On error, call it again. Stops stay, unless `remove_stops` is set.
        """
        return self._run(self._core.remove_resource(resource, options, remove_stops=remove_stops))

    def move_resource(self, resource: str, to: str, **options: Unpack[WriteOptions]) -> str:
        """Move all grants on and below a resource, in batches of about 500. On error, call it again."""
        return self._run(self._core.move_resource(resource, to, options))

    def close(self) -> None:
        """Close the connections. Subsequent calls fail."""
        self._runner.get().close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _compare(self, expected: bool, bind: Callable[[], Question], **options: Unpack[ReadOptions]) -> bool:
        """Make a check with `expected`. Shadow mode also covers the errors of making the question."""
        allowed = expected
        with self._shadow.logging_errors() if self._shadow else nullcontext():
            [allowed] = self.check_many([bind()], **options)
        return allowed

    def _count_agreements(self, count: int) -> None:
        self._core.agreements.get().add(count)
        self._runner.get().defer(self._core.report_agreements, REPORT_DELAY)

    def _run(self, steps: Steps[T]) -> T:
        return self._runner.get().run(steps)
