"""What FastAPI's guards need: a route's parameters, and calling the application's functions."""

import inspect
from collections.abc import Callable, Iterator
from functools import partial
from http import HTTPStatus
from typing import Any

from fastapi import HTTPException
from fastapi.concurrency import run_in_threadpool
from fastapi.dependencies.models import Dependant
from fastapi.dependencies.utils import request_params_to_args
from fastapi.requests import HTTPConnection
from pydantic import BaseModel


def has_handler(request: HTTPConnection, error: Exception) -> bool:
    """Return whether the application has registered its own response for an error."""
    handled = request.app.exception_handlers.keys() - {Exception}
    return not handled.isdisjoint(type(error).__mro__)


async def call(function: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
    if inspect.iscoroutinefunction(function):
        return await function(*args, **kwargs)
    result = await run_in_threadpool(partial(function, *args, **kwargs))
    return await result if inspect.isawaitable(result) else result


def path_parameters(request: HTTPConnection) -> dict[str, object]:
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
        if dependency.path_params or dependency.dependencies:
            yield from _converted(dependency, written)
