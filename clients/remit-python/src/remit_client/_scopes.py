"""Scoped roles and groups: their full names, and what the lists of them return."""

from dataclasses import dataclass

from ._answers import field, texts
from ._errors import InvalidArgumentError
from ._questions import Json
from ._resources import parse


@dataclass(frozen=True)
class ScopedRole:
    """A role that `scoped_roles` lists."""

    name: str
    """The full name, such as `reviewer@/ws/1`."""
    local_name: str
    """The name within the scope, such as `reviewer`."""
    scope: str
    description: str
    permissions: tuple[str, ...]
    """Its own permissions, without those of the roles that it includes."""
    roles: tuple[str, ...]
    """The roles that it includes."""


@dataclass(frozen=True)
class ScopedGroup:
    """A group that `scoped_groups` lists."""

    name: str
    """The full name, such as `group:eng@/ws/1`."""
    local_name: str
    """The name within the scope, such as `group:eng`."""
    scope: str
    description: str


def scoped_name(name: str, scope: str) -> str:
    """Return the full name of a scoped role or group, which grants, memberships and checks take.

    `scoped_name("reviewer", "/ws/1")` is `reviewer@/ws/1`. Whatever could select another scope raises
    `InvalidArgumentError`: a name with a slash, and a scope that is empty, has a wildcard or ends with a slash. If the
    scope contains user input, build it with `resource`.
    """
    if not isinstance(name, str) or not isinstance(scope, str):
        raise TypeError(f"invalid name {name!r} or scope {scope!r}: expected two strings")
    if not scope or scope.endswith("/"):  # "/ws/" + "" would be the scope of all tenants
        raise invalid_scope(scope)
    parse(scope)
    if not name or "/" in name:
        message = f"invalid name {name!r}: the name of a scoped role or group cannot be empty or contain '/'"
        raise InvalidArgumentError("INVALID_NAME", message, {"name": name})
    return f"{name}@{scope}"


def invalid_scope(scope: str) -> InvalidArgumentError:
    message = f"invalid scope {scope!r}: expected a resource without a trailing slash, such as /ws/1"
    return InvalidArgumentError("INVALID_SCOPE", message, {"scope": scope})


def group_in(message: Json) -> ScopedGroup:
    name, scope = field(message, "name", str), field(message, "scope", str)
    return ScopedGroup(name, name.removesuffix(f"@{scope}"), scope, field(message, "description", str))


def role_in(message: Json) -> ScopedRole:
    record = group_in(message)  # which has the same fields
    included = message.get("included_roles") or {"roles": [], "permissions": []}
    inherited = set(texts(included, "permissions"))
    permissions = (field(permission, "name", str) for permission in field(message, "permissions", list))
    own = tuple(name for name in permissions if name not in inherited)
    return ScopedRole(**vars(record), permissions=own, roles=tuple(texts(included, "roles")))
