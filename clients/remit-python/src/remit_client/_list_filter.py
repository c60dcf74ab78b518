"""The request and the result of `list_filter`."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from typing import Literal, TypeAlias, cast, get_args
from uuid import UUID

from ._answers import field, texts, unexpected
from ._errors import InvalidArgumentError, UnimplementedError
from ._links import Parents, as_parents, is_missing, parents_field
from ._questions import Json, Values, Who, subject_fields, value_text
from ._resources import parse

ColumnType: TypeAlias = Literal["TEXT", "INT", "UUID", "BOOL", "DECIMAL"]
Fixed: TypeAlias = Mapping[str, str | int | Decimal | UUID | Enum]

NO_CAP = 2**31 - 1

ORDERINGS = {"LESS": "<", "AT_MOST": "<=", "GREATER": ">", "AT_LEAST": ">="}

_COLUMN_TYPES = get_args(ColumnType)
_VALUE_FORMS = {"BOOL": "(?:true|false)", "DECIMAL": r"-?[0-9]+(?:\.[0-9]+)?"}
_AS_ZEROS = bytes.maketrans(b"123456789", b"0" * 9)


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

    def _derived_columns(self) -> list[str]:
        """Return the columns for which a filter may compare something other than the row's attribute."""
        return []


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


@dataclass(frozen=True)
class FilterRequest:
    """The arguments of `list_filter`."""

    subject: Who
    permission: str
    table: TableDescription
    below: str = "/"
    values: Values | None = None
    fixed: Fixed | None = None
    max_values: int | None = None
    token: str | None = None
    consistent: bool = False
    timeout: float | None = None
    fresh_mapping: str | None = None

    def __post_init__(self) -> None:
        table_fields(self.table)
        if not isinstance(self.fixed, Mapping | None):
            raise TypeError(f"fixed is {self.fixed!r}: expected a dict from columns to values")
        if self.max_values is not None and (not isinstance(self.max_values, int) or self.max_values < 1):
            raise ValueError(f"invalid max_values {self.max_values!r}: expected an int of at least 1, or None")

    def fields(self) -> Json:
        # To a node, an empty `below` would mean all tenants.
        fields: Json = {"permission": self.permission, "below": parse(self.below or "")}
        if self.fixed:
            fields["fixed_columns"] = self.fixed_texts()
        if self.max_values:
            fields["max_values"] = min(self.max_values, NO_CAP)
        return fields | subject_fields(self.subject, self.values) | table_fields(self.table)

    def fixed_texts(self) -> dict[str, str]:
        return {name: _fixed_text(name, value) for name, value in (self.fixed or {}).items()}


def _fixed_text(column: str, value: object) -> str:
    if value is None:
        advice = f"leave out the templates that use it, and add {column} IS NULL to your query"
        message = f"the column {column} cannot be fixed to NULL: {advice}"
        raise InvalidArgumentError("INVALID_VALUE", message, {"name": column})
    value = value.value if isinstance(value, Enum) else value
    if isinstance(value, str) and any("\ud800" <= c <= "\udfff" for c in value):
        message = f"the column {column} cannot be fixed to {value!r}, which is not valid Unicode"
        raise InvalidArgumentError("INVALID_VALUE", message, {"name": column})
    return str(value) if isinstance(value, UUID) else value_text(column, value)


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
        if values and column.type != "TEXT" and not _are_of_type(column.type, values[place :: len(columns)]):
            raise unexpected(f"the filter has a value that is not of type {column.type}")
    return FilterNode(operator, operands, columns, values)


def _are_of_type(kind: ColumnType, values: tuple[str, ...]) -> bool:
    """Test IDs as one text, since a filter can have 250,000 of them."""
    if kind in _VALUE_FORMS:
        return all(map(re.compile(_VALUE_FORMS[kind]).fullmatch, values))
    text, commas = ",".join(("", *values, "")).encode(errors="replace"), b"," * (len(values) + 1)
    if kind == "UUID":
        return text[::37] == commas == text.translate(None, b"-0123456789abcdef")
    digits = text.replace(b",-", b",").translate(_AS_ZEROS)
    return digits.translate(None, b"0") == commas and b",," not in digits and b"0" * 20 not in digits


def _column_in(message: Json) -> FilterColumn:
    kind = field(message, "type", str)
    if kind not in _COLUMN_TYPES:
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
