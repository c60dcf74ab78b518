"""The operators of a list filter."""

from collections.abc import Mapping, Sequence

from .._list_filter import ORDERINGS, FilterColumn, FilterNode, unknown
from .dialect import Column, Dialect, all_of, any_of
from .paths import not_under, under

# Tuples come from paths, which have no control characters. So a row that contains this one matches no tuple.
_SEPARATOR = "\x1f"


def expression(dialect: Dialect, table: Mapping[FilterColumn, Column], node: FilterNode) -> str:
    columns = [table[column] for column in node.columns]
    lists = [node.values[i :: len(columns)] for i in range(len(columns))]
    match node.operator, columns:
        case "ALWAYS", []:
            return "1 = 1"
        case "NEVER", []:
            return "1 = 0"
        case "AND", []:
            return all_of(*(expression(dialect, table, operand) for operand in node.operands))
        case "OR", []:
            return any_of(*(expression(dialect, table, operand) for operand in node.operands))
        case "IN", [column] if column.type != "TEXT":
            return dialect.is_in(column, node.values)
        case "IN", _:
            return all_of(dialect.candidates(columns, lists), dialect.recheck(_exactly_in(dialect, columns, lists)))
        # Unlike NOT IN, IS FALSE lets PostgreSQL 14 hash the list.
        case "NOT_IN", [column] if column.type == "INT":
            return f"({dialect.is_in(column, node.values)}) IS FALSE"
        case "NOT_IN", _:
            return f"({_exactly_in(dialect, columns, lists)}) IS FALSE"
        case "NOT_NULL", [column]:
            return f"{column.sql} IS NOT NULL"
        case "SEGMENT", [column]:
            return dialect.is_segment(column)
        case "EQUAL", [left, right]:
            return f"{dialect.text(left)} = {dialect.text(right)}"
        case "NOT_EQUAL", [left, right]:
            return f"{dialect.text(left)} <> {dialect.text(right)}"
        case "UNDER", [column]:
            return under(dialect, column, node.values)
        case "NOT_UNDER", [column]:
            return not_under(dialect, column, node.values)
        case operator, _ if operator in ORDERINGS:
            return _compare(dialect, columns, ORDERINGS[operator], node.values)
    raise unknown("operator", node.operator)


def _exactly_in(dialect: Dialect, columns: Sequence[Column], lists: Sequence[Sequence[str]]) -> str:
    """Compare columns as one text, which is NULL if any of them is. SQL's (1, NULL) NOT IN ((2, 3)) would be true."""
    texts = [column.as_texts(values) for column, values in zip(columns, lists, strict=True)]
    if len(columns) == 1:
        return dialect.text_in(dialect.text(columns[0]), texts[0])
    keys = list(map(_SEPARATOR.join, zip(*texts, strict=True)))
    return dialect.text_in(dialect.joined([dialect.text(column) for column in columns]), keys)


def _compare(dialect: Dialect, columns: Sequence[Column], sign: str, values: Sequence[str]) -> str:
    left = columns[0]
    if len(columns) == 2:
        condition = f"{dialect.number(left)} {sign} {dialect.number(columns[1])}"
    elif left.type == "INT":
        condition = f"{left.sql} {sign} {dialect.integer(values[0])}"
    else:
        condition = dialect.compare_decimal(left, sign, values[0])
    # For a check, NaN, the infinities and values of more than 60 digits are not numbers.
    doubtful = [dialect.number(column) for column in columns if column.type == "DECIMAL" or dialect.is_untyped]
    return all_of(condition, *(f"{number} > -1e60 AND {number} < 1e60" for number in doubtful))
