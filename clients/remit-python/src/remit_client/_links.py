"""Parents in requests, and what remit stores about a resource besides its grants."""

import enum
from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, Final, TypeAlias, TypedDict

from ._errors import InvalidArgumentError

MaybeNone: TypeAlias = Any
"""As in typeshed: a field accepts None, but code that reads it need not expect that."""


class NoLimit(enum.Enum):
    """The type of `NO_LIMIT`."""

    NO_LIMIT = enum.auto()

    def __repr__(self) -> str:
        return self.name


NO_LIMIT: Final = NoLimit.NO_LIMIT
"""The default of a link's limits. None is an error, so that a missing value never creates a link without limits."""


class LinkLimits(TypedDict, total=False):
    """The limits of a link, as keyword arguments."""

    holders_of: str
    up_to: str


@dataclass(frozen=True)
class Link:
    """Makes a resource inherit from a parent, for one request. `LinkResource` stores a link.

    In a check, a link with None at either end is missing, like one with a NULL column in a list filter. In a
    result, both ends are paths. Only a link in a result can have limits or expire, and a check rejects such a link.
    """

    resource: str | MaybeNone
    parent: str | MaybeNone
    _: KW_ONLY
    holders_of: str | None = None
    up_to: str | None = None
    until: datetime | None = None

    @property
    def limits(self) -> LinkLimits:
        """The limits that it has, as in `remit.delete_link(link.resource, link.parent, **link.limits)`."""
        limits: LinkLimits = {}
        if self.holders_of is not None:
            limits["holders_of"] = self.holders_of
        if self.up_to is not None:
            limits["up_to"] = self.up_to
        return limits


@dataclass(frozen=True)
class PreviousLink:
    """Identifies the link of a resource that `link` replaces, by its parent and exact limits."""

    parent: str
    _: KW_ONLY
    holders_of: str | NoLimit = NO_LIMIT
    up_to: str | NoLimit = NO_LIMIT


Parents: TypeAlias = Iterable[str | Link | None]


@dataclass(frozen=True)
class ResourceDescription:
    """A resource as `describe_resources` returns it."""

    resource: str
    display_name: str
    parents: tuple[str, ...]
    """The parents to which it has a permanent link without limits, sorted."""
    closed: bool
    """If it is closed, its links have no effect."""
    limited_links: tuple[Link, ...] = ()
    """Its links that have limits or expire, sorted by parent."""


def as_parents(parents: Parents | None) -> tuple[str | Link | None, ...]:
    """Return parents as a tuple. A string is one parent, and not its characters."""
    if isinstance(parents, tuple):
        return parents
    if isinstance(parents, Mapping):  # its keys would become the parents
        raise TypeError(f"invalid parents {parents!r}: expected a list of paths or of Link(resource, parent)")
    return (parents,) if isinstance(parents, str) else tuple(parents or ())


def parents_field(parents: Parents | None) -> dict[str, object]:
    """Return the request field, unless it is empty."""
    links = [_link_fields(parent) for parent in as_parents(parents) if not is_missing(parent)]
    return {"parents": links} if links else {}


def is_missing(parent: object) -> bool:
    return parent is None or (isinstance(parent, Link) and (parent.resource is None or parent.parent is None))


def _link_fields(link: object) -> dict[str, str]:
    if isinstance(link, str):
        return {"parent_uri": link}
    if isinstance(link, Link):
        if link.holders_of is not None or link.up_to is not None or link.until is not None:
            message = f"invalid parent {link!r}: only a stored link can have limits or expire, so omit it"
            raise InvalidArgumentError("INVALID_LINK", message)
        # A node would apply a link without a resource to every resource of the request.
        if link.resource and isinstance(link.resource, str) and isinstance(link.parent, str):
            return {"resource_uri": link.resource, "parent_uri": link.parent}
    raise TypeError(f"invalid parent {link!r}: expected a path such as '/folders/3', or a Link of two paths")
