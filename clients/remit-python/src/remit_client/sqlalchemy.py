"""SQLAlchemy 2 integration: query filters."""

import math
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

import sqlalchemy as sa
from sqlalchemy import ColumnElement
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.types import NullType, TypeEngine

from ._links import Parents
from ._list_filter import ListFilter
from ._model_table import TEXT_TYPES, ModelType, TypedTable
from ._sql import PATH
from ._sqlalchemy_condition import Condition
from ._where import Where

if TYPE_CHECKING or hasattr(sa, "ColumnExpressionArgument"):
    from sqlalchemy import ColumnExpressionArgument
else:  # SQLAlchemy 2.0.0
    ColumnExpressionArgument = ColumnElement

__all__ = ["ModelTable", "covered"]

_Columns = Mapping[str, ColumnExpressionArgument[Any]]
_CONVERSIONS = (
    *("process_bind_param", "bind_processor", "bind_expression"),
    *("process_result_value", "result_processor", "column_expression"),
)


class ModelTable(TypedTable):
    """Describes a model for `list_filter`, and turns the result into a condition.

        documents = ModelTable(Document, "/doc/{id}", parents=["/folder/{folder_id}"])
        readable = remit.list_filter("anna", "document.read", documents)
        select(Document).where(documents.where(readable))

    Args:
        model: A mapped class, a table, an alias or a subquery. Templates name its attributes, and get their types.
        resource, parents, values: The templates, as for `TableDescription`.
        columns: Expressions for other names, such as `{"owner": Folder.owner_id}`. Your query must join their tables.
    """

    def __init__(
        self,
        model: Any,
        resource: str,
        *,
        parents: Parents = (),
        values: Mapping[str, str] | None = None,
        columns: _Columns | None = None,
    ) -> None:
        self._model, self._columns = model, dict(columns or {})
        super().__init__(resource, parents, values, lambda name: _model_type(_column(model, self._columns, name).type))
        self._require_mentioned(self._columns)

    def where(self, allowed: ListFilter, alias: Any = None, *, columns: _Columns | None = None) -> ColumnElement[bool]:
        """Return a filter as a condition for PostgreSQL, MySQL, MariaDB or SQLite. Do not negate it.

        For a query with aliases, `alias` replaces the model, and `columns` replaces single columns.
        """
        found = self._find_columns(alias, columns)  # each time, because a hybrid property can read the clock
        return Condition(self._tree_of(allowed), found)

    def _find_columns(self, alias: Any, columns: _Columns | None) -> dict[str, ColumnElement[Any]]:
        model, given = self._model if alias is None else alias, {**self._columns, **(columns or {})}
        self._require_mentioned(given)
        found = {name: _column(model, given, name) for name in self._types}
        for name, column in found.items():
            _model_type(column.type).choose(name, self._types[name])
        return found


def covered(column: ColumnExpressionArgument[Any], where: Where) -> ColumnElement[bool]:
    """Return a filter that selects the rows covered by the result of `where`.

    The column must hold each row's resource path, such as `/documents/7`:

        select(Document).where(covered(Document.path, remit.where("anna", "document.read")))
    """
    return Condition(where, {PATH: column})


def _column(model: Any, columns: _Columns, name: str) -> ColumnElement[Any]:
    found: Any = model.c.get(name) if isinstance(model, sa.FromClause) else getattr(model, name, None)
    found = columns.get(name, found)
    is_relationship = hasattr(getattr(found, "property", None), "direction")  # its expression is the join condition
    while not isinstance(found, ColumnElement) and hasattr(found, "__clause_element__"):
        found = found.__clause_element__()
    if is_relationship or not isinstance(found, ColumnElement):
        owner = getattr(model, "__name__", None) or getattr(model, "name", model)
        raise ValueError(f"{owner} has no column {name!r}: fix the template, or pass columns={{{name!r}: ...}}")
    return found


def _model_type(kind: TypeEngine[Any]) -> ModelType:
    name = type(kind).__name__
    match kind:
        case sa.TypeDecorator():
            inner = _model_type(kind.impl_instance)
            if all(getattr(type(kind), method) is getattr(sa.TypeDecorator, method) for method in _CONVERSIONS):
                return inner
            uuid = ("uuid",) if inner.fitting == TEXT_TYPES else ()  # as in SQLAlchemy's GUID recipe
            return ModelType(name, inner.fitting + uuid, "which converts its values", partial(_read, kind))
        case NullType():
            return ModelType("untyped", (*TEXT_TYPES, "int", "uuid", "bool", "decimal"), "so it needs a type")
        case sa.Enum() if kind.enum_class and kind.enums != [member.value for member in kind.enum_class]:
            return ModelType(name, TEXT_TYPES, "which stores the names of its members instead of their values")
        case sa.String():
            return ModelType(name, TEXT_TYPES)
        case sa.Integer():
            return ModelType(name, ("int",))
        case sa.Uuid():
            return ModelType(name, ("uuid",))
        case sa.Boolean():
            return ModelType(name, ("bool",))
        case sa.Numeric() | sa.Float():
            return ModelType(name, ("decimal",))
    return ModelType(name)


def _read(kind: sa.TypeDecorator[Any], stored: object) -> object:
    if type(kind).column_expression is not sa.TypeDecorator.column_expression:
        return math.nan  # only the database could say
    convert = kind.result_processor(DefaultDialect(), None)
    return convert(stored) if convert else stored
