"""Renders list filters and path lists as SQL, for any ORM. It follows the Go package index/sqlfilter."""

import re
from collections.abc import Callable
from typing import Protocol

from .._list_filter import FilterColumn, FilterNode
from .._where import Where
from .dialect import Column, Dialect, Storage, all_of
from .mysql import MySQL
from .paths import covered
from .postgresql import PostgreSQL
from .sqlite import SQLite
from .tree import expression

__all__ = ["PATH", "Storage", "render", "walk"]

PATH = "path"
"""The name of the column for a `Where`."""

_MARK = re.compile(r"\{(c?)(\d+)\}")
_DIALECTS: dict[str, Callable[[int], Dialect]] = {
    "postgresql": PostgreSQL,
    "mysql": MySQL,
    "mariadb": MySQL,
    "sqlite": SQLite,
}


class Query(Protocol):
    """The ORM's side. `column` and `bind` are called in the order of the text."""

    def storage(self, column: FilterColumn) -> Storage: ...

    def column(self, name: str) -> str:
        """Return the SQL of a column."""

    def bind(self, argument: object) -> str:
        """Return a placeholder. For a tuple, return one for each item, separated by commas."""


def walk(tree: FilterNode) -> list[FilterNode]:
    nodes = [tree]
    for node in nodes:
        nodes += node.operands
    return nodes


def render(source: FilterNode | Where, database: str, query: Query) -> str:
    """Return a condition in parentheses. No text of the source becomes SQL."""
    if database not in _DIALECTS:
        raise NotImplementedError(
            f"remit_client generates SQL filters for PostgreSQL, MySQL, MariaDB and SQLite, but not for {database}: "
            "fetch the rows, and pass them to filter() or Where.covers()"
        )
    if isinstance(source, Where):
        used, size = [FilterColumn(PATH, "TEXT")], len(source.resources) + len(source.closed)
    else:
        nodes = walk(source)
        used = list({column for node in nodes for column in node.columns})
        size = sum(len(node.values) for node in nodes)
    dialect = _DIALECTS[database](size)
    columns = {column: Column(f"{{c{i}}}", column.type, query.storage(column)) for i, column in enumerate(used)}
    if isinstance(source, Where):
        text = covered(dialect, columns[used[0]], source)
    else:
        text = expression(dialect, columns, source)
    parts = _MARK.split(f"({all_of(text, dialect.hint)})")
    for i in range(1, len(parts), 3):
        is_column, place = parts[i], int(parts[i + 1])
        parts[i] = f"({query.column(used[place].name)})" if is_column else query.bind(dialect.arguments[place])
        parts[i + 1] = ""
    return "".join(parts)
