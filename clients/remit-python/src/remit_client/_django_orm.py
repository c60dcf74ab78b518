"""Filters for the Django ORM."""

from collections.abc import Mapping
from typing import Any

from django.core.exceptions import FieldError
from django.db import connections, models
from django.db.models import Expression, F, Func, Lookup
from django.db.models.sql import Query

from ._links import Parents
from ._list_filter import FilterColumn, FilterNode, ListFilter
from ._model_table import TEXT_TYPES, ModelType, TypedTable
from ._sql import PATH, Storage, render, walk
from ._where import Where

_Columns = Mapping[str, str | F | Expression]


class ModelTable(TypedTable):
    """Describes a model for `list_filter`, and turns the result into a condition.

        documents = ModelTable(Document, "/doc/{id}", parents=["/folder/{folder_id}"])
        readable = remit.list_filter("anna", "document.read", documents)
        Document.objects.filter(documents.where(readable))

    Create it after Django has loaded the models, for example beside your views.

    Args:
        model: Templates name its fields, and get their types. `{folder__owner_id}` follows a foreign key.
        resource, parents, values: The templates, as for `TableDescription`.
        columns: Fields or expressions for other names, such as `{"email": Lower("author__email")}`.
    """

    def __init__(
        self,
        model: type[models.Model],
        resource: str,
        *,
        parents: Parents = (),
        values: Mapping[str, str] | None = None,
        columns: _Columns | None = None,
    ) -> None:
        self._model, self._columns = model, dict(columns or {})
        super().__init__(resource, parents, values, self._type_of)
        self._require_mentioned(self._columns)

    def where(self, allowed: ListFilter) -> Expression:
        """Return a filter as a condition for PostgreSQL, MySQL, MariaDB or SQLite. Do not negate it."""
        tree = self._tree_of(allowed)
        used = {column.name: self._column(column.name) for node in walk(tree) for column in node.columns}
        return _Bare(_Condition(tree, used, self._model), True)

    def _column(self, name: str) -> F | Expression:
        found: str | F | Expression = self._columns.get(name, name.replace(".", "__"))
        return F(found) if isinstance(found, str) else found

    def _type_of(self, name: str) -> ModelType:
        query = Query(self._model)
        try:
            resolved: Any = self._column(name).resolve_expression(query)
            field = resolved.output_field
        except FieldError as error:
            raise ValueError(f"invalid column {name!r} of {self._model.__name__}: {error}") from None
        for join in query.alias_map.values():
            if getattr(getattr(join, "join_field", None), "multiple", False):
                raise ValueError(
                    f"the column {name!r} can have several values for one {self._model.__name__}: "
                    "follow only foreign keys, and store many-to-many parents as links in remit"
                )
        return _model_type(field)


def covered(field: str | F | Expression, where: Where) -> Expression:
    """Return a filter that selects the rows covered by the result of `where`.

    The field must hold each row's resource path, such as `/documents/7`:

        Document.objects.filter(covered("path", remit.where("anna", "document.read")))
    """
    return _Bare(_Condition(where, {PATH: field}), True)


def _model_type(field: Any) -> ModelType:
    name = type(field).__name__
    if field.is_relation:
        return _model_type(field.target_field)
    if getattr(field, "generated", False):
        return _model_type(field.output_field)
    doubt = "which converts its values" if hasattr(field, "from_db_value") else ""

    def read(stored: object) -> object:
        return field.from_db_value(stored, None, connections["default"]) if doubt else stored

    match field:
        case models.CharField() | models.TextField():
            return ModelType(name, TEXT_TYPES, doubt)
        case models.IntegerField():
            return ModelType(name, ("int",), doubt, read)
        case models.UUIDField():
            return ModelType(name, ("uuid",), doubt)
        case models.BooleanField():
            return ModelType(name, ("bool",), doubt, read)
        case models.DecimalField() | models.FloatField():
            return ModelType(name, ("decimal",), doubt, read)
    return ModelType(name)


class _Bare(Lookup):
    """For any other expression, MySQL gets "(…) = true", for which it uses no index."""

    prepare_rhs = False

    def as_sql(self, compiler: Any, connection: Any) -> Any:
        return compiler.compile(self.lhs)


class _Condition(Func):
    """Writes its own SQL, since a negated Q would also select NULL, and a lookup has a parameter for each value."""

    def __init__(self, source: FilterNode | Where, columns: _Columns, model: type[models.Model] | None = None) -> None:
        super().__init__(*columns.values(), output_field=models.BooleanField())
        self.source = source
        self.names = tuple(columns)
        self.described = model

    def resolve_expression(self, query: Any = None, *args: Any, **kwargs: Any) -> Any:
        # Field names would also resolve on another model, and select the wrong rows.
        model = self.described
        if model and not issubclass(query.model, model._meta.concrete_model or model):
            raise ValueError(
                f"the filter is for {model.__name__}, but the query is for {query.model.__name__}: "
                f"use a subquery, as in field__in={model.__name__}.objects.filter(...)"
            )
        resolved = super().resolve_expression(query, *args, **kwargs)
        resolved.described = None  # an outer query resolves it again
        return resolved

    def as_sql(self, compiler: Any, connection: Any, *args: Any, **kwargs: Any) -> tuple[str, Any]:
        query = _Query(dict(zip(self.names, self.get_source_expressions(), strict=True)), compiler)
        return render(self.source, connection.vendor, query), tuple(query.params)


class _Query:
    def __init__(self, columns: Mapping[str, Any], compiler: Any) -> None:
        self._columns = columns
        self._compiler = compiler
        self._compiled: dict[str, Any] = {}
        self.params: list[object] = []

    def storage(self, column: FilterColumn) -> Storage:
        try:
            field = self._columns[column.name].output_field
        except FieldError:  # covered accepts expressions without a type
            return Storage("")
        field = field.output_field if getattr(field, "generated", False) else field
        connection = self._compiler.connection
        sql_type = (field.db_type(connection) or "").lower()
        if column.type != "UUID":
            return Storage(sql_type, places=getattr(field, "decimal_places", None))
        return Storage.of_uuid(column.name, sql_type, field.get_db_prep_value(Storage.SAMPLE, connection))

    def column(self, name: str) -> str:
        if name not in self._compiled:
            self._compiled[name] = self._compiler.compile(self._columns[name])
        sql, params = self._compiled[name]
        self.params += params
        return str(sql)

    def bind(self, argument: object) -> str:
        items = argument if isinstance(argument, tuple) else (argument,)
        self.params += items
        return ", ".join(["%s"] * len(items))
