"""SQLAlchemy 2 integration: query filters."""

import math
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

import sqlalchemy as sa
from sqlalchemy import ColumnElement
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.exc import CompileError
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement
from sqlalchemy.types import NullType, TypeEngine

from ._links import Parents
from ._list_filter import FilterColumn, FilterNode, ListFilter
from ._model_table import TEXT_TYPES, ModelType, TypedTable
from ._sql import PATH, Storage, render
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
        model, given = self._model if alias is None else alias, {**self._columns, **(columns or {})}
        self._require_mentioned(given)
        found = {name: _column(model, given, name) for name in self._types}
        for name, column in found.items():
            _model_type(column.type).choose(name, self._types[name])
        return _Condition(self._tree_of(allowed), found)


def covered(column: ColumnExpressionArgument[Any], where: Where) -> ColumnElement[bool]:
    """Return a filter that selects the rows covered by the result of `where`.

    The column must hold each row's resource path, such as `/documents/7`:

        select(Document).where(covered(Document.path, remit.where("anna", "document.read")))
    """
    return _Condition(where, {PATH: column})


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


def _places(kind: TypeEngine[Any]) -> int | None:
    """Return the places of the `Decimal` that SQLAlchemy makes of a float."""
    if not getattr(kind, "asdecimal", False):
        return None
    given = (getattr(kind, name, None) for name in ("decimal_return_scale", "scale"))
    return next((places for places in given if places is not None), 10)


def _read(kind: sa.TypeDecorator[Any], stored: object) -> object:
    if type(kind).column_expression is not sa.TypeDecorator.column_expression:
        return math.nan  # only the database could say
    convert = kind.result_processor(DefaultDialect(), None)
    return convert(stored) if convert else stored


class _Condition(FunctionElement[bool]):
    name = "covered"
    type = sa.Boolean()
    inherit_cache = False  # the SQL depends on the filter, so no other filter may use it again

    def __init__(self, source: FilterNode | Where, columns: _Columns) -> None:
        super().__init__(*columns.values())  # as arguments, the ORM adapts them to its aliases
        self.source = source
        self.names = tuple(columns)

    def self_group(self, against: Any = None) -> "_Condition":
        return self  # otherwise SQLite and MySQL get "(…) = 1", for which they use no index


class _Query:
    def __init__(self, element: _Condition, compiler: SQLCompiler, options: dict[str, Any]) -> None:
        self._columns = dict(zip(element.names, element.clauses, strict=True))
        self._compiler = compiler
        self._options = options

    def storage(self, column: FilterColumn) -> Storage:
        kind, dialect = self._columns[column.name].type, self._compiler.dialect
        try:
            sql_type = kind.compile(dialect).lower()
        except CompileError:  # it is untyped, or lacks a length that only CREATE TABLE needs
            sql_type = ""
        if column.type != "UUID":
            return Storage(sql_type, places=_places(kind))
        sample = Storage.SAMPLE if getattr(kind, "as_uuid", True) else str(Storage.SAMPLE)
        convert = kind.dialect_impl(dialect).bind_processor(dialect)
        return Storage.of_uuid(column.name, sql_type, convert(sample) if convert else sample)

    def column(self, name: str) -> str:
        return self._compiler.process(self._columns[name], **self._options)

    def bind(self, argument: object) -> str:
        if isinstance(argument, tuple):  # one expanding parameter compiles much faster than thousands
            items = sa.bindparam(None, argument, sa.literal(argument[0]).type, expanding=True)
            return self._compiler.process(items, **self._options).removeprefix("(").removesuffix(")")
        return self._compiler.process(sa.literal(argument), **self._options)


@compiles(_Condition)
def _compile(element: _Condition, compiler: SQLCompiler, **options: Any) -> str:
    # str() of a statement has a dialect of its own, which never reaches a database.
    database = "postgresql" if compiler.dialect.name == "default" else compiler.dialect.name
    return render(element.source, database, _Query(element, compiler, options))
