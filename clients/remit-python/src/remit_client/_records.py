"""The results of queries and dry runs, and how to read them from responses."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import TypeVar

from ._answers import field, objects_in, texts, unexpected
from ._changes import Requirement
from ._links import Link
from ._questions import EVERYONE, Everyone, Json
from ._stops import ResourceStop, stop_in

T = TypeVar("T")


class Listing(list[T]):
    """A list with the revision token at which it was read, for `RequireUnchanged` or `watch`.

    If `redacted` is true, it omits grants on linked resources that the API key cannot read.
    """

    def __init__(self, items: Iterable[T] = (), token: str = "", redacted: bool = False) -> None:
        super().__init__(items)
        self.token = token
        self.redacted = redacted


@dataclass(frozen=True)
class Source:
    """A grant that provides access, and how it reaches the principal and the resource."""

    resource: str
    permissions: tuple[str, ...]
    roles: tuple[str, ...]
    conditions: tuple[tuple[str, ...], ...]
    """The conditions of each entry in `roles`."""
    groups: tuple[str, ...]
    """The principal is a member of the first group, and the last one holds the grant."""
    links: tuple[Link, ...]
    """The links that lead from the requested resource to the grant, up to 100."""
    everyone: bool
    until: datetime | None
    """When the grant, or a membership or link that provides it, expires."""


@dataclass(frozen=True)
class Holder:
    """A principal that has access, and why."""

    principal: str | Everyone
    sources: tuple[Source, ...]
    more_sources: bool
    exceptions: tuple[str, ...] = ()
    """With `accept_stops`, the members of a group or of everyone that lack this access."""
    more_exceptions: bool = False
    """Whether `exceptions` is truncated."""


@dataclass(frozen=True)
class Omitted:
    """What a resource's type declares and a request did not send. There may be more access with it."""

    type: str
    parents: tuple[Link, ...]
    """The templates, as the type declares them. An empty `resource` is the one that was requested."""
    values: tuple[str, ...]
    """The names of those that come from the row."""
    request_values: tuple[str, ...]


@dataclass(frozen=True)
class TypeMismatch:
    """What does not fit the project's resource types. Fields that do not apply to its kind are empty."""

    kind: str
    """`WRONG_PATH`, `WRONG_LINK` or `WRONG_VALUE`."""
    message: str
    resource: str
    parent: str
    name: str
    value: str


@dataclass(frozen=True)
class ChainEnd:
    """A resource from which another inherits, and which has no further parents."""

    resource: str
    type: str | None
    links: tuple[Link, ...]
    """The links that lead to it, up to 100."""
    closed: bool


class Holders(Listing[Holder]):
    """The result of `who`."""

    unresolved_groups: tuple[str, ...] = ()
    """Groups that have access but no members in remit. A check can still name them."""
    closed_resource: str | None = None
    """The nearest closed resource at or above the requested one."""
    incomplete: bool = False
    """With `accept_incomplete`, whether others may have access through `partial_groups`."""
    partial_groups: tuple[str, ...] = ()
    """Groups that have only some of the permission and its requirements, and whose members cannot be listed."""
    omitted: Omitted | None = None
    """Set if others may have access through parents or values that the request did not send."""
    type_error: TypeMismatch | None = None
    """Set if the request does not fit the project's resource types. If they are enforced, a check fails."""


@dataclass(frozen=True)
class BlockingLink:
    """The nearest link whose limit keeps a grant from being inherited."""

    link: Link
    pass_missing: bool
    """Whether the principal lacks the link's pass. Otherwise the link's role lacks the permission."""
    source: Source | None
    """A grant that would apply if no link had limits, if the API key can read it."""


@dataclass(frozen=True)
class Denial:
    """Why a check is denied, and the closest matches."""

    reason: str
    """Such as `HELD_ELSEWHERE`, `CONDITION_NOT_MET`, `REQUIREMENT_NOT_MET` or `STOPPED_ON_RESOURCE`."""
    held_on: tuple[str, ...]
    roles: tuple[str, ...]
    """Roles that contain the permission."""
    unmet_conditions: tuple[str, ...]
    stop: ResourceStop | None = None
    """With `STOPPED_ON_RESOURCE`, the stop, if the API key can read it."""
    restricted: Source | None = None
    """A grant that would apply without the stop or the requirement."""
    chain_ends: tuple[ChainEnd, ...] = ()
    """Where the chains of links from the resource end, none of which leads to a grant."""
    blocking_link: BlockingLink | None = None
    """Set with `LINK_LIMITED`, if the API key can read the grants of its resource."""


@dataclass(frozen=True)
class RequirementResult:
    """Whether one requirement of an explained permission is met. Its own requirements are listed separately."""

    permission: str
    on: str | None
    required_by: str
    resource: str | None
    """Where it was checked, or None if no path matches `on`."""
    met: bool
    sources: tuple[Source, ...]
    """Empty, like `denial`, if the API key cannot read the grants there."""
    denial: Denial | None
    alternatives: "tuple[RequirementResult, ...]" = ()
    """A result for each, if the requirement has several."""


@dataclass(frozen=True)
class CauseFacts:
    """What a cause is about. Fields that do not apply, or that the API key cannot read, are None."""

    principal: str | Everyone | None
    """The principal or actor that lacks the permission."""
    is_actor: bool
    permission: str | None
    """What is lacking on `resource`: the requested permission, or one that `required_by` requires."""
    resource: str | None
    required_by: str | None
    on: str | None
    """The resource of the stop or grant, the closed one, or the child of the link."""
    holder: str | None
    """Whose grant or membership it is: the principal, or one of its groups."""
    group: str | None
    role: str | None
    parent: str | None
    """The parent of the link that blocks, was removed or has expired."""
    condition: str | None
    stop: ResourceStop | None
    mapping: str | None
    """The mapping that has placed the stop, or closed the resource."""
    pass_: str | None = None
    """With `PASS_MISSING`, the permission that is lacking on `on`."""


@dataclass(frozen=True)
class DenialCause:
    """The one obstacle that best explains a denial, of the principal or else of its actor."""

    code: str
    """A stable code, such as `GRANT_EXPIRED`. Later releases may add others."""
    message: str
    """One sentence with display names, for support staff and logs."""
    public_message: str
    """The only part that is safe to show to the denied user."""
    facts: CauseFacts
    remedy: str | None
    """`GRANT`, `START` or `CHANGE_ROW`."""
    advice: str | None
    """What to do, if there is more to say than the remedy."""


@dataclass(frozen=True)
class Explanation:
    """The result of the client's `explain`. It is truthy if the check is allowed.

    Only `cause.public_message` is safe to show to the denied user.
    """

    allowed: bool
    sources: tuple[Source, ...]
    more_sources: bool
    denial: Denial | None
    closed_resource: str | None
    actor: "Explanation | None"
    redacted: bool
    token: str
    requirements: tuple[RequirementResult, ...] = ()
    """The permissions that this one requires, directly or through others."""
    omitted: Omitted | None = None
    """Set for a denial that could depend on parents or values that the request did not send."""
    type_error: TypeMismatch | None = None
    """Set if the request does not fit the project's resource types, while they are not enforced."""
    cause: DenialCause | None = None
    """None if the check is allowed, or the node runs an older release."""

    def __bool__(self) -> bool:
        return self.allowed


@dataclass(frozen=True)
class StoredGrant:
    """One granted role or permission, as it was written."""

    principal: str | Everyone
    resource: str
    role: str | None = None
    permission: str | None = None
    until: datetime | None = None


@dataclass(frozen=True)
class Permission:
    """A permission of the project."""

    name: str
    description: str
    requirements: tuple[Requirement, ...] = ()
    reserved: bool = False


@dataclass(frozen=True)
class Group:
    """A group. The `name` of a scoped one ends in its scope, and its `local_name` does not."""

    name: str
    local_name: str
    scope: str | None
    description: str
    until: datetime | None
    """In the groups of one member, when that membership expires."""
    token: str


@dataclass(frozen=True)
class Role:
    """A role. The `name` of a scoped one ends in its scope, and its `local_name` does not."""

    name: str
    local_name: str
    scope: str | None
    description: str
    permissions: tuple[str, ...]
    """Its own permissions, as `UpdateRole` takes them."""
    roles: tuple[str, ...]
    included_permissions: tuple[str, ...]
    """What the included `roles` add without further conditions."""
    conditions: tuple[str, ...]
    token: str


@dataclass(frozen=True)
class PrincipalDescription:
    """A principal with its display name."""

    principal: str
    display_name: str


@dataclass(frozen=True)
class Member:
    """A principal's direct membership in a group."""

    principal: str
    group: str
    until: datetime | None


@dataclass(frozen=True)
class Difference:
    """A permission that a principal would gain or lose on a resource, and on whatever inherits from it."""

    principal: str | Everyone
    permission: str
    resource: str
    gained: bool
    conditions: tuple[str, ...]
    until: datetime | None
    previous_until: datetime | None
    previous_resource: str | None
    """For a moved resource, its path before the move."""
    unmet_requirement: str | None = None
    """In `unmet_differences`, the required permission that the principal lacks."""


@dataclass(frozen=True)
class RoleDifference:
    """A permission that one role would gain or lose, or that a number of roles would."""

    role: str | None
    """The full name, unless the roles are only counted."""
    count: int
    scoped: bool
    """Whether the roles have a scope, as tenants' custom roles do."""
    permission: str
    gained: bool
    conditions: tuple[str, ...]
    other_conditions: tuple[str, ...]
    """If only the conditions change, those on the other side of the change."""


@dataclass(frozen=True)
class Effect:
    """The result of `dry_run`. The counts are of principals, and `EVERYONE` counts as one."""

    gaining: int
    losing: int
    expiring_earlier: int
    expiring_later: int
    everyone_gains: bool
    everyone_loses: bool
    differences: tuple[Difference, ...]
    expiry_differences: tuple[Difference, ...]
    """Access that remains, with another expiry."""
    more: bool
    """Whether the effect may be incomplete: too large, partly hidden from the API key, or interrupted by writes."""
    token: str
    unmet_differences: tuple[Difference, ...] = ()
    """Access that changes only if a request supplies the parents or groups that meet a requirement."""
    depends_on_groups: bool = False
    """Whether others may gain or lose access through several groups that are sent with a request."""
    only_adds: bool = False
    """Whether the changes cannot take access away. That holds even with `more`."""
    only_removes: bool = False
    """Whether the changes cannot give access."""
    role_differences: tuple[RoleDifference, ...] = ()
    """What edited roles, and those that include them, gain and lose."""
    more_roles: bool = False
    """Whether `role_differences` is incomplete."""


def time_in(message: Json, name: str) -> datetime | None:
    if message.get(name) is None:
        return None
    match = re.fullmatch(r"(.{19})(?:\.(\d+))?Z", field(message, name, str))
    try:  # Python 3.10 parses neither Z nor nanoseconds
        text = f"{match[1]}.{match[2] or '':0<6.6}" if match else ""
        return datetime.fromisoformat(text).replace(tzinfo=timezone.utc)
    except ValueError:
        raise unexpected(f"expected a time in {name!r}") from None


def number_in(message: Json, name: str) -> int:
    if not (text := field(message, name, str)).isdecimal():
        raise unexpected(f"expected a number in {name!r}")
    return int(text)


def names_in(message: Json, name: str) -> tuple[str, ...]:
    return tuple(field(record, "name", str) for record in objects_in(message, name))


def conditions_in(message: Json) -> tuple[str, ...]:
    return tuple(texts(message, "conditions")) if "conditions" in message else ()


def principal_in(message: Json) -> str | Everyone:
    return EVERYONE if message.get("everyone") is True else field(message, "principal_id", str)


def sources_in(message: Json) -> tuple[Source, ...]:
    return tuple(map(_source_in, objects_in(message, "sources")))


def _source_in(source: Json) -> Source:
    return Source(
        resource=field(source, "resource_uri", str),
        permissions=names_in(source, "permissions"),
        roles=names_in(source, "roles"),
        conditions=tuple(map(conditions_in, objects_in(source, "roles"))),
        groups=tuple(texts(source, "groups")),
        links=links_in(source, "links"),
        everyone=bool(source.get("everyone")),
        until=time_in(source, "until"),
    )


def links_in(message: Json, name: str) -> tuple[Link, ...]:
    return tuple(map(link_in, objects_in(message, name)))


def link_in(message: Json) -> Link:
    return Link(
        field(message, "resource_uri", str),
        field(message, "parent_uri", str),
        holders_of=None if message.get("holders_of") is None else field(message, "holders_of", str),
        up_to=None if message.get("up_to") is None else field(message, "up_to", str),
        until=time_in(message, "until"),
    )


def omitted_in(message: Json) -> Omitted | None:
    if not message.get("omitted"):
        return None
    omitted = field(message, "omitted", dict)
    values, request_values = tuple(texts(omitted, "values")), tuple(texts(omitted, "request_values"))
    return Omitted(field(omitted, "type", str), links_in(omitted, "parents"), values, request_values)


def type_error_in(message: Json) -> TypeMismatch | None:
    if not message.get("type_error"):
        return None
    names = ("kind", "message", "resource_uri", "parent_uri", "value_name", "value")
    return TypeMismatch(*(field(message["type_error"], name, str) for name in names))


def _chain_end_in(end: Json) -> ChainEnd:
    resource, type_name = field(end, "resource_uri", str), field(end, "type", str)
    return ChainEnd(resource, type_name or None, links_in(end, "links"), field(end, "closed", bool))


def holder_in(message: Json) -> Holder:
    exceptions = tuple(
        field(exception, "principal_id", str)
        for exception in objects_in(message, "exceptions")
        if field(exception, "resource_uri", str) == field(message, "resource_uri", str)  # those below it do not matter
    )
    more_sources, more_exceptions = bool(message.get("more_sources")), bool(message.get("more_exceptions"))
    return Holder(principal_in(message), sources_in(message), more_sources, exceptions, more_exceptions)


def requirements_in(message: Json, name_field: str) -> tuple[Requirement, ...]:
    found = objects_in(message, "requirements")
    return tuple(Requirement(field(r, name_field, str), field(r, "on", str) or None) for r in found)


def permission_in(message: Json) -> Permission:
    name, description = field(message, "name", str), field(message, "description", str)
    return Permission(name, description, requirements_in(message, "permission"), bool(message.get("reserved")))


def explanation_in(message: Json, token: str) -> Explanation:
    return Explanation(
        allowed=field(message, "allowed", bool),
        sources=sources_in(message),
        more_sources=bool(message.get("more_sources")),
        denial=_denial_in(field(message, "denial", dict)) if message.get("denial") else None,
        closed_resource=message.get("closed_resource") or None,
        actor=explanation_in(message["actor"], token) if message.get("actor") else None,
        redacted=bool(message.get("redacted")),
        token=token,
        requirements=tuple(map(_requirement_result_in, objects_in(message, "requirements"))),
        omitted=omitted_in(message),
        type_error=type_error_in(message),
        cause=_cause_in(field(message, "cause", dict)) if message.get("cause") else None,
    )


def _cause_in(message: Json) -> DenialCause:
    return DenialCause(
        code=field(message, "code", str),
        message=field(message, "message", str),
        public_message=field(message, "public_message", str),
        facts=_cause_facts_in(field(message, "facts", dict)),
        remedy=message.get("remedy") or None,
        advice=message.get("advice") or None,
    )


def _cause_facts_in(message: Json) -> CauseFacts:
    return CauseFacts(
        principal=EVERYONE if message.get("everyone") else message.get("principal_id") or None,
        is_actor=bool(message.get("actor")),
        permission=message.get("permission") or None,
        resource=message.get("resource_uri") or None,
        required_by=message.get("required_by") or None,
        on=message.get("on") or None,
        holder=message.get("holder") or None,
        group=message.get("group") or None,
        role=message.get("role") or None,
        parent=message.get("parent_uri") or None,
        condition=field(message["condition"], "condition", str) if message.get("condition") else None,
        stop=stop_in(field(message, "stop", dict)) if message.get("stop") else None,
        mapping=message.get("mapping") or None,
        pass_=message.get("pass") or None,
    )


def _requirement_result_in(message: Json) -> RequirementResult:
    return RequirementResult(
        permission=field(message, "permission", str),
        on=field(message, "on", str) or None,
        required_by=field(message, "required_by", str),
        resource=field(message, "resource_uri", str) or None,
        met=field(message, "met", bool),
        sources=sources_in(message),
        denial=_denial_in(field(message, "denial", dict)) if message.get("denial") else None,
        alternatives=tuple(map(_requirement_result_in, objects_in(message, "alternatives"))),
    )


def _denial_in(message: Json) -> Denial:
    unmet = tuple(field(condition, "condition", str) for condition in objects_in(message, "unmet_conditions"))
    return Denial(
        reason=field(message, "reason", str),
        held_on=tuple(texts(message, "held_on")),
        roles=names_in(message, "roles"),
        unmet_conditions=unmet,
        stop=stop_in(field(message, "stop", dict)) if message.get("stop") else None,
        restricted=_source_in(field(message, "blocked", dict)) if message.get("blocked") else None,
        chain_ends=tuple(map(_chain_end_in, objects_in(message, "chain_ends"))),
        blocking_link=_blocking_link_in(field(message, "blocking_link", dict))
        if message.get("blocking_link")
        else None,
    )


def _blocking_link_in(message: Json) -> BlockingLink:
    return BlockingLink(
        link=link_in(field(message, "link", dict)),
        pass_missing=field(message, "pass_missing", bool),
        source=_source_in(field(message, "source", dict)) if message.get("source") else None,
    )


def grants_in(message: Json, principal: str | Everyone) -> Iterator[StoredGrant]:
    resource = field(message, "resource_uri", str)
    for role in objects_in(message, "roles"):
        yield StoredGrant(principal, resource, role=field(role, "name", str), until=time_in(role, "until"))
    for granted in objects_in(message, "permissions"):
        yield StoredGrant(principal, resource, permission=field(granted, "name", str), until=time_in(granted, "until"))


def _identity_in(message: Json) -> tuple[str, str, str | None, str]:
    name, scope = field(message, "name", str), message.get("scope") or None
    return name, name.removesuffix(f"@{scope}") if scope else name, scope, field(message, "description", str)


def group_in(message: Json, token: str) -> Group:
    return Group(*_identity_in(message), time_in(message, "until"), token)


def role_in(message: Json, token: str) -> Role:
    included = message.get("included_roles") or {"roles": [], "permissions": []}
    inherited = tuple(texts(included, "permissions"))
    own = tuple(name for name in names_in(message, "permissions") if name not in inherited)
    return Role(*_identity_in(message), own, tuple(texts(included, "roles")), inherited, conditions_in(message), token)


def member_in(message: Json) -> Member:
    return Member(field(message, "principal_id", str), field(message, "group", str), time_in(message, "until"))


def effect_in(pages: list[Json], token: str, *, truncated: bool) -> Effect:
    def differences(*lists: str) -> tuple[Difference, ...]:
        return tuple(_difference_in(found) for page in pages for name in lists for found in objects_in(page, name))

    first = pages[0]
    return Effect(
        gaining=number_in(first, "gaining"),
        losing=number_in(first, "losing"),
        expiring_earlier=number_in(first, "expiring_earlier"),
        expiring_later=number_in(first, "expiring_later"),
        everyone_gains=bool(first.get("everyone_gains")),
        everyone_loses=bool(first.get("everyone_loses")),
        differences=differences("differences", "moved_differences"),
        expiry_differences=differences("expiry_differences"),
        more=truncated or any(field(page, "more", bool) for page in pages),
        token=token,
        unmet_differences=differences("unmet_differences"),
        depends_on_groups=any(page.get("depends_on_groups") for page in pages),
        only_adds=first.get("only_adds") is True,
        only_removes=first.get("only_removes") is True,
        role_differences=tuple(_role_difference_in(found) for found in objects_in(first, "role_differences")),
        more_roles=first.get("more_roles") is True,
    )


def _role_difference_in(message: Json) -> RoleDifference:
    return RoleDifference(
        role=field(message, "role", str) or None,
        count=number_in(message, "count"),
        scoped=field(message, "scoped", bool),
        permission=field(message, "permission", str),
        gained=field(message, "gained", bool),
        conditions=conditions_in(message),
        other_conditions=tuple(texts(message, "other_conditions")),
    )


def _difference_in(message: Json) -> Difference:
    return Difference(
        principal=principal_in(message),
        permission=field(message, "permission", str),
        resource=field(message, "resource_uri", str),
        gained=field(message, "gained", bool),
        conditions=conditions_in(message),
        until=time_in(message, "until") or time_in(message, "gained_until"),
        previous_until=time_in(message, "previous_until"),
        previous_resource=message.get("previous_resource_uri"),
        unmet_requirement=message.get("unmet_requirement"),
    )
