"""How the fake evaluates checks and lists."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest

from .._errors import InvalidArgumentError
from .._questions import Json
from .._resources import WILDCARD, ancestors, covers, nearest_closed, parse, segments
from ._conditions import validate_values
from ._links import links_for, with_linked
from ._names import is_group, refuse_joined, validate_count, validate_group, validate_length, validate_text
from ._project import EVERYONE, Link, Project, reach
from ._rules import Term, terms_of
from ._stops import blocking

MAX_GROUPS = 1000
MAX_REMAINING = 100


@dataclass
class _Factor:
    """One thing that a check needs: the permission or one that it requires, for the principal or for its actor."""

    project: Project
    term: Term
    granted: set[str]
    stopped: set[str]

    def __post_init__(self) -> None:
        self._wildcards = [pattern for pattern in self.granted if WILDCARD in pattern]

    def holds(self, uri: str) -> bool:
        """Say whether it holds on a resource, or on all that a pattern matches but for closed and stopped resources."""
        at = self.term.at(uri)
        if at is None or not self.stopped.isdisjoint(ancestors(at)):
            return False
        matching = [*self.granted.intersection([*ancestors(at), "/"]), *(p for p in self._wildcards if covers(p, at))]
        return any(covers(nearest_closed(at, self.project.closed), pattern) for pattern in matching)


def allowed(project: Project, question: Json, permission: str, resources: Sequence[str]) -> list[bool]:
    """Say for each resource whether the subject of a question has a permission there."""
    validate_length("permission name", permission)
    factors = _factors_of(project, question, permission, resources)
    return [all(factor.holds(uri) for factor in factors) for uri in map(parse, resources)]


def list_resources(project: Project, question: Json) -> Json:
    factors = _factors_of(project, question, question["permission"], ())
    granted = {right.principal for right in project.rights}
    refuse_joined(question.get("groups", ()), lambda name: name in project.groups or name in granted)
    below = parse(question["below"] or "/")
    project.require("permission", [question["permission"]])
    found = _held_within(factors, below)
    # No entry starts with a stopped resource, so a client can treat it like a closed one.
    stopped = {uri for factor in factors for uri in factor.stopped if factor.term.is_affected_by(uri)}
    closed = [uri for uri in project.closed | stopped if any(_meet(p, uri) and not covers(uri, p) for p in found)]
    return {"resource_uris": sorted(found), "closed_resources": sorted(closed), "pagination": {"next_cursor": ""}}


def remaining_access(project: Project, stop: Json) -> Json:
    """Return where a stopped principal still has access, among the resources that are linked into the stopped one."""
    principal, uri = stop.get("principal_id", EVERYONE), parse(stop["resource_uri"])
    stopped = {s.permission for s in project.resource_stops if (s.resource, s.principal) == (uri, principal)}
    # For a stop of everyone, any grant counts, but no requirement: a member can meet those that its group does not.
    principals, terms = ({r.principal for r in project.rights}, 1) if principal == EVERYONE else ({principal}, None)
    needs = {
        permission: [_factors(project, who, (), permission, project.links, None, None)[:terms] for who in principals]
        for permission in sorted(project.permissions if "" in stopped else stopped)
    }
    remaining = [
        {"resource_uri": child, "permissions": held}
        for child in _linked_into(project, uri)
        if (held := [permission for permission, ways in needs.items() if any(_held_within(w, child) for w in ways)])
    ]
    return {"remaining": remaining[:MAX_REMAINING], "more_remaining": len(remaining) > MAX_REMAINING}


def _held_within(factors: Sequence[_Factor], uri: str) -> set[str]:
    """Return the patterns on which all factors hold, on a resource and below it."""
    found = {uri}
    for factor in factors:
        patterns = [_meet(p, factor.term.on or "/") for p in factor.granted if factor.term.is_affected_by(p)]
        found = {met for a in found for b in patterns if b and (met := _meet(a, b))}
    return {pattern for pattern in found if all(factor.holds(pattern) for factor in factors)}


def _linked_into(project: Project, uri: str) -> list[str]:
    """Return the resources outside of one that are linked to something in it, directly or not, the nearest first."""
    links = sorted((link.parent, link.resource) for link in project.links if not covers(uri, link.resource))
    found: list[str] = []
    waiting = [uri]
    while waiting:
        above = waiting.pop(0)
        new = dict.fromkeys(child for parent, child in links if covers(above, parent) and child not in found)
        found += new
        waiting += new
    return found


def _factors_of(project: Project, question: Json, permission: str, resources: Sequence[str]) -> list[_Factor]:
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
    factors = _factors(project, principal, groups, permission, links, values, user)
    return factors + _factors(project, actor, (), permission, links, values, user) if actor else factors


def _factors(
    project: Project,
    principal: str,
    groups: Sequence[str],
    permission: str,
    links: set[Link],
    values: Mapping[str, str] | None,
    user: str | None,
) -> list[_Factor]:
    factors: list[_Factor] = []
    for term in terms_of(project, permission):
        holders = reach([principal, *groups], project.groups_of)
        if factors or not is_group(principal):  # for a group, grants to everyone count only towards requirements
            holders.add(EVERYONE)
        roles = {role for role in project.roles if term.permission in project.permissions_of([role], values, user)}
        granted = {
            right.pattern
            for right in project.rights
            if right.principal in holders and (right.name in roles if right.is_role else right.name == term.permission)
        }
        stopped = blocking(project, principal, term.permission)
        unblocked = {link for link in links if stopped.isdisjoint(ancestors(link.parent))}
        granted = set() if principal in project.stopped else with_linked(project, granted, unblocked)
        factors.append(_Factor(project, term, granted, stopped))
    return factors


def _meet(a: str, b: str) -> str | None:
    """Return the pattern that covers just what two patterns both cover, if there is something."""
    met = []
    for x, y in zip_longest(segments(a), segments(b), fillvalue=WILDCARD):
        if x != y and WILDCARD not in (x, y):
            return None
        met.append(y if x == WILDCARD else x)
    return "/" + "/".join(met)
