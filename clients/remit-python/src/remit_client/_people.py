"""The people of a tenant."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from ._answers import field, objects_in, texts
from ._core import Core, next_cursor
from ._options import ReadOptions
from ._queries import filters
from ._questions import Json
from ._records import time_in
from ._steps import Steps
from ._stops import ResourceStop, stop_in

if TYPE_CHECKING:
    from typing_extensions import Unpack


@dataclass(frozen=True)
class PersonAccess:
    """A summary of the grants of one role or permission."""

    role: str | None
    permission: str | None
    group: str | None
    """The group that has the grants. None for the person's own."""
    resource: str
    """The shortest of the resources on which it is granted."""
    resources: int
    until: datetime | None
    """The expiry of the grant on `resource`."""


@dataclass(frozen=True)
class Person:
    """What is stored for a principal in a tenant."""

    principal: str
    display_name: str | None
    access: tuple[PersonAccess, ...]
    groups: tuple[str, ...]
    stops: tuple[ResourceStop, ...]
    suspended: bool
    """All its checks in the tenant are denied."""
    truncated: bool
    """One of the lists was cut."""
    mapped: bool
    """A mapping owns one of its grants or memberships."""


@dataclass(frozen=True)
class PeoplePage:
    """A page of a tenant's people, sorted by principal."""

    people: tuple[Person, ...]
    next_cursor: str
    """Empty on the last page."""
    names_hidden: bool
    """The key may not read display names."""
    hidden_groups: tuple[str, ...]
    """Groups with access whose members the key may not see."""
    unresolved_groups: tuple[str, ...]
    """Groups with access whose members are supplied by checks."""
    token: str


def people(
    core: Core,
    tenant: str,
    *,
    search: str = "",
    principal_prefix: str | None = None,
    limit: int = 100,
    cursor: str = "",
    **options: Unpack[ReadOptions],
) -> Steps[PeoplePage]:
    """Return a page of the principals with a stored grant in a tenant, or in a group that is scoped or granted there.

    It includes suspended members, so it is for display, not for decisions.

    Args:
        search: A part of an ID or a display name.
        principal_prefix: List only those whose ID starts with this, such as `user:`.
        limit: How many people, up to 100.
        cursor: The `next_cursor` of the previous page.
    """
    fields = filters(search=search or None, principal_prefix=principal_prefix or None, cursor=cursor or None)
    fields |= {"resource_uri": tenant, "limit": limit}
    page = yield from core.read("GET", "/access-service/v1/people", fields, options)
    return PeoplePage(
        tuple(map(_person_in, objects_in(page, "people"))),
        next_cursor(page),
        field(page, "names_hidden", bool),
        tuple(texts(page, "hidden_groups")),
        tuple(texts(page, "unresolved_groups")),
        field(page, "token", str),
    )


def _person_in(message: Json) -> Person:
    return Person(
        field(message, "principal_id", str),
        field(message, "display_name", str) or None,
        tuple(map(_access_in, objects_in(message, "access"))),
        tuple(texts(message, "groups")),
        tuple(map(stop_in, objects_in(message, "stops"))),
        field(message, "suspended", bool),
        field(message, "truncated", bool),
        field(message, "mapped", bool),
    )


def _access_in(message: Json) -> PersonAccess:
    role, permission, group = (field(message, name, str) or None for name in ("role", "permission", "group"))
    resource, count = field(message, "resource_uri", str), field(message, "resources", int)
    return PersonAccess(role, permission, group, resource, count, time_in(message, "until"))
