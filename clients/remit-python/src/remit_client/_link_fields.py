"""The request fields of the changes that add and remove one link."""

from ._changes import DeleteLink, LinkResource
from ._errors import InvalidArgumentError
from ._links import NO_LIMIT, PreviousLink
from ._questions import Json


def link_fields(change: LinkResource) -> Json:
    link: Json = {"resource_uri": change.resource, "parent_uri": change.parent}
    limits = _limit_fields(change)
    if not limits and change.until is None and change.previous is None:  # this works at any feature level
        move = {} if change.previous_parent is None else {"previous_parent_uri": change.previous_parent}
        return {"link_resource": link | move}
    if change.previous_parent is not None:
        message = "previous_parent moves only a link without limits or expiry: pass previous=PreviousLink(parent)"
        raise InvalidArgumentError("FIELDS_EXCLUSIVE", message)
    if change.previous is not None:
        link["previous"] = _previous_fields(change.previous)
    return {"put_link": link | limits}


def delete_link_fields(change: DeleteLink) -> Json:
    link: Json = {"resource_uri": change.resource, "parent_uri": change.parent}
    limits = _limit_fields(change)
    if not limits and change.at is None:  # this works at any feature level
        return {"unlink_resource": link | {"keep_limited": True}}
    return {"delete_link": link | limits}


def _previous_fields(previous: PreviousLink) -> Json:
    if not isinstance(previous, PreviousLink):
        raise TypeError(f"invalid previous {previous!r}: expected a PreviousLink")
    return {"parent_uri": previous.parent, **_limit_fields(previous)}


def _limit_fields(link: LinkResource | DeleteLink | PreviousLink) -> Json:
    fields: Json = {}
    for name, limit in ("holders_of", link.holders_of), ("up_to", link.up_to):
        if limit is NO_LIMIT:
            continue
        if not isinstance(limit, str) or not limit.strip():
            raise InvalidArgumentError("INVALID_LINK", f"invalid {name} {limit!r}: pass a name, or omit the argument")
        fields[name] = limit
    return fields
