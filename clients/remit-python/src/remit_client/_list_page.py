"""Fills one page of a list, with a filter or with checks. clients/DESIGN.md explains the strategy."""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import compress
from typing import Any, Generic, TypeAlias, TypeVar

from ._batches import MAX_PART_QUESTIONS
from ._core import Core
from ._errors import InvalidArgumentError, RemitError, ResourceExhaustedError
from ._list_filter import NO_CAP, FilterRequest, ListFilter
from ._page_rows import RowBinder
from ._questions import Question
from ._search import SearchFilter
from ._steps import Fetch, Steps

R = TypeVar("R")  # a row
T = TypeVar("T")  # an item of a page
W = TypeVar("W", ListFilter, SearchFilter)

PageQuery: TypeAlias = Callable[[ListFilter, R | None, int], Iterable[R]]
AsyncPageQuery: TypeAlias = Callable[[ListFilter, R | None, int], Awaitable[Iterable[R]]]
ColumnsOf: TypeAlias = Callable[[R], Mapping[str, object]]

TOP_CAP = 256_000  # the caps before the last are fractions of it
VALUES_PER_CHECK = 8  # reading and checking a row costs about as much as so many values of a filter
MAX_HIDDEN_ROWS = 100_000


class Pager(ABC, Generic[W, R, T]):
    """Tries filters of growing sizes, and checks rows. A subclass reads the rows that a filter selects."""

    def __init__(self, core: Core, request: FilterRequest, size: int, columns_of: ColumnsOf[R] | None) -> None:
        if not isinstance(size, int) or size < 1:
            raise InvalidArgumentError("INCOMPLETE_REQUEST", f"invalid size {size!r}: expected an int of at least 1")
        if not columns_of and (names := request.table._derived_columns()):
            problem = "the filter compares something other than the row's attribute"
            raise ValueError(f"for the column {names[0]!r}, {problem}: pass columns_of, which returns what it compares")
        self._core, self._request, self._size, self._columns_of = core, request, size, columns_of
        self._page: list[T] = []

    def fill(self) -> Steps[list[T]]:
        last = self._request.max_values or NO_CAP
        for share in (64, 16, 4, 1):
            cap = max(1, min(last, TOP_CAP) // share) if share > 1 else last
            found, is_candidates = yield from self._filter(replace(self._request, max_values=cap))
            self._request = replace(self._request, token=found.token, consistent=False)
            max_hidden = max(1, cap // VALUES_PER_CHECK) if share > 1 else MAX_HIDDEN_ROWS
            if (yield from self._scan(found, is_candidates, max_hidden)):
                return self._page
        raise self._incomplete()

    @abstractmethod
    def _filter(self, request: FilterRequest) -> Steps[tuple[W, bool]]:
        """Return the filter, or the candidates and True if it is too large."""

    @abstractmethod
    def _scan(self, where: W, is_candidates: bool, max_hidden: int) -> Steps[bool]:
        """Check rows until so many are hidden. Return whether the page is complete.

        The rows of an exact filter are checked too, in case the application misapplies it.
        """

    @abstractmethod
    def _incomplete(self) -> RemitError:
        """Return the error for a page that the largest filter has not completed."""

    def _check(self, rows: list[R], token: str) -> Steps[list[bool]]:
        """Return whether each row is allowed."""
        questions = [self._question(self._columns_of(row) if self._columns_of else row) for row in rows]
        asked = filter(None, questions)
        request = self._request
        results = iter((yield from self._core.check_many(asked, token, False, request.timeout, request.fresh_mapping)))
        return [question is not None and next(results) for question in questions]

    @cached_property
    def _binder(self) -> RowBinder:
        return RowBinder(self._request.table)

    def _question(self, columns: object) -> Question | None:
        """Return None for a row that is hidden without a check."""
        request = self._request
        resource, parents, values = self._binder.bind(columns)
        if resource is None:
            return None
        shared = request.values or {}
        return Question(request.subject, request.permission, resource, values={**shared, **values}, parents=parents)


class QueryPager(Pager[ListFilter, R, R]):
    def __init__(
        self,
        core: Core,
        request: FilterRequest,
        query: Callable[[ListFilter, R | None, int], Any],
        size: int,
        after: R | None,
        columns_of: ColumnsOf[R] | None,
    ) -> None:
        super().__init__(core, request, size, columns_of)
        self._query = query
        self._after = after  # the last row that has been read
        self._first: list[R] = []  # and the first
        self._hidden = 0
        self._has_no_cursor = False  # as with an offset, for which only an exact filter gives the right rows

    def _filter(self, request: FilterRequest) -> Steps[tuple[ListFilter, bool]]:
        return self._core.filter_or_candidates(request)

    def _incomplete(self) -> RemitError:
        if self._has_no_cursor:
            return _cursor_ignored()
        message = f"the list filter is too large, and the page is not full after {self._hidden} rows that are not"
        return ResourceExhaustedError("PAGE_INCOMPLETE", message + " allowed: fix a column, or narrow the query")

    def _scan(self, where: ListFilter, is_candidates: bool, max_hidden: int) -> Steps[bool]:
        if is_candidates and self._has_no_cursor:
            return False
        while self._hidden < max_hidden:
            missing = self._size - len(self._page)
            limit = min(MAX_PART_QUESTIONS, 2 * missing + self._hidden if is_candidates else missing)
            rows = yield from self._read(where, self._after, limit)
            if not rows:
                return True
            if is_sample := is_candidates and not self._first:
                following = yield from self._read(where, rows[0], limit)
                self._has_no_cursor = _content(rows[0]) in map(_content, following)
                if self._has_no_cursor:
                    return False
            self._advance(rows)
            verdicts = yield from self._check(rows, where.token)
            allowed = list(compress(rows, verdicts))
            self._page += allowed[:missing]
            self._hidden += len(rows) - len(allowed)
            # Otherwise, a short batch does not prove the end: the query can have a limit of its own.
            if len(allowed) >= missing or (not is_candidates and len(allowed) == len(rows) < limit):
                return True
            # At the rate of the first batch, a larger filter is cheaper.
            if is_sample and (missing - len(allowed)) * self._hidden > 2 * max_hidden * (len(allowed) + 1):
                break
        return False

    def _read(self, where: ListFilter, after: R | None, limit: int) -> Steps[list[R]]:
        step = Fetch(lambda: self._query(where, after, limit))
        yield step
        return list(step.rows)[:limit]

    def _advance(self, rows: list[R]) -> None:
        """Move the cursor."""
        seen = [_content(row) for row in (*self._first, *self._page[:1], self._after) if row is not None]
        if _content(rows[0]) in seen or _content(rows[-1]) in seen:
            raise _cursor_ignored()
        self._first, self._after = self._first or rows[:1], rows[-1]


def _cursor_ignored() -> InvalidArgumentError:
    advice = "return only the rows that follow after, in an order without ties"
    return InvalidArgumentError("CURSOR_IGNORED", f"the query returned a row again: {advice}")


def _content(row: object) -> object:
    """Return what tells rows apart. A model's own equality may be its identity, or ignore that the row has moved."""
    if isinstance(row, Mapping | tuple):
        return row
    return {name: value for name, value in getattr(row, "__dict__", {}).items() if not name.startswith("_")} or row
