"""FastAPI integration: dependencies that authorize routes."""

import inspect
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from http import HTTPStatus
from typing import Annotated, Any

from fastapi import Depends, HTTPException
from fastapi.concurrency import run_in_threadpool
from fastapi.dependencies.models import Dependant
from fastapi.dependencies.utils import request_params_to_args
from fastapi.requests import HTTPConnection
from pydantic import BaseModel
from starlette.exceptions import HTTPException as StarletteHTTPException

from ._async_client import AsyncRemit
from ._client import Remit
from ._guard import Template, is_nobody, own_status, status_of
from ._links import Parents
from ._questions import Values, Who

__all__ = ["Guard"]


class Guard:
    """Creates dependencies that allow a request only if its subject has a permission.

        requires = Guard(remit, subject=current_user)

        @app.get("/documents/{id}", dependencies=[requires("document.read", "/documents/{id}")])

    `subject` is a dependency that returns the caller, or None. A request is rejected with 401 if there is no subject,
    403 if the check is denied, 400 if the resource is invalid, and 503 on any other error, which is logged.
    """

    def __init__(self, client: Remit | AsyncRemit, *, subject: Callable[..., Any]) -> None:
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
    ) -> Any:
        """Return a dependency whose value is the subject.

        `resource` is a template, such as `/documents/{id}` or `/files/{path...}`, or a function. Functions receive the
        request, and the path parameters as keyword arguments. Parameters have the values that the handler receives:
        with `id: int`, `/documents/007` is checked as `/documents/7`.

        `parents` looks up the resource's parents in your database. Never take them from the request.
        """
        source = Template(resource) if isinstance(resource, str) else resource

        async def require(request: HTTPConnection, subject: Annotated[Any, Depends(self._subject)]) -> Who:
            who: Who = subject
            if is_nobody(who):
                raise HTTPException(HTTPStatus.UNAUTHORIZED.value)
            try:
                given = _path_parameters(request)
                uri = source.fill(given) if isinstance(source, Template) else await _call(source, request, **given)
                known = await _call(values, request, **given) if values else None
                # Omitted if unused, because a subclass may override check without it.
                links = {"parents": await _call(parents, request, **given)} if parents else {}
                allowed = await _call(
                    self._client.check, who, permission, uri, values=known, consistent=consistent, **links
                )
            except StarletteHTTPException:
                raise
            except Exception as error:
                if (status := own_status(error)) and _has_handler(request, error):
                    raise
                raise HTTPException((status or status_of(error, permission)).value) from None
            if not allowed:
                raise HTTPException(HTTPStatus.FORBIDDEN.value)
            return who

        return Depends(require)


def _has_handler(request: HTTPConnection, error: Exception) -> bool:
    """Return whether the application has registered its own response for an error."""
    handled = request.app.exception_handlers.keys() - {Exception}
    return not handled.isdisjoint(type(error).__mro__)


async def _call(function: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
    if inspect.iscoroutinefunction(function):
        return await function(*args, **kwargs)
    result = await run_in_threadpool(partial(function, *args, **kwargs))
    return await result if inspect.isawaitable(result) else result


def _path_parameters(request: HTTPConnection) -> dict[str, object]:
    """Return the parameters of the path as the handler and its dependencies get them, and not as they were written."""
    # Newer releases of FastAPI keep what an included router adds, such as a prefix, apart from the route.
    route = request.scope.get("fastapi", {}).get("effective_route_context")
    route = getattr(route, "starlette_route", None) or route or request.scope["route"]
    converted: dict[str, object] = {}
    for name, value in _converted(route.dependant, request.path_params):
        if name not in request.path_params:
            raise LookupError(f"the route converts {name!r}, which is not one of {sorted(request.path_params)}")
        # If one takes 007 as a text and another as a number, nobody knows which resource is meant.
        if str(converted.setdefault(name, value)) != str(value) and converted[name] != value:
            raise HTTPException(HTTPStatus.BAD_REQUEST.value)
    return {**request.path_params, **converted}


def _converted(dependant: Dependant, written: dict[str, Any]) -> Iterator[tuple[str, object]]:
    values, errors = request_params_to_args(dependant.path_params, written)
    if errors:
        raise HTTPException(HTTPStatus.BAD_REQUEST.value)
    for field in dependant.path_params:
        value = values[field.name]
        if isinstance(value, BaseModel):  # a model with several parameters
            for name, info in type(value).model_fields.items():
                yield str(info.validation_alias or name), getattr(value, name)
        else:
            yield str(field.field_info.validation_alias or field.alias), value
    for dependency in dependant.dependencies:
        yield from _converted(dependency, written)
