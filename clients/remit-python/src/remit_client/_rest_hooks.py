"""Hooks into a view of REST framework. A view lives for one request, so they replace methods of the instance."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from rest_framework.status import is_success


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


@contextmanager
def collecting_object_checks(view: Any, rows: list[object]) -> Iterator[None]:
    """Collect the rows whose permissions the view would check, instead of checking them."""
    check = view.check_object_permissions
    view.check_object_permissions = lambda request, obj: rows.append(obj)
    try:
        yield
    finally:
        view.check_object_permissions = check
