"""Django integration: the authorization, view decorators and ORM filters."""

from collections.abc import Awaitable, Callable
from functools import partial
from http import HTTPStatus
from typing import Any, TypeVar

from django.core.exceptions import BadRequest, PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse

from ._async_client import AsyncRemit
from ._client import Remit
from ._django_async import AsyncViewAuthorizer
from ._django_authorization import Authorization
from ._django_middleware import AuthorizationMiddleware
from ._django_orm import ModelTable, covered
from ._django_views import call, plain_response, protect
from ._guard import Template, is_nobody, own_status, status_of
from ._guard_fixture import follow_rows, follower_for
from ._links import Parents
from ._questions import Values, Who

__all__ = ["AsyncViewAuthorizer", "Authorization", "AuthorizationMiddleware", "Guard", "ModelTable", "covered"]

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
            if follower := follower_for(self._client):
                follow_rows(follower)
            try:
                who = call(self._subject, request)
                if is_nobody(who):
                    return plain_response(HTTPStatus.UNAUTHORIZED)
                uri = source.fill(kwargs) if isinstance(source, Template) else call(source, request, *args, **kwargs)
                known = call(values, request, *args, **kwargs) if values else None
                # Omitted if unused, because a subclass may override check without it.
                links = {"parents": call(parents, request, *args, **kwargs)} if parents else {}
                allowed = call(self._client.check, who, permission, uri, values=known, consistent=consistent, **links)
            except (Http404, PermissionDenied, BadRequest):
                raise
            except Exception as error:
                # Django REST framework renders its errors only inside its views, whose requests have this attribute.
                if (status := own_status(error)) and hasattr(request, "accepted_renderer"):
                    raise
                return plain_response(status or status_of(error, permission))
            if not allowed:
                raise PermissionDenied  # for the site's own page
            return None

        return partial(protect, refusal=refusal)
