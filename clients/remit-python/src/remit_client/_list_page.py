"""Fills one page of a list, with a filter or with checks. clients/DESIGN.md explains the strategy."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import compress
from typing import Any, Generic, TypeAlias, TypeVar

from ._batches import MAX_PART_QUESTIONS
from ._core import Core
from ._errors import InvalidArgumentError, ResourceExhaustedError
from ._list_filter import NO_CAP, FilterRequest, ListFilter
from ._page_rows import RowBinder
from ._questions import Question
from ._steps import Fetch, Steps

R = TypeVar("R")

PageQuery: TypeAlias = Callable[[ListFilter, R | None, int], Iterable[R]]
AsyncPageQuery: TypeAlias = Callable[[ListFilter, R | None, int], Awaitable[Iterable[R]]]
ColumnsOf: TypeAlias = Callable[[R], Mapping[str, object]]

TOP_CAP = 256_000  # the caps before the last are fractions of it
VALUES_PER_CHECK = 8  # reading and checking a row costs about as much as so many values of a filter
MAX_HIDDEN_ROWS = 100_000


class Pager(Generic[R]):
    def __init__(
        self,
        core: Core,
        request: FilterRequest,
        query: Callable[[ListFilter, R | None, int], Any],
        size: int,
        after: R | None,
        columns_of: ColumnsOf[R] | None,
    ) -> None:
        if not isinstance(size, int) or size < 1:
            raise InvalidArgumentError("INCOMPLETE_REQUEST", f"invalid size {size!r}: expected an int of at least 1")
        if not columns_of and (names := request.table._derived_columns()):
            problem = "the filter compares something other than the row's attribute"
            raise ValueError(f"for the column {names[0]!r}, {problem}: pass columns_of, which returns what it compares")
        self._core, self._request, self._query, self._size, self._columns_of = core, request, query, size, columns_of
        self._after = after  # the last row that has been read
        self._first: list[R] = []  # and the first
        self._rows: list[R] = []
        self._hidden = 0
        self._has_no_cursor = False  # as with an offset, for which only an exact filter gives the right rows

    def fill(self) -> Steps[list[R]]:
        last = self._request.max_values or NO_CAP
        for share in (64, 16, 4, 1):
            cap = max(1, min(last, TOP_CAP) // share) if share > 1 else last
            found, is_candidates = yield from self._core.filter_or_candidates(replace(self._request, max_values=cap))
            self._request = replace(self._request, token=found.token, consistent=False)
            if is_candidates and self._has_no_cursor:
                continue
            max_hidden = max(1, cap // VALUES_PER_CHECK) if share > 1 else MAX_HIDDEN_ROWS
            if (yield from self._scan(found, is_candidates, max_hidden)):
                return self._rows
        if self._has_no_cursor:
            raise _cursor_ignored()
        message = f"the list filter is too large, and the page is not full after {self._hidden} rows that are not"
        raise ResourceExhaustedError("PAGE_INCOMPLETE", message + " allowed: fix a column, or narrow the query")

    def _scan(self, where: ListFilter, is_candidates: bool, max_hidden: int) -> Steps[bool]:
        """Check rows until so many are hidden. Return whether the page is complete.

        The rows of an exact filter are checked too, in case the query misapplies it.
        """
        while self._hidden < max_hidden:
            missing = self._size - len(self._rows)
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
            questions = list(map(self._question, rows))
            asked = filter(None, questions)
            request = self._request
            results = yield from self._core.check_many(
                asked, where.token, False, request.timeout, request.fresh_mapping
            )
            allowed = list(compress(compress(rows, questions), results))
            self._rows += allowed[:missing]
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
        seen = [_content(row) for row in (*self._first, *self._rows[:1], self._after) if row is not None]
        if _content(rows[0]) in seen or _content(rows[-1]) in seen:
            raise _cursor_ignored()
        self._first, self._after = self._first or rows[:1], rows[-1]

    @cached_property
    def _binder(self) -> RowBinder:
        return RowBinder(self._request.table)

    def _question(self, row: R) -> Question | None:
        request = self._request
        resource, parents, values = self._binder.bind(self._columns_of(row) if self._columns_of else row)
        if resource is None:
            return None
        shared = request.values or {}
        return Question(request.subject, request.permission, resource, values={**shared, **values}, parents=parents)


def _cursor_ignored() -> InvalidArgumentError:
    advice = "return only the rows that follow after, in an order without ties"
    return InvalidArgumentError("CURSOR_IGNORED", f"the query returned a row again: {advice}")


def _content(row: object) -> object:
    """Return what tells rows apart. A model's own equality may be its identity, or ignore that the row has moved."""
    if isinstance(row, Mapping | tuple):
        return row
    return {name: value for name, value in getattr(row, "__dict__", {}).items() if not name.startswith("_")} or row
