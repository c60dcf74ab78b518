"""A request's authorizer for Django's async views."""

from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar

from asgiref.sync import sync_to_async

from ._authorizer import Authorizer

P = ParamSpec("P")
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

    The query function of `list_page` runs there too, so it is synchronous.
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
    list_page = _in_thread(Authorizer.list_page)
    token = _in_thread(Authorizer.token)
    fresh_mapping = _in_thread(Authorizer.fresh_mapping)
    refresh = _in_thread(Authorizer.refresh)
