"""How the double answers questions."""

from collections.abc import Sequence
from itertools import zip_longest

from .._errors import InvalidArgumentError
from .._questions import Json
from .._resources import WILDCARD, covers, nearest_closed, parse, segments
from .._where import Where
from ._conditions import validate_values
from ._links import links_for, with_linked
from ._names import is_group, refuse_joined, validate_count, validate_group, validate_length, validate_text
from ._project import EVERYONE, Project, reach

MAX_GROUPS = 1000


def allowed(project: Project, question: Json, permission: str, resources: Sequence[str]) -> list[bool]:
    """Say for each resource whether the subject of a question has a permission there."""
    validate_length("permission name", permission)
    lists = [
        Where(patterns, project.closed) for patterns in _patterns_of_each(project, question, permission, resources)
    ]
    return [all(where.covers(uri) for where in lists) for uri in map(parse, resources)]


def list_resources(project: Project, question: Json) -> Json:
    lists = _patterns_of_each(project, question, question["permission"], ())
    granted = {right.principal for right in project.rights}
    refuse_joined(question.get("groups", ()), lambda name: name in project.groups or name in granted)
    below = parse(question["below"] or "/")
    project.require("permission", [question["permission"]])

    def counts(pattern: str, within: str) -> bool:
        return covers(nearest_closed(within, project.closed), pattern)

    found = {met for pattern in lists[0] if (met := _meet(pattern, below)) and counts(pattern, met)}
    for of_actor in lists[1:]:
        found = {met for a in found for b in of_actor if (met := _meet(a, b)) and counts(a, met) and counts(b, met)}
    closed = [uri for uri in project.closed if any(_meet(p, uri) and not covers(uri, p) for p in found)]
    return {"resource_uris": sorted(found), "closed_resources": sorted(closed), "pagination": {"next_cursor": ""}}


def _patterns_of_each(project: Project, question: Json, permission: str, resources: Sequence[str]) -> list[set[str]]:
    """Return on what the principal was granted a permission and, if there is one, on what the actor was."""
    who, groups, values = question.get("acting", question), question.get("groups", ()), question.get("values", {})
    principal, actor = who.get("principal_id", EVERYONE), who.get("actor_id")
    if actor == "":
        raise InvalidArgumentError("ACTOR_NOT_NAMED", "an actor is required, such as agent:invoices")
    links = links_for(project, question, resources)
    if "principal_id" in who:
        validate_text("principal", principal)
    if actor:
        validate_text("principal", actor)
        if is_group(actor):
            message = f"group {actor!r} cannot be an actor: specify an agent or a person, such as agent:invoices"
            raise InvalidArgumentError("GROUP_NOT_ACTING", message, {"group": actor})
    validate_values(values)
    validate_count("INCOMPLETE_REQUEST", "groups", groups, MAX_GROUPS)
    for group in groups:
        validate_group(group)

    user = who.get("principal_id")
    roles = {role for role in project.roles if permission in project.permissions_of([role], values, user)}
    lists = [_patterns(project, principal, groups, permission, roles)]
    if actor:
        lists.append(_patterns(project, actor, (), permission, roles))
    return [with_linked(project, patterns, links) for patterns in lists]


def _patterns(project: Project, principal: str, groups: Sequence[str], permission: str, roles: set[str]) -> set[str]:
    if principal in project.stopped:
        return set()
    holders = reach([principal, *groups], project.groups_of)
    if not is_group(principal):
        holders.add(EVERYONE)
    return {
        right.pattern
        for right in project.rights
        if right.principal in holders and (right.name in roles if right.is_role else right.name == permission)
    }


def _meet(a: str, b: str) -> str | None:
    """Return the pattern that covers just what two patterns both cover, if there is something."""
    met = []
    for x, y in zip_longest(segments(a), segments(b), fillvalue=WILDCARD):
        if x != y and WILDCARD not in (x, y):
            return None
        met.append(y if x == WILDCARD else x)
    return "/" + "/".join(met)
