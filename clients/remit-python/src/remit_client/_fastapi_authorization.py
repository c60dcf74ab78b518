"""FastAPI's authorization."""

from collections.abc import AsyncIterator, Callable, Mapping
from http import HTTPStatus
from inspect import Parameter, Signature
from typing import TYPE_CHECKING, Annotated, Any, Generic, TypeVar, overload

from fastapi import Depends, HTTPException, params
from fastapi.requests import HTTPConnection
from starlette.exceptions import HTTPException as StarletteHTTPException

from ._async_authorizer import AsyncAuthorizer
from ._async_client import AsyncRemit
from ._authorization import (
    AuthorizerOptions,
    Authorizers,
    guard_target,
    require_database,
    require_flags,
    set_route_options,
)
from ._authorizer import Authorizer
from ._caller import is_translated, response_status
from ._client import Remit
from ._fastapi_routes import call, has_handler, path_parameters
from ._guard import Template, own_status, status_of
from ._mapping_source import NO_MAPPING, NoMapping
from ._questions import Who
from .typed import AccessDeniedError, ResourceType

if TYPE_CHECKING:
    from typing_extensions import Unpack

C = TypeVar("C", Remit, AsyncRemit)
_Dependency = Callable[..., Any] | params.Depends


class Authorization(Generic[C]):
    """Gives each request an authorizer, and turns its errors into responses.

        authz = Authorization(remit, db=get_session, subject=current_user, tenant="/ws/{ws}")
        Access = Annotated[Authorizer, authz.authorizer()]

        @app.get("/ws/{ws}/pages/{id}", dependencies=[authz.requires("page.read", "/ws/{ws}/page/{id}")])

    Args:
        client: With `AsyncRemit`, requests get an `AsyncAuthorizer`, and `db` is asynchronous too.
        db: The dependency that gives your handlers their SQLAlchemy session or psycopg connection, or `NO_MAPPING`.
        subject: A dependency that returns the caller, or None for an anonymous user.
        tenant: The path to which lists are limited: a template with path parameters, or a dependency.
        values: A dependency that returns the request values.
        not_found: Respond to a denial with 404 instead of 403.
        fail_fast: Fail checks at once after every node has been unavailable for five seconds.
        options: Those of `Authorizer`, such as `wait`.
    """

    def __init__(
        self,
        client: C,
        *,
        db: _Dependency | NoMapping,
        subject: _Dependency,
        tenant: str | _Dependency = "/",
        values: _Dependency | None = None,
        not_found: bool = False,
        fail_fast: bool = True,
        **options: "Unpack[AuthorizerOptions]",
    ) -> None:
        self._client: C = client
        self._authorizers = Authorizers(client, not_found, fail_fast, options)
        self._kind: Any = AsyncAuthorizer if isinstance(client, AsyncRemit) else Authorizer
        self._has_mapping = db is not NO_MAPPING
        # FastAPI solves a dependency's whole tree in each request, even if it is cached, so constants are left out.
        self._dependencies = {"_": Depends(translate_errors), "subject": _depends("subject", subject)}
        self._constants: dict[str, Any] = {}
        if isinstance(tenant, str):
            self._constants["tenant"] = Template(tenant)
        else:
            self._dependencies["tenant"] = _depends("tenant", tenant)
        if values is not None:
            self._dependencies["values"] = _depends("values", values)
        if isinstance(db, NoMapping):
            self._constants["db"] = db
        else:
            self._dependencies["db"] = _depends("db", db)

    def _authorizer_of(self, request: HTTPConnection, solved: dict[str, Any]) -> Any:
        """FastAPI's cache would keep an authorizer even if the subject's dependency has returned another user since."""
        created = request.scope.setdefault("remit.authorizers", {})
        inputs = self._constants | solved
        earlier_inputs, authorizer = created.get(self, (None, None))
        if earlier_inputs != inputs:
            parameters = path_parameters(request) if isinstance(inputs["tenant"], Template) else {}
            require_database(inputs["db"])
            authorizer = self._authorizers.for_request(
                self._kind, inputs["db"], inputs["subject"], inputs["tenant"], parameters, inputs.get("values")
            )
            created[self] = (inputs, authorizer)
        return authorizer

    @property
    def client(self) -> C:
        return self._client

    def authorizer(self, *, anonymous: bool | None = None, not_found: bool | None = None) -> Any:
        """Return a dependency whose value is the request's authorizer. The options are those of `requires`."""
        require_flags(anonymous=anonymous, not_found=not_found)

        @_depending_on(self._dependencies)
        async def authorizer(request: HTTPConnection, **solved: Any) -> Any:
            found = self._authorizer_of(request, solved)
            set_route_options(found, anonymous, not_found)
            return found

        return Depends(authorizer, use_cache=False)

    def requires(
        self,
        permission: str,
        resource: str | ResourceType[Any, Any, Any] | Callable[..., Any],
        *,
        row: _Dependency | None = None,
        parents: Callable[..., Any] | None = None,
        values: Callable[..., Any] | None = None,
        expected: Callable[..., Any] | None = None,
        anonymous: bool = False,
        not_found: bool | None = None,
    ) -> Any:
        """Return a dependency that allows a request only if its subject has a permission.

        Functions receive the request, and the path parameters as keyword arguments.

        Args:
            resource: A template such as `/documents/{id}`, a function, or a generated type.
            row: With a generated type, a dependency that loads the row, or returns None for 404. The row is then the
                value of the returned dependency.
            parents: Looks up the resource's parents in your database. Never take them from the request.
            expected: Returns the decision of your previous system, for shadow mode.
            anonymous: Check an anonymous user as everyone, here and in the handler. A denial is then 401.
            not_found: Respond to a denial with 404, here and in the handler.
        """
        target = guard_target(permission, resource, row, parents, values)
        require_flags(anonymous=anonymous, not_found=not_found)
        functions = {"parents": parents, "values": values, "expected": expected}
        needs_parameters = row is None or expected is not None

        @_depending_on(self._dependencies)
        async def admitted(request: HTTPConnection, **solved: Any) -> Any:
            authorizer = self._authorizer_of(request, solved)
            set_route_options(authorizer, anonymous, not_found)
            if expected is None or not self._client._shadow:  # otherwise the previous system decides
                authorizer._caller.require_subject()
            return authorizer

        loading = {} if row is None else {"loaded": _depends("row", row)}

        @_depending_on({"authorizer": Depends(admitted), **loading})
        async def require(request: HTTPConnection, authorizer: Any, loaded: Any = None) -> Any:
            try:
                given = path_parameters(request) if needs_parameters else {}
                options = {name: await call(find, request, **given) for name, find in functions.items() if find}
                if not isinstance(target, ResourceType):
                    uri = target.fill(given) if isinstance(target, Template) else await call(target, request, **given)
                    await call(authorizer.require_path, permission, uri, **options)
                elif loaded is not None:
                    await call(authorizer.require, target, permission, loaded, **options)
                elif authorizer._caller.is_anonymous:  # a 404 would tell them which rows exist
                    raise authorizer._caller.denial(AccessDeniedError(permission, ""))
                else:
                    raise HTTPException(HTTPStatus.NOT_FOUND.value)
            except StarletteHTTPException:
                raise
            except Exception as error:
                status = own_status(error)
                if is_translated(error) or (status and has_handler(request, error)):
                    raise
                raise HTTPException((status or status_of(error, permission)).value) from None
            return loaded

        return Depends(require)

    @overload
    def job(
        self: "Authorization[Remit]",
        subject: Who,
        tenant: str = "/",
        *,
        db: object = None,
        values: Mapping[str, object] | None = None,
    ) -> Authorizer: ...

    @overload
    def job(
        self: "Authorization[AsyncRemit]",
        subject: Who,
        tenant: str = "/",
        *,
        db: object = None,
        values: Mapping[str, object] | None = None,
    ) -> AsyncAuthorizer: ...

    def job(
        self, subject: Who, tenant: str = "/", *, db: object = None, values: Mapping[str, object] | None = None
    ) -> Any:
        """Return a new authorizer for work outside a request. A mapping needs `db`, the job's session or connection."""
        return self._authorizers.for_job(self._kind, db if self._has_mapping else NO_MAPPING, subject, tenant, values)


async def translate_errors() -> AsyncIterator[None]:
    """A dependency that turns the errors of an authorization's authorizers into responses.

    `authorizer` and `requires` include it, so only a route that checks with nothing but `job` needs it.
    """
    try:
        yield
    except Exception as error:
        if not is_translated(error):
            raise
        raise HTTPException(response_status(error).value) from error


def _depends(name: str, dependency: _Dependency) -> Any:
    if isinstance(dependency, params.Depends):
        return dependency
    if not callable(dependency):
        alternative = ", or NO_MAPPING if the project has no mapping" if name == "db" else ""
        raise TypeError(f"invalid {name} of type {type(dependency).__name__}: expected a dependency{alternative}")
    return Depends(dependency)


def _depending_on(dependencies: Mapping[str, Any]) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Make FastAPI call a function with the request, and with the values of these dependencies by their names."""
    annotations: dict[str, Any] = {"request": HTTPConnection}
    annotations |= {name: Annotated[Any, dependency] for name, dependency in dependencies.items()}
    parameters = [Parameter(name, Parameter.KEYWORD_ONLY, annotation=kind) for name, kind in annotations.items()]

    def declare(function: Any) -> Any:
        function.__signature__ = Signature(parameters)
        return function

    return declare
