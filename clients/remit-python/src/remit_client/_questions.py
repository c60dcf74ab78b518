"""Checks, their subjects, and their request fields."""

import enum
import inspect
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from decimal import Decimal
from typing import Any, Final, TypeAlias

from ._links import Link, MaybeNone, as_parents

Json: TypeAlias = dict[str, Any]
Values: TypeAlias = Mapping[str, str | int | float | Decimal | None]

MAX_VALUE_BYTES = 1024


class Everyone(enum.Enum):
    """The type of `EVERYONE`."""

    EVERYONE = enum.auto()

    def __repr__(self) -> str:
        return self.name


EVERYONE: Final = Everyone.EVERYONE
"""In a grant, all principals and anonymous users. In a check, an anonymous user."""


@dataclass(frozen=True)
class Subject:
    """The subject whose access is checked.

    `groups` lists the groups from your identity provider, each starting with `group:`. If an `actor` acts on behalf of
    the principal, access is allowed only if both have the permission.
    """

    principal: str | Everyone
    _: KW_ONLY
    groups: Sequence[str] = ()
    actor: str | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "groups", as_names(self.groups))


Who: TypeAlias = str | Everyone | Subject


@dataclass(frozen=True)
class Question:
    """One check in a call to `check_many`."""

    subject: Who
    permission: str
    resource: str
    _: KW_ONLY
    values: Mapping[str, str | int | float | Decimal | MaybeNone] | None = None
    parents: Iterable[str | Link | MaybeNone] = ()
    expected: bool | None = None
    """The decision of your previous system, as in `Remit.check`. Here, None means that there is none."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "parents", as_parents(self.parents))
        if self.expected is not None:
            object.__setattr__(self, "expected", decision_of(self.expected))

    def _inputs(self) -> Json:
        """Return its values and parents as the keyword arguments of a read."""
        return {"values": self.values, "parents": self.parents}


NOT_GIVEN: Final = object()


def decision_of(expected: object) -> bool | None:
    """Read a decision as an `if` would, so None denies. Reject what is only true by accident."""
    if expected is NOT_GIVEN:
        return None
    if inspect.isawaitable(expected) or inspect.isroutine(expected):
        raise TypeError(f"invalid expected {expected!r}: pass its result")
    return bool(expected)


def as_names(names: Iterable[str]) -> tuple[str, ...]:
    """Return names as a tuple. A text is one name, and not its characters."""
    return (names,) if isinstance(names, str) else tuple(names)


def principal_fields(principal: str | Everyone, field: str = "principal_id") -> Json:
    if principal is EVERYONE:
        return {"everyone": True}
    if not isinstance(principal, str):
        raise TypeError(f"invalid principal {principal!r}: expected a str, or EVERYONE for an anonymous visitor")
    return {field: principal}


def subject_fields(subject: Who, values: Values | None) -> Json:
    """Return the fields that all kinds of questions have for a subject and values."""
    if not isinstance(subject, Subject):
        return principal_fields(subject) | values_field(values)
    fields = principal_fields(subject.principal)
    # An empty actor goes to the node, which refuses it. Leaving it out would allow more.
    if subject.actor is not None:
        fields = {"acting": {**fields, "actor_id": subject.actor}}
    if subject.groups:
        fields["groups"] = subject.groups
    return fields | values_field(values)


def values_field(values: Values | None) -> Json:
    """Return the request field. None is a missing value, which meets no condition, like NULL in a list filter."""
    if not values:
        return {}
    texts = {name: value_text(name, value) for name in sorted(values) if (value := values[name]) is not None}
    return {"values": texts} if texts else {}


def value_text(name: str, value: object) -> str:
    """Write numbers without an exponent: for conditions, 1e3 is no number."""
    if isinstance(value, str):
        return value
    if isinstance(value, bool):
        return "true" if value else "false"
    if not isinstance(value, int | float | Decimal):
        raise TypeError(f"value {name!r} is {value!r}: expected a str, int, float or Decimal")
    number = Decimal(repr(float(value))) if isinstance(value, float) else Decimal(value)
    if not number.is_finite() or abs(number.adjusted()) > MAX_VALUE_BYTES:
        raise ValueError(f"value {name!r} is {number}: expected a number of at most {MAX_VALUE_BYTES} digits")
    return format(number, "f")
