"""The changes that `apply` accepts."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta
from typing import TypeAlias

from ._links import NO_LIMIT, NoLimit, PreviousLink
from ._questions import Everyone, as_names

Until: TypeAlias = datetime | timedelta | None


class _WithNames:
    """Stores a change's lists of names as tuples."""

    def __post_init__(self) -> None:
        for field in ("permissions", "roles", "members", "conditions"):
            if hasattr(self, field):
                object.__setattr__(self, field, as_names(getattr(self, field)))


@dataclass(frozen=True)
class CreatePermission:
    """Create a permission, such as `document.read`."""

    name: str
    _: KW_ONLY
    description: str = ""


@dataclass(frozen=True)
class UpdatePermission:
    """Replace the description of a permission, and optionally rename it."""

    name: str
    _: KW_ONLY
    description: str = ""
    new_name: str = ""


@dataclass(frozen=True)
class Requirement:
    """A permission that a subject needs in addition to the one that requires it. No role or grant bypasses it.

    With `on`, a pattern such as `/ws/*`, it is checked on the path on or above the resource that matches, and is not
    met if none does. Otherwise it is checked on the same resource.

    `permission` can also be conditions or alternatives, such as `mfa = true` or `(public = true) or doc.read_all`.
    """

    permission: str
    on: str | None = None


Requirements: TypeAlias = Sequence[str | Requirement]


@dataclass(frozen=True)
class UpdatePermissionRules:
    """Add and remove requirements of a permission. A name stands for a requirement on the same resource.

    Unless it is None, `reserved` sets whether scoped roles and a tenant's direct grants are kept from using it.
    """

    name: str
    _: KW_ONLY
    add_requirements: Requirements = ()
    remove_requirements: Requirements = ()
    reserved: bool | None = None

    def __post_init__(self) -> None:
        for field in ("add_requirements", "remove_requirements"):
            given = getattr(self, field)
            object.__setattr__(self, field, (given,) if isinstance(given, str | Requirement) else tuple(given))


@dataclass(frozen=True)
class DeletePermission:
    """Delete a permission, and remove it from all roles and grants."""

    name: str


@dataclass(frozen=True)
class CreateRole(_WithNames):
    """Create a role, or replace its permissions and the roles that it includes."""

    name: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()
    description: str = ""


@dataclass(frozen=True)
class CreateScopedRole(_WithNames):
    """Create a role that can be used only on or below a resource, its scope, or replace that role's definition.

    Other changes take its full name, as does `roles`: see `scoped_name`.
    """

    name: str
    scope: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()
    description: str = ""


@dataclass(frozen=True)
class UpdateRole(_WithNames):
    """Replace the description, permissions and included roles of an existing role. Both names are full names."""

    name: str
    _: KW_ONLY
    description: str = ""
    new_name: str = ""
    permissions: Sequence[str]  # without a default, because a rename that omits it would empty the role
    roles: Sequence[str] = ()


@dataclass(frozen=True)
class DeleteRole:
    """Delete a role, if it exists, and remove it from all grants."""

    name: str


@dataclass(frozen=True)
class SetRoleConditions(_WithNames):
    """Replace the conditions of a role, such as `amount <= 500`. A role without conditions always applies."""

    name: str
    conditions: Sequence[str]


@dataclass(frozen=True)
class Grant(_WithNames):
    """Grant permissions and roles to a principal on a resource and everything below it."""

    principal: str | Everyone
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()
    until: Until = None


@dataclass(frozen=True)
class Revoke(_WithNames):
    """Revoke what a principal was granted on exactly this resource."""

    principal: str | Everyone
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()


@dataclass(frozen=True)
class CreateGroup:
    """Create a group. The name must start with `group:`."""

    name: str
    _: KW_ONLY
    description: str = ""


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
class DeleteGroup:
    """Delete a group, if it exists, with its grants and memberships."""

    name: str


@dataclass(frozen=True)
class AddMembers(_WithNames):
    """Add principals or groups to a group."""

    name: str
    members: Sequence[str]
    _: KW_ONLY
    until: Until = None


@dataclass(frozen=True)
class RemoveMembers(_WithNames):
    """Remove members from a group."""

    name: str
    members: Sequence[str]


@dataclass(frozen=True)
class RemovePrincipalFromResource:
    """`remove_principal_from_resource` as part of a transaction, for up to about 1,000 grants and memberships.

    If more remain, the transaction is applied, and `apply` raises an error with the reason `REMOVAL_INCOMPLETE`.
    """

    principal: str
    resource: str


@dataclass(frozen=True)
class RemovePrincipal:
    """`remove_principal` as part of a transaction, limited like `RemovePrincipalFromResource`."""

    principal: str


@dataclass(frozen=True)
class RemoveResource:
    """`remove_resource` as part of a transaction, limited like `RemovePrincipalFromResource`."""

    resource: str
    _: KW_ONLY
    remove_stops: bool = False


@dataclass(frozen=True)
class MoveResource:
    """`move_resource` as part of a transaction. Beyond about 500 grants, `apply` raises `REMOVAL_INCOMPLETE`."""

    resource: str
    to: str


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

    With `previous_parent`, this is an atomic move, which fails with `LINK_NOT_FOUND` if that is not a parent, and
    with `LINK_LIMITED` if a link to it has limits or expires. `Remit.link` describes the other arguments.
    """

    resource: str
    parent: str
    _: KW_ONLY
    previous_parent: str | None = None
    holders_of: str | NoLimit = NO_LIMIT
    up_to: str | NoLimit = NO_LIMIT
    until: Until = None
    previous: PreviousLink | None = None


@dataclass(frozen=True)
class UnlinkResource:
    """Remove all links from a resource to a parent, whatever their limits are."""

    resource: str
    parent: str


@dataclass(frozen=True)
class DeleteLink:
    """Remove the link that has exactly these limits, if it exists. With `at`, schedule that."""

    resource: str
    parent: str
    _: KW_ONLY
    holders_of: str | NoLimit = NO_LIMIT
    up_to: str | NoLimit = NO_LIMIT
    at: Until = None


@dataclass(frozen=True)
class SetDisplayName:
    """Set the name by which people find a resource. An empty name removes it."""

    resource: str
    name: str


@dataclass(frozen=True)
class SetPrincipalName:
    """Set the display name by which people find a user or a service. An empty name removes it."""

    principal: str
    name: str


@dataclass(frozen=True)
class StopPrincipal:
    """Stop (suspend) a principal, so that all checks for it are denied regardless of its grants."""

    principal: str


@dataclass(frozen=True)
class StartPrincipal:
    """Lift the stop on a principal."""

    principal: str


@dataclass(frozen=True)
class _OnResource:
    principal: str | Everyone
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] | None = None

    def __post_init__(self) -> None:
        if self.permissions is not None:
            object.__setattr__(self, "permissions", as_names(self.permissions))


@dataclass(frozen=True)
class StopOnResource(_OnResource):
    """`stop_on_resource` as part of a transaction. Only `everywhere` makes that wait for all nodes."""


@dataclass(frozen=True)
class StartOnResource(_OnResource):
    """`start_on_resource` as part of a transaction."""

    _: KW_ONLY
    keep_limited: bool = False


@dataclass(frozen=True)
class RequireGrant(_WithNames):
    """A precondition: all of these are granted on exactly this resource. If none is listed, any grant matches."""

    principal: str
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()


@dataclass(frozen=True)
class RequireNoGrant(_WithNames):
    """A precondition: none of these is granted on exactly this resource. If none is listed, nothing is."""

    principal: str
    resource: str
    _: KW_ONLY
    permissions: Sequence[str] = ()
    roles: Sequence[str] = ()


@dataclass(frozen=True)
class RequireUnchanged:
    """A precondition: nothing that the transaction touches has changed since the read that returned this token."""

    token: str


@dataclass(frozen=True)
class RequireEffectUnchanged:
    """Like `RequireUnchanged`, and the transaction still has the effect that a dry run with this token showed."""

    token: str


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
    | DeleteLink
    | SetDisplayName
    | SetPrincipalName
    | StopPrincipal
    | StartPrincipal
    | StopOnResource
    | StartOnResource
    | UpdatePermission
    | UpdatePermissionRules
    | DeletePermission
    | UpdateRole
    | DeleteRole
    | DeleteGroup
    | RemovePrincipal
    | RemoveResource
    | MoveResource
    | RequireGrant
    | RequireNoGrant
    | RequireUnchanged
    | RequireEffectUnchanged
)
