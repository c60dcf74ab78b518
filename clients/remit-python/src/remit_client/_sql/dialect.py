"""What a database must be able to express."""

import json
from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple
from uuid import UUID

from .._list_filter import ColumnType

# Up to so many values, a list is written in the plainest way, even if each row is then compared with each value.
SHORT_LIST = 10
NOT_IN_SEGMENT = r"[*/\x00-\x1f\x7f-\x9f]"


@dataclass(frozen=True)
class Storage:
    """How the ORM stores a column in one database."""

    sql_type: str
    """In lowercase, or empty if it is unknown."""
    is_hex: bool = False
    """Whether a UUID is sent as 32 hexadecimal digits."""
    places: int | None = None
    """The decimal places to which the ORM rounds a number when it reads it."""

    SAMPLE = UUID("01234567-89ab-4def-8123-456789abcdef")

    @classmethod
    def of_uuid(cls, column: str, sql_type: str, sample: object) -> "Storage":
        """Recognize an encoding by what the ORM sends for `SAMPLE`."""
        if sample not in (cls.SAMPLE, str(cls.SAMPLE), cls.SAMPLE.hex):
            raise ValueError(
                f"the column {column!r} stores the UUID {cls.SAMPLE} as {sample!r}: "
                "use a native UUID type or lowercase text, or pass an expression that converts it in columns"
            )
        return cls(sql_type, sample == cls.SAMPLE.hex)


class Column(NamedTuple):
    sql: str
    type: ColumnType = "TEXT"
    storage: Storage = Storage("")

    def as_texts(self, values: Sequence[str]) -> Sequence[str]:
        """Write values as `Dialect.text` writes the column."""
        return [value.replace("-", "") for value in values] if self.type == "UUID" else values

    def as_stored(self, values: Sequence[str]) -> Sequence[Any]:
        """Convert values for MySQL and SQLite, whose booleans are integers."""
        if self.type == "INT":
            return list(map(int, values))
        if self.type == "BOOL":
            return [int(value == "true") for value in values]
        return self.as_texts(values) if self.storage.is_hex else values


def canonical(column: Column) -> str:
    """Write booleans and UUIDs in one way. Other encodings become NULL, so they never pass for a different value."""
    if column.type == "BOOL":
        return f"CASE {column.sql} WHEN 1 THEN 'true' WHEN 0 THEN 'false' END"
    if column.type == "UUID":
        return f"CASE WHEN length({column.sql}) IN (32, 36) THEN replace(lower({column.sql}), '-', '') END"
    return column.sql


def all_of(*conditions: str) -> str:
    return " AND ".join(filter(None, conditions))


def any_of(*conditions: str) -> str:
    """Join conditions as a balanced tree: SQLite rejects expressions that are 1,000 deep."""
    if len(conditions) == 1:
        return conditions[0]
    half = len(conditions) // 2
    return f"({any_of(*conditions[:half])} OR {any_of(*conditions[half:])})"


class Dialect(ABC):
    """Writes one condition, with {0}, {1} and so on for its arguments. Each part can be an operand of AND.

    A model need not know a column's collation, so text is compared twice: as the column does it, which an index serves
    but which may ignore case, and then byte for byte.
    """

    ranges = 200
    """How many more paths can get an index range of their own. Thousands take long to plan."""
    is_untyped = False
    """Whether an integer column can hold text."""
    hint = ""
    """A condition for the planner, which is always true."""

    def __init__(self, size: int) -> None:
        self.size = size  # the number of values in the whole filter
        self.arguments: list[object] = []

    def bind(self, argument: object) -> str:
        self.arguments.append(argument)
        return f"{{{len(self.arguments) - 1}}}"

    def bind_json(self, values: Sequence[object]) -> str:
        return self.bind(json.dumps(values, ensure_ascii=False, separators=(",", ":")))

    def integer(self, value: str) -> str:
        return self.bind(int(value))

    @abstractmethod
    def is_in(self, column: Column, values: Sequence[str]) -> str:
        """Compare as the column does."""

    def candidates(self, columns: Sequence[Column], lists: Sequence[Sequence[str]]) -> str:
        """Select at least the rows that equal a tuple, for an index. There is a list of values for each column."""
        return all_of(*(self.is_in(c, list(dict.fromkeys(values))) for c, values in zip(columns, lists, strict=True)))

    def recheck(self, condition: str) -> str:
        """Mark a condition that repeats another, so that the planner does not count its selectivity again."""
        return condition

    @abstractmethod
    def text(self, column: Column) -> str:
        """Return the column as text that is compared byte for byte. A UUID has no hyphens."""

    @abstractmethod
    def joined(self, texts: Sequence[str]) -> str:
        """Concatenate such texts, with U+001F between them."""

    def text_in(self, text: str, values: Sequence[str]) -> str:
        """Look such a text up in a list."""
        return self.is_in(Column(text), values)

    @abstractmethod
    def is_segment(self, column: Column) -> str: ...

    @abstractmethod
    def number(self, column: Column) -> str: ...

    @abstractmethod
    def compare_decimal(self, column: Column, sign: str, bound: str) -> str: ...

    @abstractmethod
    def starts_with(self, path: Column, prefix: str, *, is_broad: bool) -> str:
        """Select at least the paths with a prefix that ends with a slash. A broad one probably selects most rows."""

    def in_ranges(self, path: Column, bounds: Sequence[str]) -> str | None:
        """Say that the path, followed by a slash, is in one of some sorted ranges, if the database can search those.

        Each has two bounds, and excludes the second.
        """
        return None

    @abstractmethod
    def segment(self, path: Column, position: int) -> str:
        """Return a segment of a path, from 1. It is empty if there is none."""

    @abstractmethod
    def segments_in(self, path: Column, positions: Sequence[int], keys: Sequence[str]) -> str:
        """Say that the segments at some positions, joined by slashes, are one of the keys.

        Users index this expression, so it must stay the same, and equal that of the other SDKs.
        """
