"""Hooks into a view of REST framework. A view lives for one request, so they replace methods of the instance."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from rest_framework.status import is_success

_PLAIN_METHODS = (
    "retrieve",
    "initial",
    "get_object",
    "check_permissions",
    "get_permissions",
    "check_throttles",
    "get_throttles",
)


def deny_with(view: Any, error: Exception) -> None:
    """Choose the error for the case that the view's permissions deny the request. They can only return False."""

    def permission_denied(request: Any, message: object = None, code: object = None) -> None:
        if message is not None:  # of another permission class
            type(view).permission_denied(view, request, message, code)
        raise error

    view.permission_denied = permission_denied


def before_handler(view: Any, method: str, check: Callable[[], object]) -> None:
    """Run a check if the view's permissions admit the request. REST framework looks up the handler after that."""
    handler = getattr(view, method, None)
    if handler is None:
        return

    def checking(*args: object, **kwargs: object) -> Any:
        check()
        return handler(*args, **kwargs)

    setattr(view, method, checking)


def before_success(view: Any, check: Callable[[], None]) -> None:
    """Run a check after the handler, if that has a successful response. An error of the check replaces the response."""
    finalize = view.finalize_response

    def finalize_response(request: Any, response: Any, *args: object, **kwargs: object) -> Any:
        finalized = finalize(request, response, *args, **kwargs)
        if is_success(finalized.status_code):
            check()
        return finalized

    view.finalize_response = finalize_response


def reuse_row(view: Any, row: object, permission: type) -> None:
    """Give a row to REST framework's own `retrieve`, if nothing can have changed what it would load.

    An application's handler, `initial`, `get_object`, throttle or permission class could narrow what is served.
    """
    from rest_framework.generics import RetrieveAPIView as Plain  # it needs Django's settings

    handler = getattr(getattr(view, view.request.method.lower(), None), "__func__", None)
    if handler not in _plain_handlers():
        return
    if type(view).check_object_permissions is not Plain.check_object_permissions:
        return
    others = [kind for kind in view.permission_classes if kind is not permission]
    if view.throttle_classes or not all(_is_built_in(kind) for kind in others):
        return
    for name in _PLAIN_METHODS:
        if getattr(getattr(view, name, None), "__func__", None) is not getattr(Plain, name):
            return

    def get_object() -> object:
        del view.get_object  # the browsable API loads it again
        return row

    view.get_object = get_object


def _is_built_in(permission: object) -> bool:
    """A combination, as with `|`, is an instance, and can contain anything."""
    return isinstance(permission, type) and permission.__module__ == "rest_framework.permissions"


@cache
def _plain_handlers() -> set[object]:
    from rest_framework import generics as views

    kinds = (views.RetrieveAPIView, views.RetrieveUpdateAPIView, views.RetrieveDestroyAPIView)
    return {views.RetrieveAPIView.retrieve, views.RetrieveUpdateDestroyAPIView.get, *(kind.get for kind in kinds)}


@contextmanager
def collecting_object_checks(view: Any, rows: list[object]) -> Iterator[None]:
    """Collect the rows whose permissions the view would check, instead of checking them."""
    check = view.check_object_permissions
    view.check_object_permissions = lambda request, obj: rows.append(obj)
    try:
        yield
    finally:
        view.check_object_permissions = check
