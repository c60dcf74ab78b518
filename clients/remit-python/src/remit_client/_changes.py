"""The changes that `apply` accepts, and their request fields."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta, timezone
from typing import TypeAlias

from ._questions import Everyone, Json, as_names, principal_fields

Until: TypeAlias = datetime | timedelta | None


def _freeze(change: object, *fields: str) -> None:
    for field in fields:
        object.__setattr__(change, field, as_names(getattr(change, field)))


@dataclass(frozen=True)
class CreatePermission:
    """Create a permission, such as `document.read`."""

    name: str


@dataclass(frozen=True)
class CreateRole:
    """Create a role, or replace its permissions and the roles that it includes."""

    name: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()

    def __post_init__(self) -> None:
        _freeze(self, "permissions", "roles")


@dataclass(frozen=True)
class CreateScopedRole:
    """Create a role that can be used only on or below a resource, its scope, or replace that role's definition.

    Other changes take its full name, as does `roles`: see `scoped_name`.
    """

    name: str
    scope: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()
    description: str = ""

    def __post_init__(self) -> None:
        _freeze(self, "permissions", "roles")


@dataclass(frozen=True)
class SetRoleConditions:
    """Replace the conditions of a role, such as `amount <= 500`. A role without conditions always applies."""

    name: str
    conditions: Sequence[str]

    def __post_init__(self) -> None:
        _freeze(self, "conditions")


@dataclass(frozen=True)
class Grant:
    """Grant permissions and roles to a principal on a resource and everything below it."""

    principal: str | Everyone
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()
    until: Until = None

    def __post_init__(self) -> None:
        _freeze(self, "permissions", "roles")


@dataclass(frozen=True)
class Revoke:
    """Revoke what a principal was granted on exactly this resource."""

    principal: str | Everyone
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()

    def __post_init__(self) -> None:
        _freeze(self, "permissions", "roles")


@dataclass(frozen=True)
class CreateGroup:
    """Create a group. The name must start with `group:`."""

    name: str


@dataclass(frozen=True)
class CreateScopedGroup:
    """Create a group that can be used only on or below a resource, its scope, or replace that group's description.

    The name must start with `group:`. Other changes take its full name: see `scoped_name`.
    """

    name: str
    scope: str
    _: KW_ONLY
    description: str = ""


@dataclass(frozen=True)
class AddMembers:
    """Add principals or groups to a group."""

    name: str
    members: Sequence[str]
    _: KW_ONLY
    until: Until = None

    def __post_init__(self) -> None:
        _freeze(self, "members")


@dataclass(frozen=True)
class RemoveMembers:
    """Remove members from a group."""

    name: str
    members: Sequence[str]

    def __post_init__(self) -> None:
        _freeze(self, "members")


@dataclass(frozen=True)
class RemovePrincipalFromResource:
    """`remove_principal_from_resource` as part of a transaction, for up to about 1,000 grants and memberships.

    If more remain, the transaction is applied, and `apply` raises an error with the reason `REMOVAL_INCOMPLETE`.
    """

    principal: str
    resource: str


@dataclass(frozen=True)
class CloseResource:
    """Close a resource, which blocks inheritance: only grants on or below it apply there."""

    resource: str


@dataclass(frozen=True)
class OpenResource:
    """Reopen a closed resource, so that it inherits grants again."""

    resource: str


@dataclass(frozen=True)
class LinkResource:
    """Make a resource, and everything below it, also inherit from a parent.

    With `previous_parent`, this is an atomic move, which fails with `LINK_NOT_FOUND` if that is not a parent.
    """

    resource: str
    parent: str
    _: KW_ONLY
    previous_parent: str | None = None


@dataclass(frozen=True)
class UnlinkResource:
    """Remove the link from a resource to a parent, if it exists."""

    resource: str
    parent: str


@dataclass(frozen=True)
class SetDisplayName:
    """Set the name by which people find a resource. An empty name removes it."""

    resource: str
    name: str


@dataclass(frozen=True)
class StopPrincipal:
    """Stop (suspend) a principal, so that all checks for it are denied regardless of its grants."""

    principal: str


@dataclass(frozen=True)
class StartPrincipal:
    """Lift the stop on a principal."""

    principal: str


Change: TypeAlias = (
    CreatePermission
    | CreateRole
    | CreateScopedRole
    | SetRoleConditions
    | Grant
    | Revoke
    | CreateGroup
    | CreateScopedGroup
    | AddMembers
    | RemoveMembers
    | RemovePrincipalFromResource
    | CloseResource
    | OpenResource
    | LinkResource
    | UnlinkResource
    | SetDisplayName
    | StopPrincipal
    | StartPrincipal
)


def change_fields(change: Change) -> Json:
    match change:
        case CreatePermission(name):
            return {"create_permission": {"name": name}}
        case CreateRole(name, permissions=permissions, roles=roles):
            return {"create_role": {"name": name, "permissions": permissions, "included_roles": {"roles": roles}}}
        case CreateScopedRole(name, scope, permissions=permissions, roles=roles, description=description):
            role = {"name": name, "scope": scope, "description": description, "permissions": permissions}
            return {"create_scoped_role": {**role, "included_roles": {"roles": roles}}}
        case SetRoleConditions(name, conditions):
            return {"set_role_conditions": {"role": name, "conditions": conditions, "always": not conditions}}
        case Grant(until=until):
            return {"grant": _grant_fields(change), **_until_field(until)}
        case Revoke():
            return {"revoke": _grant_fields(change)}
        case CreateGroup(name):
            return {"create_group": {"name": name}}
        case CreateScopedGroup(name, scope, description=description):
            return {"create_scoped_group": {"name": name, "scope": scope, "description": description}}
        case AddMembers(name, members, until=until):
            return {"add_members": {"name": name, "members": members}, **_until_field(until)}
        case RemoveMembers(name, members):
            return {"remove_members": {"name": name, "members": members}}
        case RemovePrincipalFromResource(principal, resource):
            return {"remove_principal_from_resource": {**principal_fields(principal), "resource_uri": resource}}
        case CloseResource(resource):
            return {"close_resource": {"resource_uri": resource}}
        case OpenResource(resource):
            return {"open_resource": {"resource_uri": resource}}
        case LinkResource(resource, parent, previous_parent=previous):
            move = {} if previous is None else {"previous_parent_uri": previous}
            return {"link_resource": {"resource_uri": resource, "parent_uri": parent, **move}}
        case UnlinkResource(resource, parent):
            return {"unlink_resource": {"resource_uri": resource, "parent_uri": parent}}
        case SetDisplayName(resource, name):
            return {"set_display_name": {"resource_uri": resource, "display_name": name}}
        case StopPrincipal(principal):
            return {"stop_principal": principal_fields(principal)}
        case StartPrincipal(principal):
            return {"start_principal": principal_fields(principal)}
    raise TypeError(f"invalid change {change!r}: expected a Grant, a Revoke or another remit_client change")


def _grant_fields(change: Grant | Revoke) -> Json:
    rest = {"resource_uri": change.resource, "permissions": change.permissions, "roles": change.roles}
    return principal_fields(change.principal, "user_id") | rest


def _until_field(until: Until) -> Json:
    if until is None:
        return {}
    if isinstance(until, timedelta):  # by the clock of the cluster, and the same text if the write is repeated
        return {"until": f"{until.total_seconds():.3f}s"}
    if not isinstance(until, datetime):
        raise TypeError(f"invalid until {until!r}: expected a timezone-aware datetime or a timedelta")
    if until.utcoffset() is None:
        raise ValueError(f"until {until} has no time zone: add one, such as tzinfo=timezone.utc")
    return {"until": until.astimezone(timezone.utc).isoformat()}
