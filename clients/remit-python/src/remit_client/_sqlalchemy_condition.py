"""A filter as an element of SQLAlchemy.

SQLAlchemy's loaders and lambdas reuse parts of a cached statement with their first values. So a condition has a cache
key in one place only: directly in the WHERE clause of a SELECT without options, while that is being executed. There,
its values are ordinary parameters. Anywhere else, the statement is compiled each time, or else the condition fails.
"""

import re
import sys
from collections.abc import Mapping
from functools import lru_cache
from types import FrameType
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import CompileError
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.cache_key import NO_CACHE
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement
from sqlalchemy.types import NULLTYPE, TypeEngine

from ._list_filter import FilterColumn, FilterNode
from ._sql import Storage, render
from ._sqlalchemy_lambdas import is_being_kept, is_kept_by_baked_query, is_kept_by_lambda, kept_condition
from ._where import Where

_MARK = re.compile(r"\{(c?)(\d+)\}")
_KEY_MODULES = ("sqlalchemy.sql.cache_key", "sqlalchemy.util.langhelpers")


class Condition(FunctionElement[bool]):
    name = "covered"
    type = sa.Boolean()
    inherit_cache = False

    def __init__(self, source: FilterNode | Where, columns: Mapping[str, Any]) -> None:
        if is_being_kept():
            raise kept_condition()
        super().__init__(*columns.values())  # as arguments, the ORM adapts them to its aliases
        self.source = source
        self.names = tuple(columns)
        self.remit_identity = object()  # which its copies share

    def self_group(self, against: Any = None) -> "Condition":
        return self  # otherwise SQLite and MySQL get "(…) = 1", for which they use no index

    def _clone(self, **options: Any) -> "Condition":
        if is_being_kept():  # a relationship copies its join
            raise kept_condition()
        return super()._clone(**options)

    def _gen_cache_key(self, anon_map: Any, bindparams: list[Any]) -> Any:
        place, is_repeated = anon_map.get_anon(self)
        statement, dialect = _execution_of(sys._getframe(1))
        if is_repeated or not _is_plain_criterion(self, statement):
            anon_map[NO_CACHE] = True
            return None
        if is_kept_by_lambda(self.remit_identity):
            raise kept_condition()
        rendering = _Rendering(self, dialect)
        # The compiler finds the rendering among the key's parameters. This one never becomes SQL.
        bindparams.append(sa.BindParameter(None, rendering, NULLTYPE, unique=True))
        parts = [*rendering.columns, *rendering.parameters]
        return (place, Condition, rendering, *[part._gen_cache_key(anon_map, bindparams) for part in parts])


def _execution_of(frame: FrameType | None) -> tuple[Any, Any]:
    """Return the statement and the dialect for which a connection is computing a cache key, or None twice.

    SQLAlchemy passes neither to an element. If a release computes keys elsewhere, nothing is cached.
    """
    while frame and frame.f_globals.get("__name__") in _KEY_MODULES:
        frame = frame.f_back
    if frame is None or frame.f_code.co_name != "_compile_w_cache":
        return None, None
    variables = frame.f_locals
    return variables.get("self"), variables.get("dialect")


def _is_plain_criterion(condition: Condition, statement: Any) -> bool:
    if not isinstance(statement, sa.Select) or statement._with_options:
        return False
    return any(criterion is condition for criterion in statement._where_criteria)


class _Rendering:
    """A condition's SQL for one database. It equals those that differ only in the values of their parameters."""

    def __init__(self, condition: Condition, dialect: sa.Dialect) -> None:
        self.identity = condition.remit_identity
        self.columns = list(condition.clauses)
        self.parameters: list[sa.BindParameter[Any]] = []
        self.is_shared = True
        self._names = condition.names
        self._dialect = dialect
        self._storages: dict[FilterColumn, Storage] = {}
        # str() of a statement has a dialect of its own, which never reaches a database.
        database = "postgresql" if dialect.name == "default" else dialect.name
        self.text = render(condition.source, database, self)
        self.shape = (database, self.text, self._storages)

    def __hash__(self) -> int:
        return hash(self.text)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, _Rendering):
            return False
        return self is other or (self.is_shared and other.is_shared and self.shape == other.shape)

    def storage(self, column: FilterColumn) -> Storage:
        kind = self.columns[self._names.index(column.name)].type
        self._storages[column] = _storage(column, kind, self._dialect)
        return self._storages[column]

    def column(self, name: str) -> str:
        return f"{{c{self._names.index(name)}}}"

    def bind(self, argument: object) -> str:
        if isinstance(argument, tuple):  # one expanding parameter compiles much faster than thousands
            parameter = sa.bindparam(None, argument, sa.literal(argument[0]).type, expanding=True)
        else:
            parameter = sa.BindParameter(None, argument, unique=True)
        self.parameters.append(parameter)
        return f"{{{len(self.parameters) - 1}}}"


@lru_cache(maxsize=256)
def _storage(column: FilterColumn, kind: TypeEngine[Any], dialect: sa.Dialect) -> Storage:
    try:
        sql_type = kind.compile(dialect).lower()
    except CompileError:  # it is untyped, or lacks a length that only CREATE TABLE needs
        sql_type = ""
    if column.type != "UUID":
        return Storage(sql_type, places=_places(kind))
    sample = Storage.SAMPLE if getattr(kind, "as_uuid", True) else str(Storage.SAMPLE)
    convert = kind.dialect_impl(dialect).bind_processor(dialect)
    return Storage.of_uuid(column.name, sql_type, convert(sample) if convert else sample)


def _places(kind: TypeEngine[Any]) -> int | None:
    """Return the places of the `Decimal` that SQLAlchemy makes of a float."""
    if not getattr(kind, "asdecimal", False):
        return None
    given = (getattr(kind, name, None) for name in ("decimal_return_scale", "scale"))
    return next((places for places in given if places is not None), 10)


@compiles(Condition)
def _compile(element: Condition, compiler: SQLCompiler, **options: Any) -> str:
    if is_kept_by_lambda(element.remit_identity) or is_kept_by_baked_query(element.remit_identity):
        raise kept_condition()
    rendering = _Rendering(element, compiler.dialect)
    parameters = rendering.parameters
    if compiler.cache_key is not None:
        keyed = _keyed_rendering(element, compiler.cache_key.bindparams)
        if keyed.shape == rendering.shape:
            parameters = keyed.parameters  # which SQLAlchemy replaces with those of later statements
        else:  # a statement keeps its key when it runs again, even in another kind of database
            keyed.is_shared = False

    def fill(mark: re.Match[str]) -> str:
        if mark[1]:
            return compiler.process(rendering.columns[int(mark[2])], **options)
        parameter = parameters[int(mark[2])]
        sql = compiler.process(parameter, **options)
        return sql.removeprefix("(").removesuffix(")") if parameter.expanding else sql

    return _MARK.sub(fill, rendering.text)


def _keyed_rendering(condition: Condition, parameters: Any) -> _Rendering:
    """Fail if a statement will be cached under a key that does not have the condition."""
    for parameter in parameters:
        if isinstance(parameter.value, _Rendering) and parameter.value.identity is condition.remit_identity:
            return parameter.value
    raise kept_condition()
