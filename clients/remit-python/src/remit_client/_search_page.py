"""Fills one page with the hits of a search index. The index may be stale, so the current rows decide."""

import reprlib
from collections.abc import Hashable, Mapping
from itertools import compress
from typing import Any, TypeVar

from ._batches import MAX_PART_QUESTIONS
from ._core import Core
from ._errors import InvalidArgumentError, RemitError, ResourceExhaustedError
from ._list_filter import FilterRequest
from ._list_page import MAX_HIDDEN_ROWS, ColumnsOf, Pager, QueryPager
from ._questions import Question
from ._resources import covers, parse
from ._search import Search, SearchFilter, SearchResult
from ._steps import Fetch, Steps

H = TypeVar("H")
R = TypeVar("R")

MAX_HITS = 10_000  # OpenSearch returns no more by default


class SearchPager(Pager[SearchFilter, R, SearchResult[H, R]]):
    """A search has no cursor, and an approximate one can reorder its hits when the limit grows.

    So each list of hits replaces the previous one, and only the verdicts of the rows are kept.
    """

    def __init__(
        self,
        core: Core,
        request: FilterRequest,
        search: Search[H, R],
        size: int,
        offset: int,
        columns_of: ColumnsOf[R] | None,
    ) -> None:
        super().__init__(core, request, size, columns_of)
        if not isinstance(offset, int) or offset < 0:
            raise _invalid(f"invalid offset {offset!r}: expected an int of at least 0")
        if offset + size > MAX_HITS:
            raise _invalid(f"invalid offset {offset} and size {size}: their sum must be at most {MAX_HITS}")
        self._search = search
        self._offset = offset
        self._wanted = offset + size
        self._below = parse(request.below or "")
        self._fixed = request.fixed_texts()
        self._verified: set[Hashable] = {None}  # a hit without a key has no row
        self._allowed: dict[Hashable, R] = {}

    def _filter(self, request: FilterRequest) -> Steps[tuple[SearchFilter, bool]]:
        return self._core.search_filter_or_candidates(request, self._search.index)

    def _scan(self, where: SearchFilter, is_candidates: bool, max_hidden: int) -> Steps[bool]:
        limit = min(MAX_HITS, 2 * self._wanted if is_candidates else self._wanted)
        previous_hits = 0
        while True:
            hits = yield from self._find(where, limit)
            results = yield from self._results(hits, where.token)
            self._page = results[self._offset : self._wanted]
            if len(results) >= self._wanted:
                return True
            # Otherwise, a short list does not prove the end: an approximate search can find more with a larger limit.
            is_conclusive = limit == MAX_HITS or (not is_candidates and len(results) == len(hits))
            if len(hits) <= previous_hits or (len(hits) < limit and is_conclusive):
                # find may have a limit of its own, as a hybrid query does. An exact filter then finds more.
                may_find_more = is_candidates and len(hits) >= self._wanted and max_hidden < MAX_HIDDEN_ROWS
                return not may_find_more
            if limit == MAX_HITS:
                if is_candidates:
                    return False
                raise _too_many_hidden("the search index is stale, or find ignores its filter", "reindex, or fix find")
            previous_hits = len(hits)
            estimate = 2 * self._wanted * len(hits) // (len(results) + 1)
            limit = min(MAX_HITS, max(2 * limit, estimate))
            if is_candidates and limit > self._wanted + max_hidden:
                return False

    def _incomplete(self) -> RemitError:
        return _too_many_hidden("the list filter is too large", "fix a column, or narrow the search or its subtree")

    def _find(self, where: SearchFilter, limit: int) -> Steps[list[H]]:
        step = Fetch(lambda: self._search.find(where, limit))
        yield step
        return list(step.rows)[:limit]

    def _results(self, hits: list[H], token: str) -> Steps[list[SearchResult[H, R]]]:
        """Verify the rows that are new, and return the hits that are allowed."""
        keys = list(map(self._search.key, hits))
        new = [key for key in dict.fromkeys(keys) if key not in self._verified]
        for start in range(0, len(new), MAX_PART_QUESTIONS):
            rows = yield from self._load(new[start : start + MAX_PART_QUESTIONS])
            verdicts = yield from self._check(list(rows.values()), token)
            self._allowed.update(compress(rows.items(), verdicts))
        self._verified.update(new)
        allowed = self._allowed
        return [SearchResult(hit, allowed[key]) for hit, key in zip(hits, keys, strict=True) if key in allowed]

    def _load(self, keys: list[Hashable]) -> Steps[dict[Hashable, R]]:
        step = Fetch(lambda: self._search.load(list(keys)))
        yield step
        rows: object = step.rows
        if not isinstance(rows, Mapping):
            message = f"load returned a {type(rows).__name__}: expected a dict, as in {{row.id: row for row in rows}}"
            raise InvalidArgumentError("INVALID_ROW", message)
        if unrequested := rows.keys() - keys:
            returned, requested = reprlib.repr(unrequested.pop()), reprlib.repr(keys)
            message = f"load returned the key {returned}, which is not in {requested}"
            advice = "key and load must use the same type of key, and load must return no other rows"
            raise InvalidArgumentError("INVALID_ROW", f"{message}: {advice}")
        return {key: row for key, row in rows.items() if row is not None}

    def _question(self, columns: object) -> Question | None:
        """A check alone would allow a row that has moved to another tenant or folder that the subject can read."""
        question = super()._question(columns)
        if question and covers(self._below, question.resource) and self._binder.has_values(columns, self._fixed):
            return question
        return None


def fill_page(
    core: Core, request: FilterRequest, source: Any, size: int, after: Any, offset: int, columns_of: Any
) -> Steps[list[Any]]:
    """Fill a page from a query or a search."""
    if isinstance(source, Search):
        if after is not None:
            raise _invalid("a search has no cursor: pass offset instead of after")
        return SearchPager(core, request, source, size, offset, columns_of).fill()
    if offset != 0:
        raise _invalid("offset needs a Search: with a query, pass the last row of the previous page as after")
    return QueryPager(core, request, source, size, after, columns_of).fill()


def _invalid(message: str) -> InvalidArgumentError:
    return InvalidArgumentError("INCOMPLETE_REQUEST", message)


def _too_many_hidden(cause: str, advice: str) -> ResourceExhaustedError:
    message = f"{cause}, and too few of the best {MAX_HITS} hits are allowed to fill the page: {advice}"
    return ResourceExhaustedError("PAGE_INCOMPLETE", message)
