"""FastAPI integration: dependencies that authorize routes."""

from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Annotated, Any

from fastapi import Depends, HTTPException
from fastapi.requests import HTTPConnection
from starlette.exceptions import HTTPException as StarletteHTTPException

from ._async_client import AsyncRemit
from ._client import Remit
from ._connections import is_asynchronous
from ._fastapi_authorization import Authorization, translate_errors
from ._fastapi_routes import call, has_handler, path_parameters
from ._guard import Template, is_nobody, own_status, status_of
from ._guard_fixture import async_follow_rows, follow_rows, follower_for
from ._links import Parents
from ._questions import Values, Who

__all__ = ["Authorization", "Guard", "translate_errors"]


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
            if follower := follower_for(self._client):
                await call(async_follow_rows if is_asynchronous(follower.guard_db()) else follow_rows, follower)
            try:
                given = path_parameters(request)
                uri = source.fill(given) if isinstance(source, Template) else await call(source, request, **given)
                known = await call(values, request, **given) if values else None
                # Omitted if unused, because a subclass may override check without it.
                links = {"parents": await call(parents, request, **given)} if parents else {}
                allowed = await call(
                    self._client.check, who, permission, uri, values=known, consistent=consistent, **links
                )
            except StarletteHTTPException:
                raise
            except Exception as error:
                if (status := own_status(error)) and has_handler(request, error):
                    raise
                raise HTTPException((status or status_of(error, permission)).value) from None
            if not allowed:
                raise HTTPException(HTTPStatus.FORBIDDEN.value)
            return who

        return Depends(require)
