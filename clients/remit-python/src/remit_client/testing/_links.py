"""The fake's links and display names."""

import re
import unicodedata
from collections.abc import Iterable, Sequence

from .._errors import FailedPreconditionError, InvalidArgumentError, ResourceExhaustedError
from .._questions import Json
from .._resources import ancestors, covers, nearest_closed, parse
from . import _names as names
from ._project import Link, Project, reach

MAX_PARENTS = 1000
MAX_DISPLAY_NAME_BYTES = 4096

_SEPARATORS = re.compile(r"\r\n|[\t-\r\x85\u2028\u2029]")
_DROPPED = re.compile(r"[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u206f\ufeff\ufff0-\ufffb]")
_EMOJI_PARTS = re.compile(r"[\u200d\U0001f3fb-\U0001f3ff\U000e0020-\U000e007f]")


def parse_link(resource: str, parent: str) -> Link:
    if not parent:
        message = f"the link from {resource!r} has no parent: specify the parent's path"
        raise InvalidArgumentError("INVALID_LINK", message, {"resource": resource})
    link = Link(parse(resource), parse(parent))
    if "/" in (link.resource, link.parent):
        message = f"invalid link from {resource!r} to {parent!r}: specify two resources below '/'"
        raise InvalidArgumentError("INVALID_LINK", message, vars(link))
    return link


def add(project: Project, fields: Json) -> None:
    new = parse_link(fields["resource_uri"], fields["parent_uri"])
    if "previous_parent_uri" in fields:
        old = parse_link(new.resource, fields["previous_parent_uri"])
        if old not in project.links:
            message = f"{old.resource!r} is not linked to {old.parent!r}: look up its current parents"
            raise FailedPreconditionError("LINK_NOT_FOUND", message, vars(old))
        project.links.remove(old)
    project.links.add(new)
    if len(_parents_of(project, new.resource)) > MAX_PARENTS:
        message = f"{new.resource!r} has reached the limit of {MAX_PARENTS} parents: unlink one"
        raise ResourceExhaustedError("LIMIT_REACHED", message, {"resource": new.resource, "limit": str(MAX_PARENTS)})
    # Closed resources count, because they can be reopened.
    if any(covers(new.resource, uri) for uri in reach([new.parent], lambda uri: _inherited_by(project, uri))):
        message = f"linking {new.resource!r} to {new.parent!r} would create an inheritance cycle: choose another parent"
        raise FailedPreconditionError("LINK_CYCLE", message, vars(new))


def _inherited_by(project: Project, uri: str) -> list[str]:
    """Return the parents of a resource, and of all resources above it."""
    above = set(ancestors(uri))
    return [link.parent for link in project.links if link.resource in above]


def _truncate(name: str) -> str:
    """Shorten a display name without splitting a combining sequence, unless that is implausibly long."""
    fits = name.encode()[:MAX_DISPLAY_NAME_BYTES].decode(errors="ignore")
    if fits == name:
        return name
    end = len(fits)
    while len(fits[end:].encode()) < 64:
        if (
            name[end - 1] != "\u200d"
            and unicodedata.category(name[end])[0] != "M"
            and not _EMOJI_PARTS.match(name[end])
        ):
            return name[:end]
        end -= 1
    return fits


def _clean(name: str) -> str:
    """Return what a node stores of a display name."""
    cleaned = _truncate(_DROPPED.sub("", _SEPARATORS.sub(" ", name)))
    return cleaned if cleaned == name or cleaned.strip(" ") else ""


def set_display_name(project: Project, resource: str, name: str) -> None:
    if name := _clean(name):
        project.display_names[parse(resource)] = name
    else:
        project.display_names.pop(parse(resource), None)


def set_principal_name(project: Project, principal: str, name: str) -> None:
    names.validate_text("principal", principal)
    if principal.startswith((names.GROUP_PREFIX, names.KEY_PREFIX)):
        raise names.invalid_name("principal", principal, "is a group or a key, which cannot have a display name")
    if name := _clean(name):
        project.principal_names[principal] = name
    else:
        project.principal_names.pop(principal, None)


def describe_principals(project: Project, principals: Sequence[str]) -> list[Json]:
    for principal in principals:
        names.validate_text("principal", principal)
    named = project.principal_names
    return [{"principal_id": one, "display_name": named[one]} for one in principals if one in named]


def take_display_names(project: Project, uri: str) -> dict[str, str]:
    return {named: project.display_names.pop(named) for named in list(project.display_names) if covers(uri, named)}


def touching(project: Project, uri: str) -> set[Link]:
    """Return the links that have an end on or below a resource."""
    return {link for link in project.links if covers(uri, link.resource) or covers(uri, link.parent)}


def links_for(project: Project, question: Json, resources: Sequence[str]) -> set[Link]:
    """Return the stored links, and those of a request about some resources."""
    links = set(project.links)
    for fields in question.get("parents", ()):
        children = [fields["resource_uri"]] if "resource_uri" in fields else resources
        if not children:
            message = f"the link to {fields['parent_uri']!r} has no resource: specify the resource that inherits"
            raise InvalidArgumentError("INVALID_LINK", message, {"parent": fields["parent_uri"]})
        links.update(parse_link(child, fields["parent_uri"]) for child in children)
    return links


def with_linked(project: Project, patterns: set[str], links: set[Link]) -> set[str]:
    """Add the resources that inherit from some patterns, as if they had the grant themselves."""

    def children(pattern: str) -> Iterable[str]:
        for link in links:
            applies = covers(pattern, link.parent) and covers(nearest_closed(link.parent, project.closed), pattern)
            if applies and link.resource not in project.closed:
                yield link.resource

    return reach(patterns, children)


def describe(project: Project, uri: str) -> Json:
    name, parents = project.display_names.get(uri, ""), _parents_of(project, uri)
    return {"resource_uri": uri, "display_name": name, "parent_uris": parents, "closed": uri in project.closed}


def links_to(project: Project, parent: str) -> list[Json]:
    children = sorted(link.resource for link in project.links if link.parent == parent)
    return [{"resource_uri": child, "parent_uri": parent} for child in children]


def _parents_of(project: Project, uri: str) -> list[str]:
    return sorted(link.parent for link in project.links if link.resource == uri)
