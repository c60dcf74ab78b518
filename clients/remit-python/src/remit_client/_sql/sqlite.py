"""SQLite."""

from collections.abc import Sequence

from .bounds import for_floats, for_places
from .dialect import SHORT_LIST, Column, Dialect, all_of, canonical


def _extract(path: Column, *positions: int) -> str:
    """Return a segment or NULL. For several positions, return a JSON array, for which the path is parsed once."""
    selectors = ", ".join(f"'$[{n}]'" for n in positions)
    return f"""json_extract('[' || replace(json_quote({path.sql}), '/', '","') || ']', {selectors})"""


class SQLite(Dialect):
    is_untyped = True

    def is_in(self, column: Column, values: Sequence[str]) -> str:
        if len(values) <= SHORT_LIST:
            items = ", ".join(map(self.bind, column.as_stored(values)))
            return f"{column.sql} = {items}" if len(values) == 1 else f"{column.sql} IN ({items})"
        if column.type == "INT":  # IDs need no escaping, and converting each would take most of the time
            array = self.bind(f"[{','.join(values)}]")
        elif column.type == "UUID":
            text = '","'.join(values).encode().translate(None, b"-" if column.storage.is_hex else b"")
            array = self.bind(f'["{text.decode()}"]')
        else:
            array = self.bind_json(column.as_stored(values))
        # With +, the column's affinity applies, as in a list.
        return f"{column.sql} IN (SELECT +value FROM json_each({array}))"

    def candidates(self, columns: Sequence[Column], lists: Sequence[Sequence[str]]) -> str:
        if len(columns) == 1:
            return self.is_in(columns[0], lists[0])
        # With a list for each column, SQLite would look up every combination.
        rows = list(zip(*(c.as_stored(values) for c, values in zip(columns, lists, strict=True)), strict=True))
        fields = ", ".join(f"json_extract(value, '$[{i}]')" for i in range(len(columns)))
        return f"({', '.join(c.sql for c in columns)}) IN (SELECT {fields} FROM json_each({self.bind_json(rows)}))"

    def recheck(self, condition: str) -> str:
        return f"({condition}) IS TRUE"

    def text(self, column: Column) -> str:
        return f"CAST({canonical(column)} AS TEXT) COLLATE BINARY"

    def joined(self, texts: Sequence[str]) -> str:
        return " || char(31) || ".join(texts)

    def is_segment(self, column: Column) -> str:
        forbidden = "'*[' || char(42, 47, 1, 45, 31, 127, 45, 159) || ']*'"
        return f"{column.sql} NOT GLOB {forbidden} AND instr({column.sql}, char(0)) = 0"  # GLOB stops at NUL

    def number(self, column: Column) -> str:
        return f"+{column.sql}"  # without the column's affinity, text is greater than every number

    def compare_decimal(self, column: Column, sign: str, bound: str) -> str:
        float_sign, nearest = for_floats(sign, bound)
        int_sign, whole = for_places(sign, bound, 0)
        int_bound = int(whole) if -(2**63) <= int(whole) < 2**63 else 2 * nearest  # beyond all integers
        c, compared = column.sql, f"{float_sign} {self.bind(nearest)}"
        floats = f"{c} {compared}"
        if (places := column.storage.places) is not None:
            # The ORM rounds when it reads. If its rule for ties decides, an invalid JSON path fails the query.
            low, high = (f"(round({c} {way} 1e-{places + 4}, {places}) {compared})" for way in "-+")
            error = f"json_extract('0', 'remit: the ORM rounds to {places} places, so store no more, unlike ' || {c})"
            floats = f"CASE WHEN {low} <> {high} THEN {error} ELSE {low} END"
        return f"CASE typeof({c}) WHEN 'integer' THEN {c} {int_sign} {self.bind(int_bound)} ELSE {floats} END"

    def starts_with(self, path: Column, prefix: str, *, is_broad: bool) -> str:
        # LIKE ignores case, and uses no index for an argument. The character after '/' is '0'.
        ends = f"{path.sql} >= {self.bind(prefix)}", f"{path.sql} < {self.bind(prefix[:-1] + '0')}"
        # Without likely, SQLite would read and sort the whole range for the first page.
        if is_broad:
            return all_of(*(f"likely({end})" for end in ends))
        return all_of(f"likelihood({ends[0]}, 0.001)", ends[1])  # or it would scan the table for ten ranges

    def segment(self, path: Column, position: int) -> str:
        return f"coalesce({_extract(path, position)}, '')"

    def segments_in(self, path: Column, positions: Sequence[int], keys: Sequence[str]) -> str:
        extracted = _extract(path, *positions)
        if len(positions) == 1:
            return f"{self.text_in(extracted, keys)} AND {self.segment(path, positions[0])} <> ''"  # not NULL
        escaped = (key.replace("\\", "\\\\").replace('"', '\\"').replace("/", '","') for key in keys)
        return self.text_in(extracted, [f'["{key}"]' for key in escaped])
