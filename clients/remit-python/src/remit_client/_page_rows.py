"""Turns the rows of any table into checks, for `list_page`.

Unlike the methods of a resource type, it does not fail for data that a list filter passes over, because one such row
would break the list for everyone.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import partial
from uuid import UUID

from ._errors import InvalidArgumentError
from ._links import Link
from ._list_filter import TableDescription
from ._questions import MAX_VALUE_BYTES
from ._resources import ESCAPES, id_text, parse
from ._rows import Part, decimal_text, literal, text_of

_PART = re.compile(r"((?:[^{}]|\{\{|\}\})*)(?:\{([\w.]+)(?::(\w+))?\}((?:[^{}]|\{\{|\}\})*))?")
_NUMBER = re.compile(r"-?[0-9]+(?:\.[0-9]+)?")


class RowBinder:
    """The parsed templates of a table, which a node has accepted."""

    def __init__(self, table: TableDescription) -> None:
        self._kinds: dict[str, str] = {}
        self._resource = self._path(table.resource)
        ends = [(p.resource, p.parent) if isinstance(p, Link) else (table.resource, p) for p in table.parents]
        self._links = [(self._path(child or ""), self._path(parent or "")) for child, parent in ends]
        self._values = {name: self._part(template) for name, template in table.values.items()}

    def bind(self, row: object) -> tuple[str | None, list[Link], dict[str, str]]:
        """Return the resource, which is None if the row has none, the parents and the values."""
        texts = {name: _text(row, name, kind or "text") for name, kind in self._kinds.items()}
        resource = self._fill(self._resource, texts)
        parents = [
            Link(resource if child == self._resource else self._fill(child, texts), self._fill(parent, texts))
            for child, parent in self._links
        ]
        parents = [link for link in parents if "/" not in (link.resource, link.parent)]  # the root has none
        values = {
            name: part.prefix + text + part.suffix
            for name, part in self._values.items()
            if (text := texts[part.column]) is not None
        }
        return resource, parents, {name: v for name, v in values.items() if len(v.encode()) <= MAX_VALUE_BYTES}

    def has_values(self, row: object, texts: Mapping[str, str]) -> bool:
        """Return whether columns of the templates have these values, which are written as in a filter."""
        return all(_text(row, name, self._kinds.get(name) or "text") == text for name, text in texts.items())

    def _part(self, text: str) -> Part:
        if not (found := _PART.fullmatch(text)):
            raise InvalidArgumentError("INVALID_TEMPLATE", f"invalid template {text!r}: upgrade remit-client")
        prefix, column, kind, suffix = found.groups("")
        if column:
            self._kinds[column] = self._kinds.get(column) or kind
        return Part(literal(prefix), column, kind, literal(suffix))

    def _path(self, template: str) -> list[Part]:
        if template.startswith("/"):
            return list(map(self._part, template[1:].removesuffix("/").split("/")))
        whole = self._part(template)
        self._kinds[whole.column] = "path"
        return [whole]

    def _fill(self, parts: Sequence[Part], texts: Mapping[str, str | None]) -> str | None:
        """Return None if a column is NULL, or does not form a valid resource."""
        uri = ""
        for part in parts:
            kind, text = self._kinds.get(part.column), texts.get(part.column, "")
            if text is None:
                return None
            text = part.prefix + (text.translate(ESCAPES) if kind == "escaped" else text) + part.suffix
            if kind != "path" and (not text or "/" in text):
                return None
            uri += text if kind == "path" else "/" + text
        try:
            return uri if parse(uri) == uri else None
        except InvalidArgumentError:
            return None


def _text(row: object, column: str, kind: str) -> str | None:
    try:
        value = row[column] if isinstance(row, Mapping) else getattr(row, column)
    except (KeyError, AttributeError) as error:
        advice = "select it under that name, or pass columns_of to the client's list_page"
        raise _wrong(column, f"is missing: {advice}") from error
    if isinstance(value, bytes):  # as mysqlclient returns text with a binary collation
        with suppress(UnicodeDecodeError):
            value = value.decode()
    if kind == "decimal" and isinstance(value, str):
        value = Decimal(value) if _NUMBER.fullmatch(value) else None
    if value is None:
        return None
    if kind == "decimal" and isinstance(value, int | float | Decimal):
        return decimal_text(value)  # NaN meets no condition, like NULL
    if kind in ("text", "escaped") and isinstance(value, int | UUID) and not isinstance(value, bool):
        return id_text(value, column)  # templates need not declare these types
    return text_of("text" if kind == "path" else kind, value, partial(_wrong, column))


def _wrong(column: str, problem: str) -> InvalidArgumentError:
    return InvalidArgumentError("INVALID_ROW", f"the column {column} of the row {problem}", {"column": column})
