"""The fake's rules for scoped roles and groups."""

from collections.abc import Iterable

from .._errors import FailedPreconditionError, InvalidArgumentError
from .._questions import Json
from .._resources import covers, parse, segments
from .._scopes import invalid_scope, scoped_name
from ._names import GROUP_PREFIX, invalid_name, is_group
from ._project import Project, Right


def split(full_name: str) -> tuple[str, str]:
    """Return the local name and the scope, which is empty unless the name has the form of a scoped one."""
    before, slash, rest = full_name.partition("/")
    try:
        if scoped_name(before[:-1], slash + rest) == full_name:
            return before[:-1], slash + rest
    except InvalidArgumentError:
        pass
    return full_name, ""


def scope_of(project: Project, name: str) -> str:
    return split(name)[1] if project.uses_scopes else ""


def scoped_in(project: Project, names: Iterable[str], uri: str) -> list[str]:
    """Return the names whose scope is on or below a resource, sorted by scope and name."""
    found = [name for name in names if (scope := scope_of(project, name)) and covers(uri, scope)]
    return sorted(found, key=lambda name: (segments(split(name)[1]), split(name)[0]))


def require_within(project: Project, name: str, where: str) -> None:
    """Fail if a role or group is used outside its scope: on a pattern, or in another scope."""
    scope = scope_of(project, name)
    if scope and not covers(scope, where or "/"):
        message = f"{name!r} can be used only on or below its scope {scope!r}"
        raise InvalidArgumentError("OUTSIDE_SCOPE", message, {"name": name, "scope": scope})


def require_right_in_scope(project: Project, right: Right) -> None:
    if is_group(right.principal):
        require_within(project, right.principal, right.pattern)
    if right.is_role:
        require_within(project, right.name, right.pattern)


def validate_name(project: Project, full_name: str) -> None:
    """Reject a name that only resembles a scoped one, which would be usable in all tenants."""
    name, scope = split(full_name)
    if project.uses_scopes and (name == GROUP_PREFIX or (not scope and "@/" in full_name)):
        raise invalid_name("scoped name", full_name, "is invalid: expected a name such as reviewer@/ws/1")


def below_root(scope: str) -> str:
    if parse(scope) == "/":
        raise invalid_scope(scope)
    return parse(scope)


def opt_in(project: Project, fields: Json) -> str:
    """Turn scopes on, and return the full name of the role or group to create."""
    full_name = scoped_name(fields["name"], below_root(fields["scope"] or "/"))
    if not project.uses_scopes:
        taken = [name for name in (*project.roles, *project.groups) if split(name)[1]]
        for right in project.rights:
            if is_group(right.principal) and not covers(split(right.principal)[1] or "/", right.pattern):
                taken.append(right.principal)
        if taken:
            message = f"cannot start to use scopes, because the unscoped {taken[0]!r} has the form of a scoped name"
            raise FailedPreconditionError("SCOPED_NAME_IN_USE", message, {"name": taken[0]})
    project.uses_scopes = True
    return full_name


def delete_scoped(project: Project, uri: str) -> None:
    """Delete the roles and groups whose scope is on or below a resource. Only they can contain each other."""
    for name in scoped_in(project, project.roles, uri):
        del project.roles[name]
    for name in scoped_in(project, project.groups, uri):
        del project.groups[name]
    project.memberships = {m: end for m, end in project.memberships.items() if m.group in project.groups}


def list_roles(project: Project, scope: str) -> list[Json]:
    return [_role_fields(project, name) for name in scoped_in(project, project.roles, parse(scope))]


def _role_fields(project: Project, name: str) -> Json:
    role = project.roles[name]
    included = project.permissions_of(role.includes, {}, None) - role.permissions
    return {
        "name": name,
        "scope": scope_of(project, name),
        "description": role.description,
        "permissions": [{"name": permission} for permission in sorted(included | role.permissions)],
        "included_roles": {"roles": sorted(role.includes), "permissions": sorted(included)},
        "conditions": list(map(str, role.conditions)),
    }


def list_groups(project: Project, scope: str) -> list[Json]:
    names = scoped_in(project, project.groups, parse(scope))
    return [{"name": name, "scope": scope_of(project, name), "description": project.groups[name]} for name in names]
