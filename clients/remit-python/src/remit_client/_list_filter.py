"""The request and the result of `list_filter`."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, TypeAlias, cast, get_args

from ._answers import field, texts, unexpected
from ._errors import UnimplementedError
from ._links import Parents, as_parents, is_missing, parents_field
from ._questions import Json

ColumnType: TypeAlias = Literal["TEXT", "INT", "UUID", "BOOL", "DECIMAL"]

ORDERINGS = {"LESS": "<", "AT_MOST": "<=", "GREATER": ">", "AT_LEAST": ">="}

_VALUE_FORMS = {
    "INT": "-?[0-9]{1,19}",
    "UUID": "[-0-9a-f]{36}",
    "BOOL": "(?:true|false)",
    "DECIMAL": r"-?[0-9]+(?:\.[0-9]+)?",
}


class TableDescription:
    """Says how a row of your table becomes a check. With an ORM, use its `ModelTable`, which infers the types.

    In a template, `{column}` or `{column:type}` stands for a column's value. Never build one from user input.

    Args:
        resource: The row's resource, such as `/ws/{workspace_id:int}/doc/{id:uuid}`, or `{path:path}`.
        parents: The row's parents, and a `Link` for each further hop. A NULL column means no parent.
        values: The condition values that come from the row, such as `{"author": "user:{author_id:int}"}`.
    """

    def __init__(self, resource: str, *, parents: Parents = (), values: Mapping[str, str] | None = None) -> None:
        self.resource = resource
        self.parents = as_parents(parents)
        self.values = dict(values or {})
        parents_field(self.parents)
        for template in (resource, *self.values.values(), *filter(is_missing, self.parents)):
            if not isinstance(template, str):
                raise TypeError(f"invalid template {template!r}: expected a str with a {{column}}")

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.resource!r}, parents={self.parents!r}, values={self.values!r})"


@dataclass(frozen=True)
class FilterColumn:
    """A column in a `FilterNode`, under the name that the templates give it."""

    name: str
    type: ColumnType


@dataclass(frozen=True)
class FilterNode:
    """A node of a list filter's expression tree. The list filter reference describes the operators."""

    operator: str
    operands: tuple["FilterNode", ...] = ()
    columns: tuple[FilterColumn, ...] = ()
    values: tuple[str, ...] = ()


@dataclass(frozen=True)
class ListFilter:
    """Selects the rows of a table that checks would allow. Pass it to `ModelTable.where`, or render `tree` yourself."""

    table: TableDescription
    tree: FilterNode
    token: str = ""
    """The revision token of the data that was read."""


def table_fields(table: TableDescription) -> Json:
    if not isinstance(table, TableDescription):
        raise TypeError(f"invalid table {table!r}: expected a ModelTable or a TableDescription")
    parents = parents_field(table.parents).get("parents", [])
    return {"resource_template": table.resource, "parent_templates": parents, "value_templates": table.values}


def unknown(kind: str, name: str) -> UnimplementedError:
    message = f"the list filter has the unknown {kind} {name[:64]!r}: upgrade remit-client"
    return UnimplementedError("UNSUPPORTED_FILTER", message)


def node_in(message: Json) -> FilterNode:
    """Read a tree. Skipping or guessing any part of it could select too many rows."""
    operator = field(message, "operator", str)
    message = {"operands": [], "columns": [], "values": [], **message}
    operands = tuple(map(node_in, field(message, "operands", list)))
    columns = tuple(map(_column_in, field(message, "columns", list)))
    values = tuple(texts(message, "values"))
    if not _has_arity(operator, len(columns), len(values)) or bool(operands) != (operator in ("AND", "OR")):
        raise unexpected(f"the filter has a malformed {operator}")
    for place, column in enumerate(columns):
        form = _VALUE_FORMS.get(column.type)
        if form and not all(map(re.compile(form).fullmatch, values[place :: len(columns)])):
            raise unexpected(f"the filter has a value that is not of type {column.type}")
    return FilterNode(operator, operands, columns, values)


def _column_in(message: Json) -> FilterColumn:
    kind = field(message, "type", str)
    if kind not in get_args(ColumnType):
        raise unknown("column type", kind)
    return FilterColumn(field(message, "name", str), cast(ColumnType, kind))


def _has_arity(operator: str, columns: int, values: int) -> bool:
    match operator:
        case "ALWAYS" | "NEVER" | "AND" | "OR":
            return columns == values == 0
        case "IN" | "NOT_IN":
            return 0 < columns <= values and values % columns == 0
        case "NOT_NULL" | "SEGMENT":
            return (columns, values) == (1, 0)
        case "EQUAL" | "NOT_EQUAL":
            return (columns, values) == (2, 0)
        case "UNDER" | "NOT_UNDER":
            return columns == 1 and values > 0
        case _ if operator in ORDERINGS:
            return (columns, values) in ((1, 1), (2, 0))
    raise unknown("operator", operator)
