"""Turns the errors of an authorization's authorizers into Django's responses."""

import warnings
from collections.abc import Callable
from contextvars import ContextVar
from http import HTTPStatus
from typing import Any

from asgiref.sync import iscoroutinefunction, markcoroutinefunction
from django.conf import settings
from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse
from django.utils.module_loading import import_string

from ._caller import is_translated, response_status
from ._django_views import plain_response

SIGN_IN = "_remit_sign_in"
"""An attribute of the request, which is true if anonymous users are redirected."""

current_request: ContextVar[HttpRequest | None] = ContextVar("remit_request", default=None)
"""For `user.has_perm`, which gets no request."""


class AuthorizationMiddleware:
    """Responds with 400, 401, 403, 404 or 503 if a view raises an error of an `Authorization`'s authorizer."""

    sync_capable = True
    async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self._get_response = get_response
        self._is_async = iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)

    def __call__(self, request: HttpRequest) -> Any:
        if self._is_async:
            return self._respond_async(request)
        previous = current_request.set(request)
        try:
            return self._get_response(request)
        finally:
            current_request.reset(previous)

    async def _respond_async(self, request: HttpRequest) -> Any:
        previous = current_request.set(request)
        try:
            return await self._get_response(request)
        finally:
            current_request.reset(previous)

    def process_exception(self, request: HttpRequest, error: Exception) -> HttpResponse | None:
        if not is_translated(error):
            return None
        return respond(request, response_status(error))


def warn_if_missing() -> None:
    """Only a denial would reveal the mistake otherwise, and tests often have none."""
    if current_request.get() is not None:
        return
    for path in settings.MIDDLEWARE:  # a test can call a view directly
        middleware = import_string(path)
        if isinstance(middleware, type) and issubclass(middleware, AuthorizationMiddleware):
            return
    name = "remit_client.django.AuthorizationMiddleware"
    message = f"a denial inside a view would be a server error: add {name} to MIDDLEWARE"
    warnings.warn(message, RuntimeWarning, stacklevel=2)


def respond(request: HttpRequest, status: HTTPStatus) -> HttpResponse:
    """Return the response for a status, or raise the error for which the site has its own page."""
    if hasattr(request, "accepted_renderer"):  # inside a view of Django REST framework
        from ._rest_errors import api_error

        raise api_error(status)
    if status == HTTPStatus.FORBIDDEN:
        raise PermissionDenied
    if status == HTTPStatus.NOT_FOUND:
        raise Http404
    if status == HTTPStatus.UNAUTHORIZED and getattr(request, SIGN_IN, False) and not _is_api(request):
        from django.contrib.auth.views import redirect_to_login  # it needs loaded models

        return redirect_to_login(request.get_full_path())
    return plain_response(status)


def _is_api(request: HttpRequest) -> bool:
    view = getattr(request.resolver_match, "func", None)
    return hasattr(getattr(view, "cls", None), "permission_classes")
