"""A filter as an element of SQLAlchemy, whose statement can be compiled once for all filters of the same shape.

SQLAlchemy needs a statement's cache key and parameters before it says for which database they are. So a condition is
rendered in advance for each kind of database that the process has used, and those texts are its key. In any other
database, its values become part of the compiled statement, which must then serve no other condition.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import count
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import CompileError
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement
from sqlalchemy.sql.visitors import InternalTraversal
from sqlalchemy.types import TypeEngine

from ._list_filter import FilterColumn, FilterNode
from ._sql import Storage, render
from ._where import Where

_dialects: dict[str, sa.Dialect] = {}  # the latest one of each name
_serials = count()
_SERIAL = sa.BigInteger()


@dataclass(frozen=True)
class _Rendering:
    database: str
    storages: frozenset[tuple[FilterColumn, Storage]]
    text: str
    """It has {0}, {1} and so on for the condition's clauses."""


@dataclass(eq=False)
class _Shape:
    """The part of a cache key that stands for a condition's SQL."""

    renderings: tuple[_Rendering, ...]
    is_shared: bool = field(init=False)

    def __post_init__(self) -> None:
        self.is_shared = bool(self.renderings)

    def __hash__(self) -> int:
        return hash(self.renderings)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, _Shape):
            return False
        return self is other or (self.is_shared and other.is_shared and self.renderings == other.renderings)


class Condition(FunctionElement[bool]):
    """Its clauses are the columns, the parameters of all renderings, and its serial number."""

    name = "covered"
    type = sa.Boolean()
    _traverse_internals = [*FunctionElement._traverse_internals, ("shape", InternalTraversal.dp_plain_obj)]  # noqa: RUF012

    def __init__(self, source: FilterNode | Where, columns: Mapping[str, sa.ColumnElement[Any]]) -> None:
        self.source = source
        self.names = tuple(columns)
        self.serial = next(_serials)
        clauses = list(columns.values())
        renderings = []
        for dialect in list(_dialects.values()):
            with suppress(Exception):  # it is raised again if the statement is for this database
                renderings.append(_Query(self.names, clauses, dialect).render(source))
        self.shape = _Shape(tuple(renderings))
        # As arguments, the ORM adapts the columns to its aliases.
        super().__init__(*clauses, sa.BindParameter(None, self.serial, _SERIAL, unique=True))

    def self_group(self, against: Any = None) -> "Condition":
        return self  # otherwise SQLite and MySQL get "(…) = 1", for which they use no index


class _Query:
    """Renders a condition, and appends its parameters to the clauses, which begin with the named columns."""

    def __init__(self, names: tuple[str, ...], clauses: list[Any], dialect: sa.Dialect) -> None:
        self._names = names
        self._clauses = clauses
        self._dialect = dialect
        self._storages: dict[FilterColumn, Storage] = {}
        # str() of a statement has a dialect of its own, which never reaches a database.
        self._database = "postgresql" if dialect.name == "default" else dialect.name

    def render(self, source: FilterNode | Where) -> _Rendering:
        text = render(source, self._database, self)
        return _Rendering(self._database, frozenset(self._storages.items()), text)

    def suits(self, rendering: _Rendering) -> bool:
        """Return whether rendering again would have the same result. Two drivers can store a UUID differently."""
        if rendering.database != self._database:
            return False
        return all(self.storage(column) == storage for column, storage in rendering.storages)

    def storage(self, column: FilterColumn) -> Storage:
        kind = self._clauses[self._names.index(column.name)].type
        self._storages[column] = _storage(column, kind, self._dialect)
        return self._storages[column]

    def column(self, name: str) -> str:
        return f"{{{self._names.index(name)}}}"

    def bind(self, argument: object) -> str:
        if isinstance(argument, tuple):  # one expanding parameter compiles much faster than thousands
            self._clauses.append(sa.bindparam(None, argument, sa.literal(argument[0]).type, expanding=True))
        else:
            self._clauses.append(sa.BindParameter(None, argument, unique=True))
        return f"{{{len(self._clauses) - 1}}}"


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
    clauses: list[Any] = list(element.clauses)
    serial = len(clauses) - 1
    query = _Query(element.names, clauses, compiler.dialect)
    if rendering := next(filter(query.suits, element.shape.renderings), None):
        text = rendering.text
    else:
        text = query.render(element.source).text
        element.shape.is_shared = False
        # The cache of a lambda or of a relationship can have put this element in the place of another one already.
        if element.shape.renderings and compiler.statement is not element:
            text = f"({text} AND {{{serial}}} = {element.serial})"
    if compiler.dialect.name != "default":
        _dialects[compiler.dialect.name] = compiler.dialect

    def fill(mark: re.Match[str]) -> str:
        clause = clauses[int(mark[1])]
        sql = compiler.process(clause, **options)
        return sql.removeprefix("(").removesuffix(")") if getattr(clause, "expanding", False) else sql

    return re.sub(r"\{(\d+)\}", fill, text)
