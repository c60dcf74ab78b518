"""Django integration: view decorators and ORM filters."""

import inspect
from collections.abc import Awaitable, Callable
from functools import partial, wraps
from http import HTTPStatus
from typing import Any, TypeVar

from asgiref.sync import async_to_sync, iscoroutinefunction, sync_to_async
from django.core.exceptions import BadRequest, PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse
from django.views import View

from ._async_client import AsyncRemit
from ._client import Remit
from ._django_orm import ModelTable, covered
from ._guard import Template, is_nobody, own_status, status_of
from ._links import Parents
from ._questions import Values, Who

__all__ = ["Guard", "ModelTable", "covered"]

_View = TypeVar("_View", bound=Callable[..., Any])


class Guard:
    """Creates decorators that allow a request only if its subject has a permission.

        requires = Guard(remit, subject=lambda request: request.user.get_username())

        @requires("document.read", "/documents/{id}")
        def document(request, id): ...

    `subject` returns the caller, or None. A request is rejected with 401 if there is no subject, 403 if the check is
    denied, 400 if the resource is invalid, and 503 on any other error, which is logged.
    """

    def __init__(
        self, client: Remit | AsyncRemit, *, subject: Callable[[Any], Who | Awaitable[Who | None] | None]
    ) -> None:
        self._client = client
        self._subject = subject

    def __call__(
        self,
        permission: str,
        resource: str | Callable[..., str | Awaitable[str]],
        *,
        values: Callable[..., Values | Awaitable[Values]] | None = None,
        parents: Callable[..., Parents | Awaitable[Parents]] | None = None,
        consistent: bool = False,
    ) -> Callable[[_View], _View]:
        """Return a decorator for a view function, a class-based view or one of its methods, sync or async.

        `resource` is a template, such as `/documents/{id}` or `/files/{path...}`, or a function. Functions receive the
        view's arguments.

        `parents` looks up the resource's parents in your database. Never take them from the request.
        """
        source = Template(resource) if isinstance(resource, str) else resource

        def refusal(request: HttpRequest, /, *args: object, **kwargs: object) -> HttpResponse | None:
            try:
                who = _call(self._subject, request)
                if is_nobody(who):
                    return _response(HTTPStatus.UNAUTHORIZED)
                uri = source.fill(kwargs) if isinstance(source, Template) else _call(source, request, *args, **kwargs)
                known = _call(values, request, *args, **kwargs) if values else None
                # Omitted if unused, because a subclass may override check without it.
                links = {"parents": _call(parents, request, *args, **kwargs)} if parents else {}
                allowed = _call(self._client.check, who, permission, uri, values=known, consistent=consistent, **links)
            except (Http404, PermissionDenied, BadRequest):
                raise
            except Exception as error:
                # Django REST framework renders its errors only inside its views, whose requests have this attribute.
                if (status := own_status(error)) and hasattr(request, "accepted_renderer"):
                    raise
                return _response(status or status_of(error, permission))
            if not allowed:
                raise PermissionDenied  # for the site's own page
            return None

        return partial(_protect, refusal=refusal)


def _protect(view: Callable[..., Any], refusal: Callable[..., HttpResponse | None]) -> Any:
    if isinstance(view, type):
        # Only as_view knows whether the class is async. Subclasses inherit the protection.
        as_view = inspect.getattr_static(view, "as_view").__func__
        protected = classmethod(lambda cls, *args, **kwargs: _protect(as_view(cls, *args, **kwargs), refusal))
        view.as_view = protected  # type: ignore[attr-defined]
        return view

    def refuse(*args: object, **kwargs: object) -> HttpResponse | None:
        is_method = isinstance(args[0], View)
        return refusal(*(args[1:] if is_method else args), **kwargs)

    def sync_view(*args: object, **kwargs: object) -> Any:
        response = refuse(*args, **kwargs)
        return view(*args, **kwargs) if response is None else response

    async def async_view(*args: object, **kwargs: object) -> Any:
        # In the request's thread, where request.user and the ORM work. An AsyncRemit still runs in the event loop.
        response = await sync_to_async(refuse)(*args, **kwargs)
        return await view(*args, **kwargs) if response is None else response

    return wraps(view)(async_view if iscoroutinefunction(view) else sync_view)


def _call(function: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
    result = function(*args, **kwargs)
    return async_to_sync(_awaited)(result) if inspect.isawaitable(result) else result


async def _awaited(result: Awaitable[object]) -> object:
    return await result


def _response(status: HTTPStatus) -> HttpResponse:
    return HttpResponse(status.phrase, status=status.value, content_type="text/plain")
