"""MySQL 8, and MariaDB 10.6 or later."""

import re
from collections.abc import Sequence
from itertools import takewhile

from .bounds import for_floats, for_places
from .dialect import NOT_IN_SEGMENT, SHORT_LIST, Column, Dialect, canonical

# Up to so many values, a filter has a parameter for each, or two for text. The limit is 65,535 parameters. Larger
# filters send JSON, for which MySQL uses no index.
MAX_INLINE = 25_000
_MAX_PLACES = 30


def _is_float(column: Column) -> bool:
    return column.storage.sql_type.startswith(("float", "double", "real"))


def _as_binary(text: str) -> str:
    # Even utf8mb4_bin ignores trailing spaces.
    return f"CAST(CONVERT({text} USING utf8mb4) AS BINARY)"


class MySQL(Dialect):
    ranges = 1000

    def _is_inline(self, values: Sequence[str]) -> bool:
        return len(values) <= SHORT_LIST or self.size <= MAX_INLINE

    def _in_json(self, left: str, selected: str, sql_type: str, values: Sequence[object]) -> str:
        table = f"JSON_TABLE({self.bind_json(values)}, '$[*]' COLUMNS (v {sql_type} PATH '$'))"
        # "= 1" prevents a semijoin, which would compare each row with each value: the planner expects only a few.
        return f"({left} IN (SELECT {selected} FROM {table} AS j)) = 1"

    def is_in(self, column: Column, values: Sequence[str]) -> str:
        if not self._is_inline(values):
            if column.type == "INT":
                return self._in_json(column.sql, "v", "BIGINT", column.as_stored(values))
            return self.text_in(self.text(column), column.as_texts(values))
        # MySQL converts each parameter without a collation to the column's character set, which can lack a character.
        items = [f"CONVERT({self.bind(v)} USING utf8mb4) COLLATE utf8mb4_bin" for v in values if not v.isascii()]
        if plain := list(filter(str.isascii, values)):
            items.append(self.bind(tuple(column.as_stored(plain))))
        return f"{column.sql} IN ({', '.join(items)})"

    def candidates(self, columns: Sequence[Column], lists: Sequence[Sequence[str]]) -> str:
        return super().candidates(columns, lists) if self._is_inline(lists[0]) else ""

    def text(self, column: Column) -> str:
        # CONCAT stops constant propagation. Given "id = ?" anywhere in a prepared statement, MySQL otherwise replaces a
        # numeric column with that parameter, so the row with the ID 7 would have the text "7f3a".
        return _as_binary(f"CONCAT({canonical(column)})")

    def joined(self, texts: Sequence[str]) -> str:
        return f"CONCAT({', CHAR(31), '.join(texts)})"

    def text_in(self, text: str, values: Sequence[str]) -> str:
        if self._is_inline(values):
            return f"{text} IN ({self.bind(tuple(values))})"
        # A subquery is materialized with an index only if its values are short.
        return self._in_json(f"UNHEX(SHA2({text}, 256))", "UNHEX(SHA2(v, 256))", "TEXT CHARACTER SET utf8mb4", values)

    def is_segment(self, column: Column) -> str:
        return f"CONVERT({column.sql} USING utf8mb4) COLLATE utf8mb4_bin NOT REGEXP {self.bind(NOT_IN_SEGMENT)}"

    def number(self, column: Column) -> str:
        # This reads a float as the driver does. In single precision, 0.1 would be greater than 0.1.
        return f"(CAST({column.sql} AS CHAR) + 0e0)" if _is_float(column) else column.sql

    def compare_decimal(self, column: Column, sign: str, bound: str) -> str:
        if _is_float(column):
            sign, nearest = for_floats(sign, bound)
            return f"{self.number(column)} {sign} {self.bind(nearest)}"
        places = min(len(bound.partition(".")[2]), _MAX_PLACES)
        sign, bound = for_places(sign, bound, places)
        # A string would be compared as a float.
        return f"{column.sql} {sign} CAST({self.bind(bound)} AS DECIMAL(65, {places}))"

    def starts_with(self, path: Column, prefix: str, *, is_broad: bool) -> str:
        # Every character set has ASCII. The meaning of a backslash depends on the SQL mode.
        start = re.sub("[!%_]", r"!\g<0>", "".join(takewhile(str.isascii, prefix)))
        return f"{path.sql} LIKE {self.bind(start + '%')} ESCAPE '!'"

    def segment(self, path: Column, position: int) -> str:
        padded = f"CONCAT({_as_binary(path.sql)}, '{'/' * position}')"
        return f"SUBSTRING_INDEX(SUBSTRING_INDEX({padded}, '/', {position + 1}), '/', -1)"

    def segments_in(self, path: Column, positions: Sequence[int], keys: Sequence[str]) -> str:
        if positions[-1] == len(positions):
            start = f"SUBSTRING_INDEX({_as_binary(path.sql)}, '/', {len(positions) + 1})"
            return self.text_in(f"SUBSTRING({start}, 2)", keys)
        return self.text_in("CONCAT(" + ", '/', ".join(self.segment(path, n) for n in positions) + ")", keys)
