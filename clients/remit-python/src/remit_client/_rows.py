"""Fills in the templates of a resource type from a row, exactly as a list filter reads them."""

import re
import reprlib
import secrets
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from functools import cached_property, partial
from ipaddress import IPv4Address, IPv6Address
from operator import attrgetter
from uuid import UUID, uuid4

from ._errors import InvalidArgumentError
from ._resources import ESCAPES, SURROGATE, parse, segments

_MIN_INT, _MAX_INT = -(2**63), 2**63 - 1
_MAX_DECIMAL_LENGTH = 60
_PART = re.compile(r"((?:[^{}]|\{\{|\}\})*)(?:\{(\w+):(\w+)\}((?:[^{}]|\{\{|\}\})*))?")
_BRACES = re.compile(r"([{}])\1")


def _matching(value: object, form: str) -> str | None:
    return value if isinstance(value, str) and re.fullmatch(form, value) else None


def _text(value: object) -> str | None:
    return value if isinstance(value, str) and not SURROGATE.search(value) else None


def _int(value: object) -> str | None:
    is_int = isinstance(value, int) and not isinstance(value, bool) and _MIN_INT <= value <= _MAX_INT
    return format(value, "d") if is_int else None


def _uuid(value: object) -> str | None:
    return str(value) if isinstance(value, UUID) else _matching(value, "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def _bool(value: object) -> str | None:
    # MySQL and SQLite return 0 and 1.
    return ("false", "true")[value] if isinstance(value, int) and value in (0, 1) else None


def decimal_text(value: object) -> str | None:
    if isinstance(value, bool) or not isinstance(value, int | float | Decimal):
        return None
    number = Decimal(repr(float(value))) if isinstance(value, float) else Decimal(value)
    if not number.is_finite() or abs(number.adjusted()) > _MAX_DECIMAL_LENGTH:
        return None
    text = format(number, "f")
    return text if len(text) <= _MAX_DECIMAL_LENGTH else None


def _ip(value: object) -> str | None:
    return str(value) if isinstance(value, IPv4Address | IPv6Address) else _text(value)


# For each kind, what it takes, and the text of a value, which is None if it does not fit.
_KINDS: dict[str, tuple[str, Callable[[object], str | None]]] = {
    "text": ("a str", _text),
    "escaped": ("a str", _text),
    "int": ("an int of up to 64 bits", _int),
    "uuid": ("a UUID, or its lowercase text with hyphens", _uuid),
    "bool": ("True or False", _bool),
    "decimal": (f"a finite number of up to {_MAX_DECIMAL_LENGTH} characters", decimal_text),
    "ip": ("an IP address", _ip),
}


def text_of(kind: str, value: object, wrong: Callable[[str], Exception]) -> str:
    """Return the text that remit compares, or raise the error that `wrong` makes of the problem."""
    expected, convert = _KINDS[kind]
    text = convert(value.value if isinstance(value, Enum) else value)
    if text is None:
        raise wrong(f"is {reprlib.repr(value)}: expected {expected}")
    return str.__str__(text)  # a subclass, such as Markup, could change the text around it


@dataclass(frozen=True)
class Part:
    """A path segment or a value in a template: a column between two texts, or only a prefix."""

    prefix: str
    column: str
    kind: str
    suffix: str

    @cached_property
    def literal_segment(self) -> str:
        return _as_segment(self.prefix)

    @cached_property
    def id_type(self) -> type | None:
        """The type whose values are valid segments as they are written, if the part is only such a column."""
        return None if self.prefix or self.suffix else {"int": int, "uuid": UUID}.get(self.kind)


def _as_segment(text: str | None) -> str:
    """Return the segment with its slash, or an empty string if it is invalid."""
    try:
        return parse("/" + text) if text and "/" not in text else ""
    except InvalidArgumentError:
        return ""


def parse_part(text: str) -> Part:
    """Parse a text such as `user:{author_id:int}`. Generated code has the kind in every placeholder."""
    found = _PART.fullmatch(text)
    if not found or (found[2] and found[3] not in _KINDS):
        raise ValueError(f"invalid template {text!r}: upgrade remit-client, and run remit generate again")
    prefix, column, kind, suffix = found.groups("")
    return Part(literal(prefix), column, kind, literal(suffix))


def literal(text: str) -> str:
    return _BRACES.sub(r"\1", text)


def parse_path(template: str) -> list[Part]:
    return list(map(parse_part, segments(template)))


def column_reader(parts: Sequence[Part]) -> Callable[[object], tuple[object, ...]]:
    """Return a function that reads the columns of these parts from a row."""
    columns = list(dict.fromkeys(part.column for part in parts if part.column))
    if len(columns) > 1:
        return attrgetter(*columns)
    return partial(_read_columns, columns)  # attrgetter would return no tuple


def _read_columns(columns: Sequence[str], row: object) -> tuple[object, ...]:
    return tuple(getattr(row, column) for column in columns)


class UnsavedRow:
    """A row with a random value in the last column of its path. A number is negative, unlike those of sequences."""

    def __init__(self, name: str, path: Sequence[Part], row: object) -> None:
        if not (last := next((part for part in reversed(path) if part.column), None)):
            raise InvalidArgumentError("INVALID_ROW", f"the type {name} has no ID in its path: check the row itself")
        self.__row = row
        setattr(self, last.column, ~secrets.randbits(63) if last.kind == "int" else str(uuid4()))

    def __getattr__(self, column: str) -> object:
        return getattr(self.__row, column)


@dataclass(slots=True)
class RowReader:
    """One row of a type. It reads only the columns that are asked for."""

    type: str
    row: object

    def value(self, part: Part, *, escape: bool = False) -> str | None:
        """Return None if the column is NULL."""
        if not part.column:
            return part.prefix
        try:
            value = getattr(self.row, part.column)
        except AttributeError as error:
            raise self._wrong(part, f"is missing: {type(self.row).__name__} has no such attribute") from error
        if value is None:
            return None
        text = text_of(part.kind, value, lambda problem: self._wrong(part, problem))
        return part.prefix + (text.translate(ESCAPES) if escape else text) + part.suffix

    def parent(self, parts: Sequence[Part]) -> str | None:
        """Return None if a column is NULL, or does not form a valid segment."""
        found = list(map(self._segment, parts))
        return "".join(found) if all(found) else None

    def path(self, parts: Sequence[Part]) -> str:
        """Like `parent`, but raise instead."""
        found = list(map(self._segment, parts))
        if not all(found):
            part = parts[found.index("")]
            value = reprlib.repr(getattr(self.row, part.column))
            raise self._wrong(part, f"is {value}: it is in the path, so it must form a valid segment")
        return "".join(found)

    def _segment(self, part: Part) -> str:
        """Return the segment with its slash, or an empty string."""
        if not part.column:
            return part.literal_segment
        if part.id_type:
            value = getattr(self.row, part.column, None)
            if type(value) is part.id_type and (not isinstance(value, int) or _MIN_INT <= value <= _MAX_INT):
                return f"/{value}"
        return _as_segment(self.value(part, escape=part.kind == "escaped"))

    def _wrong(self, part: Part, problem: str) -> InvalidArgumentError:
        message = f"the column {part.column} of the {self.type} row {problem}"
        return InvalidArgumentError("INVALID_ROW", message, {"column": part.column})
