"""The checks of the rows that an authorizer has prefetched, so that it need not build their paths again."""

from collections.abc import Hashable, Mapping, Sequence
from enum import Enum
from ipaddress import IPv4Address, IPv6Address
from typing import Any
from uuid import UUID

from ._encoded_questions import encode_questions
from ._questions import Question
from .typed import ResourceType

MAX_ROWS = 20_000  # for a batch job
# Their values cannot change, and equal ones have the same text, unlike 1.0 and 1.00, or a str that ignores case.
_PLAIN_TYPES = frozenset({type(None), str, int, bool, UUID, IPv4Address, IPv6Address})

_Kind = ResourceType[Any, Any, Any]


class BoundRows:
    """Finds a row by the values that its checks depend on, because an application can change a row at any time."""

    def __init__(self, values: Mapping[str, object]) -> None:
        self._values = values
        self._checks: dict[Hashable, dict[str, str]] = {}

    def add(self, kind: _Kind, rows: Sequence[object], questions: Sequence[Question]) -> None:
        """Keep the checks of all of a type's permissions, which are in the order of the rows."""
        if kind._is_unsaved:  # such a row gets another ID each time
            return
        if len(self._checks) > MAX_ROWS:
            self._checks = {}
        checks = iter(encode_questions(questions))
        for row in rows:
            of_row = dict(zip(kind._permissions, checks, strict=False))
            _, inputs, types = self._key(kind, row)
            if _PLAIN_TYPES.issuperset(types) or all(t in _PLAIN_TYPES or issubclass(t, Enum) for t in types):
                self._checks[kind, inputs, types] = of_row

    def check_of(self, kind: _Kind, permission: str, row: object) -> str | None:
        """Return the encoded check, if it has that."""
        try:
            return self._checks[self._key(kind, row)][permission] if self._checks else None
        except (AttributeError, KeyError, TypeError):  # binding the row reports what is wrong with it
            return None

    def _key(self, kind: _Kind, row: object) -> tuple[_Kind, tuple[object, ...], tuple[type, ...]]:
        """The types tell True from 1."""
        inputs = kind._read_columns(row)
        if self._values:
            inputs += (*self._values, *self._values.values())
        return kind, inputs, tuple(map(type, inputs))
