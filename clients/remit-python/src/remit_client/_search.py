"""The values with which an application searches an index, such as OpenSearch or Qdrant."""

import json
from collections.abc import Awaitable, Callable, Hashable, Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from typing import Any, Generic, TypeVar

from ._questions import Json

H = TypeVar("H")
R = TypeVar("R")


@dataclass(frozen=True)
class SearchIndex:
    """Describes an index that has a table's columns as fields of its documents.

    Args:
        store: `opensearch` or `qdrant`.
        fields: The field of each column that has another name in the index, such as `{"id": "metadata.page_id"}`.
    """

    store: str
    fields: Mapping[str, str] = field(default_factory=dict, hash=False)


@dataclass(frozen=True)
class SearchFilter:
    """Selects the documents that checks would allow if the index were current. Do not negate it."""

    json: str
    """A query for OpenSearch, or a filter for Qdrant."""
    token: str = ""
    """The revision token of the data that was read."""

    @property
    def query(self) -> dict[str, Any]:
        """A new dict with the parsed form of `json`."""
        parsed: Json = json.loads(self.json)
        return parsed


@dataclass(frozen=True)
class Search(Generic[H, R]):
    """Takes the place of the query in `list_page`. An asyncio client awaits `find` and `load`.

    Args:
        find: Takes a filter and a limit. It returns up to that many hits that match the filter, always from the best
            one. It can be called several times, and its hits may not be allowed, so it must only return them.
        key: Returns the key of a hit's row. Several hits, such as the chunks of a document, can have the same key.
        load: Takes a list of keys, and returns a dict from each key to its current row. It omits deleted rows.
    """

    index: SearchIndex
    _: KW_ONLY
    find: Callable[[SearchFilter, int], Iterable[H] | Awaitable[Iterable[H]]]
    key: Callable[[H], Hashable]
    load: Callable[[list[Any]], Mapping[Any, R] | Awaitable[Mapping[Any, R]]]


@dataclass(frozen=True)
class SearchResult(Generic[H, R]):
    """A hit, and the current row on which the check has allowed it."""

    hit: H
    row: R


def index_field(index: SearchIndex) -> Json:
    """Return the request field. The node validates the store and the fields."""
    if not isinstance(index, SearchIndex):
        raise TypeError(f"invalid index {index!r}: expected a SearchIndex, such as SearchIndex('opensearch')")
    if not isinstance(index.fields, Mapping):
        raise TypeError(f"invalid fields {index.fields!r}: expected a dict from columns to fields")
    return {"search_index": {"store": index.store, "fields": dict(index.fields)}}
