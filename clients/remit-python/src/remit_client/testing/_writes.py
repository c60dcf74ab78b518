"""How the double makes changes. Each function judges in the order of a node, so that it fails for the same reason."""

import math
import re
from collections.abc import Callable, Iterable
from dataclasses import replace
from datetime import datetime

from .._errors import (
    FailedPreconditionError,
    InvalidArgumentError,
    NotFoundError,
    ResourceExhaustedError,
    UnimplementedError,
)
from .._questions import Json
from .._resources import covers, invalid_resource, parse
from . import _links as links
from . import _names as names
from . import _rules as rules
from . import _scopes as scopes
from . import _stops as stops
from ._conditions import parse_condition
from ._project import EVERYONE, Membership, Project, Right, Role

MAX_NAMES = 1000  # permissions, roles or members of one change
MAX_INCLUDED_ROLES = 20
MAX_CONDITIONS = 10
MAX_GROUP_DEPTH = 10


def make(project: Project, change: Json, now: float) -> Json:
    """Make a change, and return its result."""
    end = _end_of(change.get("until"), now)
    [kind] = change.keys() - {"until"}
    fields, result = change[kind], {}
    match kind:
        case "create_permission":
            names.validate_permission(fields["name"])
            project.permissions.add(fields["name"])
        case "update_permission_rules":
            require_plain(one["permission"] for one in (*fields["add_requirements"], *fields["remove_requirements"]))
            rules.update(project, fields)
        case "create_role":
            _create_role(project, fields["name"], fields)
        case "create_scoped_role":
            _create_role(project, scopes.opt_in(project, fields), fields)
        case "set_role_conditions":
            _set_conditions(project, fields["role"], fields["conditions"])
        case "grant":
            for right in _rights(project, fields):
                _refuse_key(right.principal)
                scopes.require_right_in_scope(project, right)
                project.rights[right] = max(end, project.rights.get(right, end))
        case "revoke":
            for right in _rights(project, fields):
                project.rights.pop(right, None)
        case "create_group":
            _create_group(project, fields["name"], fields.get("description", ""))
        case "create_scoped_group":
            _create_group(project, scopes.opt_in(project, fields), fields["description"])
        case "add_members":
            for membership in _memberships(project, fields["name"], fields["members"]):
                _validate_joining(project, *membership)
                project.memberships[membership] = max(end, project.memberships.get(membership, end))
        case "remove_members":
            names.refuse_joined(fields["members"], project.members_of(fields["name"]).__contains__)
            for membership in _memberships(project, fields["name"], fields["members"]):
                project.memberships.pop(membership, None)
        case "close_resource":
            project.closed.add(_closable(fields["resource_uri"]))
        case "open_resource":
            project.closed.discard(_closable(fields["resource_uri"]))
        case "link_resource":
            links.add(project, fields)
        case "unlink_resource":
            project.links.discard(links.parse_link(fields["resource_uri"], fields["parent_uri"]))
        case "set_display_name":
            links.set_display_name(project, fields["resource_uri"], fields["display_name"])
        case "set_principal_name":
            links.set_principal_name(project, fields["principal_id"], fields["display_name"])
        case "stop_principal":
            project.stopped.add(stops.stoppable(fields["principal_id"]))
            _refuse_key(fields["principal_id"])
        case "start_principal":
            project.stopped.discard(stops.stoppable(fields["principal_id"]))
        case "stop_on_resource":
            stops.place(project, fields)
        case "start_on_resource":
            stops.lift(project, fields)
        case "remove_principal":
            result = {"removed": _remove_principal(project, fields["principal_id"]), "more": False}
            project.principal_names.pop(fields["principal_id"], None)
        case "remove_principal_from_resource":
            uri = scopes.below_root(fields["resource_uri"])
            result = {"removed": _remove_principal(project, fields["principal_id"], uri), "more": False}
        case "remove_resource":
            uri = _below_root(fields["resource_uri"])
            result = {"removed": len(_take_within(project, uri)), "more": False}
            project.links -= links.touching(project, uri)
            links.take_display_names(project, uri)
            scopes.delete_scoped(project, uri)
            if fields.get("remove_stops"):
                stops.take_within(project, uri)
        case "move_resource":
            result = {"moved": _move(project, fields["resource_uri"], fields["new_resource_uri"]), "more": False}
        case _:
            raise unsupported(f"the change {kind}")
    return {kind: result}


def require_plain(requirements: Iterable[str]) -> list[str]:
    """Return the names of required permissions, unless one is the text of conditions or alternatives."""
    names = list(requirements)
    if any(re.search(r"[(=<>≤≥≠]|\S\s+\S+\s+\S", name) for name in names):
        raise unsupported("requirements with conditions or alternatives")
    return names


def unsupported(what: str) -> UnimplementedError:
    message = f"the fake does not support {what}: use a real node, from remit_client.testing.start_node"
    return UnimplementedError("UNKNOWN_METHOD", message)


def _end_of(until: str | None, now: float) -> float:
    if until is None:
        return math.inf
    end = now + float(until[:-1]) if until.endswith("s") else datetime.fromisoformat(until).timestamp()
    if end <= now:
        raise InvalidArgumentError(
            "INVALID_END", f"the expiry {until} is in the past: choose a later time", {"until": until}
        )
    return end


def _require_rights(project: Project, permissions: list[str], roles: list[str]) -> None:
    names.validate_count("REQUEST_TOO_LARGE", "permissions", permissions, MAX_NAMES)
    project.require("permission", permissions)
    names.validate_count("REQUEST_TOO_LARGE", "roles", roles, MAX_NAMES)
    project.require("role", roles)


def _refuse_key(principal: str) -> None:
    if principal.startswith(names.KEY_PREFIX):
        message = f"principal {principal!r} is not an API key: the prefix {names.KEY_PREFIX!r} is reserved for API keys"
        raise NotFoundError("API_KEY_NOT_FOUND", message, {"principal": principal})


def _create_role(project: Project, name: str, fields: Json) -> None:
    permissions, includes = fields["permissions"], fields["included_roles"]["roles"]
    _require_rights(project, permissions, includes)
    names.validate_role(name)
    scopes.validate_name(project, name)
    for included in includes:
        scopes.require_within(project, included, scopes.scope_of(project, name))
    names.validate_count("REQUEST_TOO_LARGE", "included roles", set(includes), MAX_INCLUDED_ROLES)
    if name in project.roles_within(includes):
        message = f"role {name!r} cannot include itself, directly or through another role"
        raise FailedPreconditionError("ROLE_IN_ITSELF", message, {"role_name": name})
    old = project.roles.get(name, Role())
    # What comes unconditionally from an included role does not become the role's own, unless it was before.
    own = frozenset(permissions) - (project.permissions_of(includes, {}, None) - old.permissions)
    rules.require_unreserved(project, name, own)
    project.roles[name] = Role(own, frozenset(includes), old.conditions, fields.get("description", ""))


def _set_conditions(project: Project, name: str, texts: list[str]) -> None:
    project.require("role", [name])
    if len(texts) > MAX_CONDITIONS:
        raise InvalidArgumentError("TOO_MANY_CONDITIONS", f"{len(texts)} conditions, {MAX_CONDITIONS} at most")
    conditions = tuple(map(parse_condition, texts))
    project.roles[name] = replace(project.roles[name], conditions=conditions)


def _rights(project: Project, fields: Json) -> list[Right]:
    principal, permissions, roles = fields.get("user_id", EVERYONE), fields["permissions"], fields["roles"]
    _require_rights(project, permissions, roles)
    if "user_id" in fields:
        names.validate_text("principal", principal)
    pattern = parse(fields["resource_uri"], wildcards=True)
    if not permissions and not roles:
        raise InvalidArgumentError("INCOMPLETE_REQUEST", "at least one permission or role is required")
    rights = [Right(principal, pattern, name, is_role=False) for name in permissions]
    return rights + [Right(principal, pattern, name, is_role=True) for name in roles]


def _create_group(project: Project, name: str, description: str) -> None:
    names.validate_group(name)
    scopes.validate_name(project, name)
    project.groups[name] = description


def _memberships(project: Project, group: str, members: list[str]) -> list[Membership]:
    names.validate_group(group)
    project.require("group", [group])
    if not 0 < len(members) <= MAX_NAMES:
        raise InvalidArgumentError(
            "INCOMPLETE_REQUEST", f"the request has {len(members)} members: expected 1 to {MAX_NAMES}"
        )
    for member in members:
        names.validate_text("principal", member)
    return [Membership(member, group) for member in sorted(members)]


def _validate_joining(project: Project, member: str, group: str) -> None:
    _refuse_key(member)
    if not names.is_group(member):
        return
    scopes.require_within(project, member, scopes.scope_of(project, group))
    above = _levels(group, project.groups_of)
    if any(member in level for level in above):
        message = f"cannot add {member!r} to {group!r}: the group would become a member of itself"
        raise FailedPreconditionError("GROUP_IN_ITSELF", message, {"principal": member, "group": group})
    project.require("group", [member])
    below = _levels(member, lambda name: filter(names.is_group, project.members_of(name)))
    if len(above) + len(below) > MAX_GROUP_DEPTH:
        message = f"adding {member!r} to {group!r} would nest groups more than {MAX_GROUP_DEPTH} levels deep"
        raise ResourceExhaustedError("LIMIT_REACHED", message, {"principal": member, "group": group})


def _levels(group: str, neighbours: Callable[[str], Iterable[str]]) -> list[set[str]]:
    levels = [{group}]
    while further := {other for name in levels[-1] for other in neighbours(name)}:
        levels.append(further)
    return levels


def _closable(resource: str) -> str:
    if parse(resource) == "/":
        raise InvalidArgumentError("RESOURCE_NOT_CLOSED", "cannot close '/': it has no parent to inherit from")
    return parse(resource)


def _remove_principal(project: Project, principal: str, uri: str = "/") -> int:
    """Remove a principal from one resource, or from the whole project."""
    names.validate_text("principal", principal)
    if principal.startswith((names.GROUP_PREFIX, names.KEY_PREFIX)):
        raise names.invalid_name("principal", principal, "is a group or a key: delete or invalidate it")
    before = len(project.rights) + len(project.memberships)
    for right in [right for right in project.rights if right.principal == principal and covers(uri, right.pattern)]:
        del project.rights[right]
    groups = project.groups_of(principal)
    for group in groups if uri == "/" else scopes.scoped_in(project, groups, uri):
        del project.memberships[Membership(principal, group)]
    return before - len(project.rights) - len(project.memberships)


def _below_root(resource: str) -> str:
    if parse(resource) == "/":
        raise invalid_resource(resource, "ROOT", "it covers all resources: specify a resource below it")
    return parse(resource)


def _take_within(project: Project, uri: str) -> dict[Right, float]:
    return {right: project.rights.pop(right) for right in list(project.rights) if covers(uri, right.pattern)}


def _move(project: Project, resource: str, to: str) -> int:
    old, new = _below_root(resource), parse(to)
    if covers(old, new) or covers(new, old):
        raise invalid_resource(old, "INTO_ITSELF", f"cannot move it to {new!r}: one contains the other")
    for uri in (old, new):
        if links.touching(project, uri):
            message = f"cannot move by path, because there are links on or below {uri!r}: unlink them first"
            raise FailedPreconditionError("RESOURCE_LINKED", message, {"resource": uri})
    if scopes.scoped_in(project, [*project.roles, *project.groups], old):
        message = f"cannot move {old!r}, because roles or groups have their scope on or below it"
        raise FailedPreconditionError("MOVE_OF_SCOPE", message, {"resource": old})
    taken = _take_within(project, old)
    for right, end in taken.items():
        moved = right._replace(pattern=parse(new + right.pattern.removeprefix(old), wildcards=True))
        scopes.require_right_in_scope(project, moved)
        project.rights[moved] = max(end, project.rights.get(moved, end))
    project.closed = {parse(new + uri.removeprefix(old)) if covers(old, uri) else uri for uri in project.closed}
    for stop in stops.take_within(project, old):
        project.resource_stops.add(stop._replace(resource=parse(new + stop.resource.removeprefix(old))))
    for uri, name in links.take_display_names(project, old).items():
        project.display_names[parse(new + uri.removeprefix(old))] = name
    return len(taken)
