"""A request's authorizer for Django's async views."""

from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar, overload

from asgiref.sync import sync_to_async

from ._authorizer import Authorizer
from ._list_filter import Fixed, TableDescription
from ._list_page import PageQuery
from ._search import Search, SearchResult
from .typed import ResourceType

H = TypeVar("H")
P = ParamSpec("P")
Permission = TypeVar("Permission", bound=str)
T = TypeVar("T")


def _in_thread(
    method: Callable[Concatenate[Authorizer, P], T],
) -> "Callable[Concatenate[AsyncViewAuthorizer, P], Coroutine[Any, Any, T]]":
    @wraps(method)
    async def run(self: "AsyncViewAuthorizer", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await sync_to_async(lambda: method(self._authorizer, *args, **kwargs))()

    return run


class AsyncViewAuthorizer:
    """The methods of `Authorizer` as coroutines. Like Django's async queries, they run in the request's thread.

    The query of `list_page`, and the functions of a `Search`, run there too, so they are synchronous.
    """

    def __init__(self, authorizer: Authorizer) -> None:
        self._authorizer = authorizer

    @property
    def staleness(self) -> float:
        return self._authorizer.staleness

    check = _in_thread(Authorizer.check)
    require = _in_thread(Authorizer.require)
    prefetch = _in_thread(Authorizer.prefetch)
    permissions_many = _in_thread(Authorizer.permissions_many)
    check_path = _in_thread(Authorizer.check_path)
    require_path = _in_thread(Authorizer.require_path)
    prefetch_paths = _in_thread(Authorizer.prefetch_paths)
    where = _in_thread(Authorizer.where)
    list_filter = _in_thread(Authorizer.list_filter)
    search_filter = _in_thread(Authorizer.search_filter)
    token = _in_thread(Authorizer.token)
    fresh_mapping = _in_thread(Authorizer.fresh_mapping)
    refresh = _in_thread(Authorizer.refresh)

    # _in_thread would keep only the first overload.
    @overload
    async def list_page(
        self,
        kind: ResourceType[Any, Permission, Any] | TableDescription,
        permission: Permission,
        query: PageQuery[T],
        *,
        size: int,
        after: T | None = None,
        fixed: Fixed | None = None,
    ) -> list[T]: ...

    @overload
    async def list_page(
        self,
        kind: ResourceType[Any, Permission, Any] | TableDescription,
        permission: Permission,
        query: Search[H, T],
        *,
        size: int,
        offset: int = 0,
        fixed: Fixed | None = None,
    ) -> list[SearchResult[H, T]]: ...

    async def list_page(self, *args: Any, **kwargs: Any) -> Any:
        return await sync_to_async(self._authorizer.list_page)(*args, **kwargs)
