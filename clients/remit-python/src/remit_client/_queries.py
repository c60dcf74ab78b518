"""Queries, dry runs and raw requests. Each public function is a method of both `Remit` and `AsyncRemit`."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal, TypeVar
from urllib.parse import quote
from uuid import UUID

from . import _records as records
from . import _scopes as scopes
from ._answers import field, objects_in, texts, token_in
from ._attempts import Call
from ._change_fields import change_fields
from ._changes import Change
from ._core import APPLY, LIST_LINKS, RESOURCE_STOPS, SCOPED_GROUPS, SCOPED_ROLES, Core, next_cursor, warn_of_conditions
from ._errors import FailedPreconditionError, InvalidArgumentError, older_node
from ._links import Link, Parents, parents_field
from ._options import ReadOptions
from ._questions import EVERYONE, Everyone, Json, Values, Who, subject_fields, values_field
from ._records import Effect, Explanation, Group, Holders, Listing, Member, Permission, Role, StoredGrant
from ._resources import id_text, parse
from ._steps import Steps
from ._stops import ResourceStop, stop_in

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")

EXPLANATION = "/access-service/v1/explanation"
GROUPS = "/access-service/v1/groups"
HELD_PERMISSIONS = "/access-service/v1/held-permissions"
HOLDERS = "/access-service/v1/holders"
PERMISSIONS = "/permissions-service/v1/permissions"
ROLES = "/permissions-service/v1/roles"

DRY_RUN_SECONDS = 2.0  # added to each attempt
DRY_RUN_PAGE_SIZE = 1000
DRY_RUN_RESTARTS = 2
# Holders are listed for one resource, so the closed resources below it do not matter.
_IGNORE_CLOSED = {"accept_closed_resources": True, "max_closed_resources": 1}
_WITHOUT_PROJECT = ("/organisation-service/", "/cluster-service/", "/identity-service/")


def who(
    core: Core,
    resource: str,
    permission: str | None = None,
    *,
    expand_groups: bool = True,
    include_conditional: bool = False,
    accept_stops: bool = False,
    accept_incomplete: bool = False,
    actor: str | None = None,
    principal_prefix: str | None = None,
    values: Values | None = None,
    parents: Parents = (),
    **options: Unpack[ReadOptions],
) -> Steps[Holders]:
    """Return who has a permission, or any permission, on a resource, and through which grants.

    Args:
        expand_groups: List the members of each group instead of the group.
        include_conditional: Also list access whose conditions `values` do not meet.
        accept_stops: Accept holders with `exceptions`, which you must apply. Otherwise they raise `STOPPED_RESOURCES`.
        accept_incomplete: Accept a list with `partial_groups`. Otherwise it raises `LIST_INCOMPLETE`.
        actor: List only the access that this actor also has.
        principal_prefix: List only principals whose ID starts with this, such as `user:`, and grants to everyone.
    """
    fields = {"resource_uri": resource, "expand_groups": expand_groups, "include_conditional": include_conditional}
    fields |= filters(permission=permission, actor_id=actor) | values_field(values) | parents_field(parents)
    fields |= filters(principal_prefix=principal_prefix or None)
    fields |= {"accept_stops": True, "omit_stops_below": True, **_IGNORE_CLOSED}
    pages = yield from core.read_pages("POST", HOLDERS, fields, options)
    found = _listing(pages, "holders", records.holder_in)
    holders = Holders(found, found.token, found.redacted)
    holders.unresolved_groups = tuple(dict.fromkeys(g for page in pages for g in texts(page, "unresolved_groups")))
    holders.closed_resource = pages[0].get("closed_resource") or None
    holders.partial_groups = tuple(dict.fromkeys(g for page in pages for g in _partial_groups(page)))
    holders.incomplete = any(page.get("incomplete") for page in pages)
    holders.omitted, holders.type_error = records.omitted_in(pages[0]), records.type_error_in(pages[0])
    if not accept_stops and any(holder.exceptions or holder.more_exceptions for holder in holders):
        message = f"a group or everyone has access to {resource!r}, but some members are stopped"
        raise FailedPreconditionError("STOPPED_RESOURCES", f"{message}: pass accept_stops, and read the exceptions")
    if holders.incomplete and not accept_incomplete:
        message = f"others may have access to {resource!r} through groups whose members cannot be listed"
        raise FailedPreconditionError("LIST_INCOMPLETE", f"{message}: pass accept_incomplete, and read partial_groups")
    return holders


def _partial_groups(page: Json) -> list[str]:
    return texts(page, "partial_groups") if "partial_groups" in page else []


def explain(
    core: Core,
    subject: Who,
    permission: str,
    resource: str,
    *,
    values: Values | None = None,
    parents: Parents = (),
    **options: Unpack[ReadOptions],
) -> Steps[Explanation]:
    """Return why a check is allowed or denied."""
    fields = {"permission": permission, "resource_uri": resource, **subject_fields(subject, values)}
    message = yield from core.read("POST", EXPLANATION, fields | parents_field(parents), options)
    return records.explanation_in(message, _token(message))


def held_permissions(
    core: Core,
    subject: Who,
    resource: str,
    *,
    values: Values | None = None,
    parents: Parents = (),
    **options: Unpack[ReadOptions],
) -> Steps[Listing[str]]:
    """Return the permissions that a subject has on a resource, sorted."""
    fields = {"resource_uri": resource, **subject_fields(subject, values), **parents_field(parents)}
    pages = yield from core.read_pages("POST", HELD_PERMISSIONS, fields, options)
    return Listing((name for page in pages for name in texts(page, "permissions")), _token(pages[0]))


def principal_grants(
    core: Core, principal: str | Everyone, *, below: str | None = None, **options: Unpack[ReadOptions]
) -> Steps[Listing[StoredGrant]]:
    """Return the grants that are stored for a principal, without those of its groups."""
    whose = "everyone" if principal is EVERYONE else f"principal/{_segment(principal)}"
    pages = yield from core.read_pages("GET", f"{PERMISSIONS}/assignments/{whose}", filters(below=below), options)
    found = _listing(pages, "assignments", lambda assignment: records.grants_in(assignment, principal))
    return Listing((grant for grants in found for grant in grants), found.token)


def resource_grants(
    core: Core, resource: str, *, inherited: bool = False, parents: Parents = (), **options: Unpack[ReadOptions]
) -> Steps[Listing[StoredGrant]]:
    """Return the grants that are stored on a resource. `inherited` adds those that reach it by path or link."""
    resource = parse(resource)
    fields = {"resource_uri": resource, "stored": True, **_IGNORE_CLOSED, **parents_field(parents)}
    pages = yield from core.read_pages("POST", HOLDERS, fields, options)
    if not all(page.get("stored") for page in pages):  # effective access omits grants that a caller may have to revoke
        raise older_node()
    holders = _listing(pages, "holders", lambda holder: holder)
    grants = (
        grant
        for holder in holders
        for source in objects_in(holder, "sources")
        for grant in records.grants_in(source, records.principal_in(holder))
        if inherited or grant.resource == resource
    )
    return Listing(dict.fromkeys(grants), holders.token, inherited and holders.redacted)


def resource_stops(
    core: Core,
    resource: str,
    *,
    principal: str | Everyone | None = None,
    permission: str | None = None,
    include_above: bool = False,
    **options: Unpack[ReadOptions],
) -> Steps[Listing[ResourceStop]]:
    """Return the stops on and below a resource, sorted by resource and principal.

    Args:
        principal: List only the stops of this principal, or only those of everyone.
        permission: List only the stops that are limited to permissions that include this one.
        include_above: Also list the stops above the resource, which apply to it too.
    """
    query = {"resource_uri": parse(resource), "include_above": include_above, **filters(permission=permission)}
    query |= {"everyone": True} if isinstance(principal, Everyone) else filters(principal_id=principal)
    return _listing((yield from core.read_pages("GET", RESOURCE_STOPS, query, options)), "stops", stop_in)


def permissions(core: Core, **options: Unpack[ReadOptions]) -> Steps[Listing[Permission]]:
    """Return the project's permissions, sorted by name."""
    pages = yield from core.read_pages("GET", PERMISSIONS, {}, options)
    return _listing(pages, "permissions", records.permission_in)


def roles(core: Core, scope: str | None = None, **options: Unpack[ReadOptions]) -> Steps[Listing[Role]]:
    """Return the unscoped roles, or those whose scope is on or below a resource."""
    path, query = (ROLES, {}) if scope is None else (SCOPED_ROLES, _scope(scope))
    pages = yield from core.read_pages("GET", path, query, options)
    return _listing(pages, "roles", lambda role: records.role_in(role, _token(pages[0])))


def role(core: Core, name: str, **options: Unpack[ReadOptions]) -> Steps[Role]:
    """Return a role by its full name, or raise `NotFoundError`."""
    message = yield from core.read("GET", f"{ROLES}/{_segment(name)}", {}, options)
    return records.role_in(message, _token(message))


def groups(
    core: Core, scope: str | None = None, *, member: str | None = None, **options: Unpack[ReadOptions]
) -> Steps[Listing[Group]]:
    """Return the unscoped groups, or those whose scope is on or below a resource.

    `member` selects the groups of which it is a direct member. Without `scope`, these include scoped groups.
    """
    path, query = (GROUPS, {}) if scope is None else (SCOPED_GROUPS, _scope(scope))
    pages = yield from core.read_pages("GET", path, query | filters(member=member), options)
    return _listing(pages, "groups", lambda group: records.group_in(group, _token(pages[0])))


def group(core: Core, name: str, **options: Unpack[ReadOptions]) -> Steps[Group]:
    """Return a group by its full name, or raise `NotFoundError`."""
    message = yield from core.read("GET", f"{GROUPS}/{_segment(name)}", {}, options)
    return records.group_in(field(message, "group", dict), _token(message))


def members(
    core: Core, group: str, *, recursive: bool = False, **options: Unpack[ReadOptions]
) -> Steps[Listing[Member]]:
    """Return the members of a group. `recursive` adds those of nested groups."""
    pages = yield from core.read_pages("GET", f"{GROUPS}/{_segment(group)}/members", {"recursive": recursive}, options)
    return _listing(pages, "members", records.member_in)


def scoped_roles(core: Core, scope: str, **options: Unpack[ReadOptions]) -> Steps[Listing[scopes.ScopedRole]]:
    """Return the roles whose scope is on or below a resource, sorted by scope and name."""
    pages = yield from core.read_pages("GET", SCOPED_ROLES, _scope(scope), options)
    return _listing(pages, "roles", scopes.role_in)


def scoped_groups(core: Core, scope: str, **options: Unpack[ReadOptions]) -> Steps[Listing[scopes.ScopedGroup]]:
    """Return the groups whose scope is on or below a resource, sorted by scope and name."""
    pages = yield from core.read_pages("GET", SCOPED_GROUPS, _scope(scope), options)
    return _listing(pages, "groups", scopes.group_in)


def linked_children(core: Core, parent: str, **options: Unpack[ReadOptions]) -> Steps[Listing[str]]:
    """Return the resources that have a permanent link without limits to exactly this parent. See also `links_to`."""
    pages = yield from core.read_pages("GET", LIST_LINKS, {"resource_uri": parse(parent), "children": True}, options)
    return _listing(pages, "links", lambda link: field(link, "resource_uri", str))


def links_from(core: Core, resource: str, **options: Unpack[ReadOptions]) -> Steps[Listing[Link]]:
    """Return all stored links from exactly this resource, sorted by parent and limits."""
    pages = yield from core.read_pages("GET", LIST_LINKS, {"resource_uri": parse(resource)}, options)
    return _stored_links(pages)


def links_to(core: Core, parent: str, **options: Unpack[ReadOptions]) -> Steps[Listing[Link]]:
    """Return all stored links to exactly this parent, sorted by resource and limits."""
    pages = yield from core.read_pages("GET", LIST_LINKS, {"resource_uri": parse(parent), "children": True}, options)
    return _stored_links(pages)


def _stored_links(pages: list[Json]) -> Listing[Link]:
    links = _listing(pages, "links", records.link_in)
    for page in pages:
        links.extend(records.links_in(page, "limited_links"))
    links.sort(key=lambda link: (link.resource, link.parent, link.holders_of or "", link.up_to or ""))
    return links


def dry_run(
    core: Core, changes: Iterable[Change], *, max_differences: int = 10_000, timeout: float | None = None
) -> Steps[Effect]:
    """Return who would gain and lose access through a transaction, without applying it.

    It stops reading pages once it has `max_differences`, and then sets `more`. To apply exactly what was previewed,
    start the transaction with `RequireEffectUnchanged(effect.token)`.
    """
    deadline = core.deadline(timeout)
    fields = {"changes": [change_fields(change) for change in changes], "dry_run": True}
    pages: list[Json] = []
    token, cursor, restarts = "", "", 0
    while True:
        page = {"limit": min(max_differences, DRY_RUN_PAGE_SIZE), "cursor": cursor}
        call = Call(APPLY, {**fields, "pagination": page}, extra_seconds=DRY_RUN_SECONDS)
        message = yield from core.send(call, deadline)
        # Each page is computed at the latest revision, so a write in between can shift the differences.
        if pages and _token(message) != token:
            if restarts == DRY_RUN_RESTARTS:
                break
            pages, cursor, restarts = [], "", restarts + 1
            continue
        if not restarts:
            warn_of_conditions(message.get("warnings") or ())
        pages.append(field(message, "effect", dict))
        token, cursor = _token(message), next_cursor(pages[-1]) if pages[-1].get("pagination") else ""
        if not cursor or len(pages) * DRY_RUN_PAGE_SIZE >= max_differences:
            break
    return records.effect_in(pages, token, truncated=bool(cursor))


def request(
    core: Core,
    method: Literal["GET", "POST", "PUT", "DELETE"],
    path: str,
    fields: Mapping[str, Any] | None = None,
    *,
    request_id: str | UUID | None = None,
    **options: Unpack[ReadOptions],
) -> Steps[dict[str, Any]]:
    """Make any REST call, with this client's connections, retries and revision token, and return its JSON.

    `fields` are the query of GET and DELETE, and otherwise the body. The client's project is added, except for the
    organisation, cluster and identity services. Escape names in the path with `urllib.parse.quote(name, safe="")`.
    """
    if not re.fullmatch(r"/[^?#\x00-\x1f]*", path) or {".", ".."} & set(path.split("/")):
        raise ValueError(f"invalid path {path!r}: expected one such as /access-service/v1/search, without a query")
    if method.upper() not in ("GET", "POST", "PUT", "PATCH", "DELETE"):
        raise ValueError(f"invalid method {method!r}: expected one such as GET or POST")
    call = Call(path, dict(fields or {}), method.upper(), in_project=not path.startswith(_WITHOUT_PROJECT))
    return core.request(call, request_id, options)


def filters(**given: str | None) -> Json:
    """Return the filters that are set. To a node, an empty one would match everything."""
    for name, value in given.items():
        if value == "":
            raise InvalidArgumentError("INCOMPLETE_REQUEST", f"{name} is empty: pass a value, or None for all")
    return {name: id_text(value, name) for name, value in given.items() if value is not None}


def _scope(scope: str) -> Json:
    if not scope:
        raise scopes.invalid_scope(scope)
    return {"scope": parse(scope)}


def _segment(name: str) -> str:
    if not name:
        raise InvalidArgumentError("INVALID_NAME", "the name is empty: pass a role, group or principal", {"name": ""})
    return quote(name, safe="").replace(".", "%2E")  # httpx would resolve ".."


def _token(message: Json) -> str:
    return str(token_in(message))


def _listing(pages: list[Json], kind: str, read: Callable[[Json], T]) -> Listing[T]:
    for page in pages:
        field(page, kind, list)  # a missing list must not pass for an empty one
    items = (read(item) for page in pages for item in objects_in(page, kind))
    return Listing(items, _token(pages[0]), any(page.get("redacted") for page in pages))
