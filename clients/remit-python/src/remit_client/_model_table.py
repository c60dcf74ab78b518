"""What the ORM integrations share: templates whose column types come from a model."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from typing import TYPE_CHECKING, Any

from ._links import Link, Parents
from ._list_filter import FilterNode, ListFilter, TableDescription, table_fields

if TYPE_CHECKING:
    from typing_extensions import Self

    from .typed import ResourceType

TEXT_TYPES = ("text", "escaped", "path")
_SAMPLES = {"int": (1, 100), "bool": (False, True), "decimal": (Decimal(1), Decimal(100))}

# The node reports malformed templates.
_PLACEHOLDER = re.compile(r"\{\{|\}\}|\{([^{}:]*)(?::([^{}]*))?\}")


@dataclass(frozen=True)
class ModelType:
    """What a model says about a column."""

    name: str
    fitting: tuple[str, ...] = ()
    """The types that a template can declare. The first is inferred."""
    doubt: str = ""
    """Why none is inferred."""
    read: Callable[[object], object] = lambda stored: stored
    """How the model converts a stored value."""

    def differs(self, kind: str) -> bool:
        """Return whether the attribute may differ from what is stored. A number may only be wrapped, as in an enum."""
        if kind in TEXT_TYPES:
            return bool(self.doubt)
        for stored in _SAMPLES.get(kind, ()):
            with suppress(Exception):  # the application's converter may reject a sample
                value = self.read(stored)
                if not isinstance(value, Enum) and isinstance(value, int | float | Decimal) and value != stored:
                    return True
        return False

    def choose(self, column: str, declared: str | None) -> str:
        about = f"the column {column!r} is {self.name} in the model"
        if not self.fitting:
            raise ValueError(f"{about}, which cannot be compared exactly: pass a cast to another type in columns")
        choices = " or ".join(f"{{{column}:{kind}}}" for kind in self.fitting)
        if declared is None and self.doubt:
            raise ValueError(f"{about}, {self.doubt}: if your checks use the stored value, write {choices}")
        if declared is not None and declared not in self.fitting:
            raise ValueError(f"{about}, but a template declares it as {declared!r}: write {choices}")
        return declared or self.fitting[0]


class TypedTable(TableDescription):
    _columns: Mapping[str, Any]

    def __init__(
        self, resource: str, parents: Parents, values: Mapping[str, str] | None, type_of: Callable[[str], ModelType]
    ) -> None:
        given = TableDescription(resource, parents=parents, values=values)
        declared: dict[str, str | None] = {}
        for name, kind in _mentions(given):
            if declared.get(name) is None:
                declared[name] = kind
            elif kind not in (None, declared[name]):
                raise ValueError(f"the column {name!r} is declared as {declared[name]!r} and {kind!r}: choose one")
        self._model_types = {name: type_of(name) for name in declared}
        self._types = {name: self._model_types[name].choose(name, kind) for name, kind in declared.items()}

        def typed(template: str) -> str:
            return _PLACEHOLDER.sub(lambda m: f"{{{m[1]}:{self._types[m[1]]}}}" if m[1] else m[0], template)

        super().__init__(
            typed(resource),
            parents=[Link(*map(typed, ends)) if len(ends) == 2 else typed(ends[0]) for ends in _ends_of(given)],
            values={name: typed(template) for name, template in given.values.items()},
        )

    @classmethod
    def of(cls, resource_type: "ResourceType[Any, Any, Any]", model: Any, *, columns: Any = None) -> "Self":
        """Describe a model with the templates of a generated type. The arguments are those of the constructor."""
        given = resource_type.table
        create: Callable[..., Self] = cls
        table = create(model, given.resource, parents=given.parents, values=given.values, columns=columns)
        # A check sends the attribute, and a filter compares what is stored. With !=, that would select too many rows.
        for name, found in table._model_types.items():
            if found.differs(table._types[name]) and name not in (columns or {}):
                raise ValueError(
                    f"the column {name!r} is {found.name} in the model, {found.doubt}: store the value that the "
                    "attribute has, or pass an expression for it in columns"
                )
        return table

    def _derived_columns(self) -> list[str]:
        converted = [name for name, found in self._model_types.items() if found.differs(self._types[name])]
        return [*self._columns, *converted]

    def _require_mentioned(self, names: Iterable[str]) -> None:
        # After a typo, the filter would silently use the model's own column.
        if unused := set(names) - self._types.keys():
            raise ValueError(f"columns has {min(unused)!r}, which no template uses: use one of {list(self._types)}")

    def _tree_of(self, allowed: ListFilter) -> FilterNode:
        if not isinstance(allowed, ListFilter):
            kind = type(allowed).__name__
            raise TypeError(f"invalid filter of type {kind}: expected the result of list_filter, awaited if async")
        # Most tables have an id, so the filter of another table would run, and select the wrong rows.
        if _templates_of(allowed.table) != _templates_of(self) and table_fields(allowed.table) != table_fields(self):
            raise ValueError(f"the filter is for {allowed.table!r}, not {self!r}: pass this table to list_filter")
        return allowed.tree


def _templates_of(table: TableDescription) -> tuple[object, ...]:
    """Return what is quicker to compare than the request's fields, but can differ although those are equal."""
    return table.resource, table.parents, table.values


def _ends_of(table: TableDescription) -> Iterator[list[str]]:
    """Yield the template of each parent, or both of a link."""
    for parent in table.parents:
        ends = [parent.resource, parent.parent] if isinstance(parent, Link) else [parent]
        yield [end for end in ends if end is not None]  # TableDescription has rejected None


def _mentions(table: TableDescription) -> Iterator[tuple[str, str | None]]:
    """Yield the column of each placeholder, and the type that it declares."""
    paths = [table.resource, *(end for ends in _ends_of(table) for end in ends)]
    for template in (*paths, *table.values.values()):
        for found in _PLACEHOLDER.finditer(template):
            if found[1]:
                yield found[1], "path" if found[2] is None and found[0] in paths else found[2]
