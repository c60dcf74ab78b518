"""The runtime of the code that `remit generate` writes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from copy import copy
from decimal import Decimal as _Decimal
from enum import Enum
from functools import partial
from ipaddress import IPv4Address, IPv6Address
from itertools import chain, compress
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeAlias, TypeVar, overload
from uuid import UUID

from ._async_client import AsyncRemit
from ._client import Remit
from ._encoded_questions import RowQuestion, row_questions
from ._errors import InvalidArgumentError, RemitError
from ._explained_decision import ExplainedDecision, explained_decision, shadow_decision, unexplained_decision
from ._links import Link, Parents, as_parents
from ._list_filter import Fixed, ListFilter, TableDescription
from ._list_page import AsyncPageQuery, PageQuery
from ._options import ReadOptions
from ._questions import NOT_GIVEN, Question, Who, decision_of
from ._records import Holders
from ._resources import parse
from ._rows import RowReader, UnsavedRow, column_reader, parse_part, parse_path, text_of
from ._search import Search, SearchFilter, SearchIndex, SearchResult

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = ["AccessDeniedError", "Bool", "Column", "Decimal", "Int", "Ip", "Permissions", "ResourceType", "Text", "Uuid"]

# What each type of column or request value takes. An enum stands for its value.
Text: TypeAlias = str | Enum
Int: TypeAlias = int
Uuid: TypeAlias = UUID | str
Bool: TypeAlias = bool
Decimal: TypeAlias = _Decimal | float
Ip: TypeAlias = IPv4Address | IPv6Address | str

T = TypeVar("T", covariant=True)
R = TypeVar("R", contravariant=True)
H = TypeVar("H")
S = TypeVar("S")
P = TypeVar("P", bound=str)
V = TypeVar("V", bound=Mapping[str, object])
_Client = TypeVar("_Client", Remit, AsyncRemit)


class _Descriptor(Protocol[T]):
    def __get__(self, instance: object, owner: Any, /) -> T: ...


# When they match a protocol, Pyright and older versions of mypy take an attribute for a Mapped[int] instead of an int.
Column: TypeAlias = T | _Descriptor[T]


class WhoOptions(ReadOptions, total=False):
    """What `Remit.who` takes besides values and parents."""

    expand_groups: bool
    include_conditional: bool
    accept_stops: bool
    accept_incomplete: bool
    actor: str | None
    principal_prefix: str | None


class ListOptions(ReadOptions, total=False):
    """What `Remit.list_filter` takes besides values."""

    below: str
    fixed: Fixed | None
    max_values: int | None


class AccessDeniedError(Exception):
    """A denial in `require`. It is not a `RemitError`, which means that a call failed."""

    status_code = 403

    def __init__(self, permission: str, resource: str) -> None:
        super().__init__(permission, resource)
        self.permission, self.resource = permission, resource

    def __str__(self) -> str:
        return f"access denied: {self.permission} is required"


class Permissions(frozenset[P]):
    """The permissions that a subject has on a row. Unlike with a plain set, a typo before `in` is a type error."""

    def __contains__(self, permission: P) -> bool:  # type: ignore[override]
        return super().__contains__(permission)


class ResourceType(Generic[R, P, V]):
    """A resource type of a policy file. Only generated code creates one.

    A row is any object that has the columns as attributes. If one is missing or does not fit its type, a method raises
    `INVALID_ROW`. `values` are the request values, and the other options are those of `Remit`. Each method has a twin
    for `AsyncRemit`, whose name starts with an `a`.
    """

    def __init__(
        self,
        name: str,
        *,
        path: str,
        parents: Sequence[str | tuple[str, str]] = (),
        values: Mapping[str, str] | None = None,
        permissions: Sequence[P] = (),
        request_values: Mapping[str, str] | None = None,
    ) -> None:
        self.name = name
        links = [parent if isinstance(parent, str) else Link(*parent) for parent in parents]
        self.table = TableDescription(path, parents=links, values=values)
        self._path = parse_path(path)
        ends = [(path, parent) if isinstance(parent, str) else parent for parent in parents]
        self._links = [(self._path if child == path else parse_path(child), parse_path(to)) for child, to in ends]
        self._values = {key: parse_part(template) for key, template in self.table.values.items()}
        paths = [self._path, *chain.from_iterable(self._links)]
        self._read_columns = column_reader([*chain.from_iterable(paths), *self._values.values()])
        self._permissions = tuple(permissions)
        self._request_kinds = dict(request_values or {})
        self._is_unsaved = False

    def unsaved(self) -> ResourceType[R, P, V]:
        """Return the type for checking rows that have no ID yet.

        The last column of the path gets a random value in each call, so the grants of no existing row apply.
        """
        unsaved = copy(self)
        unsaved._is_unsaved = True
        return unsaved

    def path(self, row: R) -> str:
        """Return the row's resource, for grants, links and `below`."""
        return parse(self._reader(row).path(self._path))

    def check(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> bool:
        """Return whether a subject has a permission on a row.

        `extra_parents` adds to the row's, as for a link that is not committed yet. Take them from your rows, never from
        the request. Restrictions that are not committed do not apply. `expected` is that of `Remit.check`.
        """
        if (old := decision_of(expected)) is not None:
            bind = partial(self._question, subject, permission, row, values, extra_parents, old)
            return _only(Remit, client)._compare(old, bind, **options)
        uri, parents, texts = self._bind(row, values)
        client, permission, links = _only(Remit, client), self._declared(permission), as_parents(extra_parents)
        return client.check(subject, permission, uri, parents=[*parents, *links], values=texts, **options)

    def require(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> None:
        """Like `check`, but raise `AccessDeniedError` instead of returning False."""
        if not self.check(
            client, subject, permission, row, values=values, extra_parents=extra_parents, expected=expected, **options
        ):
            raise self._denial(permission, row)

    def explain(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> ExplainedDecision:
        """Like `check`, but also return why. The API key must be allowed to read grants."""
        client, old = _only(Remit, client), decision_of(expected)
        bind = partial(self._question, subject, permission, row, values, extra_parents, old)
        if old is not None and client._shadow:
            return shadow_decision(client._compare(old, bind, **options))
        q = bind()
        allowed = client.check(subject, permission, q.resource, **q._inputs(), expected=expected, **options)
        try:
            explanation = client.explain(subject, permission, q.resource, **q._inputs(), **options)
        except RemitError as error:
            return unexplained_decision(allowed, error)
        return explained_decision(allowed, explanation)

    def check_many(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        rows: Iterable[R],
        *,
        values: V | None = None,
        **options: Unpack[ReadOptions],
    ) -> list[bool]:
        """Check a permission on any number of rows, and return the results in their order."""
        questions = self._questions(subject, [self._declared(permission)], rows, values)
        return _only(Remit, client).check_many(questions, **options)

    def permissions(
        self, client: Remit, subject: Who, row: R, *, values: V | None = None, **options: Unpack[ReadOptions]
    ) -> Permissions[P]:
        """Return those of the type's permissions that a subject has on a row, as for the buttons of a page."""
        return self.permissions_many(client, subject, [row], values=values, **options)[0]

    def permissions_many(
        self, client: Remit, subject: Who, rows: Iterable[R], *, values: V | None = None, **options: Unpack[ReadOptions]
    ) -> list[Permissions[P]]:
        """Like `permissions`, for each of the rows. It makes one call for up to 1,000 checks."""
        rows = list(rows)
        questions = self._questions(subject, self._permissions, rows, values)
        return self._by_row(len(rows), _only(Remit, client).check_many(questions, **options))

    def who(
        self, client: Remit, permission: P, row: R, *, values: V | None = None, **options: Unpack[WhoOptions]
    ) -> Holders:
        """Return who has a permission on a row. The API key must be allowed to read grants."""
        uri, parents, texts = self._bind(row, values)
        return _only(Remit, client).who(uri, self._declared(permission), parents=parents, values=texts, **options)

    def list_filter(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        *,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> ListFilter:
        """Return a filter for `ModelTable.of(...).where`. The API key must be allowed to read grants."""
        client, permission, texts = _only(Remit, client), self._declared(permission), self._request_values(values)
        return client.list_filter(subject, permission, self.table, values=texts, **options)

    def search_filter(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        index: SearchIndex,
        *,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> SearchFilter:
        """Like `list_filter`, for a search index. Only `list_page` with a `Search` hides the hits of a stale one."""
        client, permission, texts = _only(Remit, client), self._declared(permission), self._request_values(values)
        return client.search_filter(subject, permission, self.table, index, values=texts, **options)

    @overload
    def list_page(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        query: PageQuery[S],
        *,
        size: int,
        after: S | None = None,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[S]: ...

    @overload
    def list_page(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        query: Search[H, S],
        *,
        size: int,
        offset: int = 0,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[SearchResult[H, S]]: ...

    def list_page(
        self,
        client: Remit,
        subject: Who,
        permission: P,
        query: PageQuery[S] | Search[Any, S],
        *,
        size: int,
        after: S | None = None,
        offset: int = 0,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[Any]:
        """Return the next rows that checks allow, like `Remit.list_page`."""
        client, permission, texts = _only(Remit, client), self._declared(permission), self._request_values(values)
        arguments: dict[str, Any] = {"size": size, "after": after, "offset": offset, "values": texts}
        return client.list_page(subject, permission, self.table, query, **arguments, **options)

    async def acheck(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> bool:
        if (old := decision_of(expected)) is not None:
            bind = partial(self._question, subject, permission, row, values, extra_parents, old)
            return await _only(AsyncRemit, client)._compare(old, bind, **options)
        uri, parents, texts = self._bind(row, values)
        client, permission, links = _only(AsyncRemit, client), self._declared(permission), as_parents(extra_parents)
        return await client.check(subject, permission, uri, parents=[*parents, *links], values=texts, **options)

    async def arequire(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> None:
        if not await self.acheck(
            client, subject, permission, row, values=values, extra_parents=extra_parents, expected=expected, **options
        ):
            raise self._denial(permission, row)

    async def aexplain(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        row: R,
        *,
        values: V | None = None,
        extra_parents: Parents = (),
        expected: object = NOT_GIVEN,
        **options: Unpack[ReadOptions],
    ) -> ExplainedDecision:
        client, old = _only(AsyncRemit, client), decision_of(expected)
        bind = partial(self._question, subject, permission, row, values, extra_parents, old)
        if old is not None and client._shadow:
            return shadow_decision(await client._compare(old, bind, **options))
        q = bind()
        allowed = await client.check(subject, permission, q.resource, **q._inputs(), expected=expected, **options)
        try:
            explanation = await client.explain(subject, permission, q.resource, **q._inputs(), **options)
        except RemitError as error:
            return unexplained_decision(allowed, error)
        return explained_decision(allowed, explanation)

    async def acheck_many(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        rows: Iterable[R],
        *,
        values: V | None = None,
        **options: Unpack[ReadOptions],
    ) -> list[bool]:
        questions = self._questions(subject, [self._declared(permission)], rows, values)
        return await _only(AsyncRemit, client).check_many(questions, **options)

    async def apermissions(
        self, client: AsyncRemit, subject: Who, row: R, *, values: V | None = None, **options: Unpack[ReadOptions]
    ) -> Permissions[P]:
        return (await self.apermissions_many(client, subject, [row], values=values, **options))[0]

    async def apermissions_many(
        self,
        client: AsyncRemit,
        subject: Who,
        rows: Iterable[R],
        *,
        values: V | None = None,
        **options: Unpack[ReadOptions],
    ) -> list[Permissions[P]]:
        rows = list(rows)
        questions = self._questions(subject, self._permissions, rows, values)
        return self._by_row(len(rows), await _only(AsyncRemit, client).check_many(questions, **options))

    async def awho(
        self, client: AsyncRemit, permission: P, row: R, *, values: V | None = None, **options: Unpack[WhoOptions]
    ) -> Holders:
        uri, parents, texts = self._bind(row, values)
        client, permission = _only(AsyncRemit, client), self._declared(permission)
        return await client.who(uri, permission, parents=parents, values=texts, **options)

    async def alist_filter(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        *,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> ListFilter:
        client, permission, texts = _only(AsyncRemit, client), self._declared(permission), self._request_values(values)
        return await client.list_filter(subject, permission, self.table, values=texts, **options)

    async def asearch_filter(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        index: SearchIndex,
        *,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> SearchFilter:
        client, permission, texts = _only(AsyncRemit, client), self._declared(permission), self._request_values(values)
        return await client.search_filter(subject, permission, self.table, index, values=texts, **options)

    @overload
    async def alist_page(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        query: AsyncPageQuery[S],
        *,
        size: int,
        after: S | None = None,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[S]: ...

    @overload
    async def alist_page(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        query: Search[H, S],
        *,
        size: int,
        offset: int = 0,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[SearchResult[H, S]]: ...

    async def alist_page(
        self,
        client: AsyncRemit,
        subject: Who,
        permission: P,
        query: AsyncPageQuery[S] | Search[Any, S],
        *,
        size: int,
        after: S | None = None,
        offset: int = 0,
        values: V | None = None,
        **options: Unpack[ListOptions],
    ) -> list[Any]:
        client, permission, texts = _only(AsyncRemit, client), self._declared(permission), self._request_values(values)
        arguments: dict[str, Any] = {"size": size, "after": after, "offset": offset, "values": texts}
        return await client.list_page(subject, permission, self.table, query, **arguments, **options)

    def _declared(self, permission: P) -> P:
        # Callers without types could pass anything, and to `who`, no permission means any.
        if permission not in self._permissions:
            known = ", ".join(self._permissions)
            message = f"the type {self.name} has no permission {permission!r}: expected one of {known}"
            raise InvalidArgumentError("INVALID_NAME", message, {"field": "permission"})
        return permission

    def _request_values(self, values: V | None) -> dict[str, str | None]:
        texts: dict[str, str | None] = {}
        for name, value in values.items() if values else ():
            wrong = partial(_invalid_value, name)
            if name not in self._request_kinds:
                raise wrong("is not a request value: declare it in request_values, and run remit generate")
            texts[name] = None if value is None else text_of(self._request_kinds[name], value, wrong)
        return texts

    def _reader(self, row: R) -> RowReader:
        return RowReader(self.name, UnsavedRow(self.name, self._path, row) if self._is_unsaved else row)

    def _denial(self, permission: P, row: R) -> AccessDeniedError:
        try:
            return AccessDeniedError(permission, self.path(row))
        except InvalidArgumentError:  # in shadow mode, the previous system can deny an invalid row
            return AccessDeniedError(permission, "")

    def _question(
        self, subject: Who, permission: P, row: R, values: V | None, extra_parents: Parents, expected: bool | None
    ) -> Question:
        permission = self._declared(permission)
        uri, parents, texts = self._bind(row, values)
        links = (*parents, *as_parents(extra_parents))
        if expected is None:
            return row_questions(subject, [permission], uri, links, texts)[0]
        return RowQuestion(subject, permission, uri, parents=links, values=texts, expected=expected)

    def _bind(self, row: R, values: V | None) -> tuple[str, list[Link], dict[str, str | None]]:
        reader = self._reader(row)
        uri = reader.path(self._path)
        parents = [
            Link(uri if child is self._path else reader.parent(child), reader.parent(parent))
            for child, parent in self._links
        ]
        return uri, parents, self._request_values(values) | {k: reader.value(part) for k, part in self._values.items()}

    def _questions(self, subject: Who, asked: Sequence[P], rows: Iterable[R], values: V | None) -> list[Question]:
        questions: list[Question] = []
        for row in rows:
            uri, parents, texts = self._bind(row, values)
            questions += row_questions(subject, asked, uri, tuple(parents), texts)
        return questions

    def _by_row(self, count: int, allowed: list[bool]) -> list[Permissions[P]]:
        size = len(self._permissions)
        return [Permissions(compress(self._permissions, allowed[i * size : (i + 1) * size])) for i in range(count)]


def _only(kind: type[_Client], client: _Client) -> _Client:
    """Reject the other kind of client: a coroutine that nobody awaits is true, so it would allow everything."""
    if isinstance(client, AsyncRemit if kind is Remit else Remit):
        raise TypeError(f"expected a client of type {kind.__name__}: use check with Remit, and acheck with AsyncRemit")
    return client


def _invalid_value(name: str, problem: str) -> InvalidArgumentError:
    return InvalidArgumentError("INVALID_VALUE", f"value {name!r} {problem}", {"name": name})
