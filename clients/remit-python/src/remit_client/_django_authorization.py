"""Django's authorization."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, TypeVar

from asgiref.sync import sync_to_async
from django.core.exceptions import BadRequest, ObjectDoesNotExist, PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse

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
from ._django_async import AsyncViewAuthorizer
from ._django_backend import Backend
from ._django_middleware import SIGN_IN, current_request, respond, warn_if_missing
from ._django_views import call, protect
from ._guard import Template, own_status, status_of
from ._questions import Who
from .typed import ResourceType

if TYPE_CHECKING:
    from typing_extensions import Unpack

_View = TypeVar("_View", bound=Callable[..., Any])


@dataclass(frozen=True)
class _Created:
    authorizer: Authorizer
    subject: Who | None
    user: object
    route: object


class Authorization:
    """Gives each request an authorizer. `AuthorizationMiddleware` turns its errors into responses.

        authz = Authorization(remit, db=connection, user_subject=lambda user: f"user:{user.pk}", tenant="/ws/{ws}")

        @authz.requires("page.read", "/ws/{ws}/page/{id}")
        def page(request, ws, id): ...

    Args:
        db: `django.db.connection` or another connection to the mapped database, or `NO_MAPPING`.
        user_subject: Returns the subject of a user who is signed in and active. All others are anonymous.
        subject: Instead, returns the subject of a request, or None for an anonymous user.
        tenant: The path to which lists are limited: a template with the route's parameters, or a function of the
            request.
        values: Returns the request values of a request.
        sign_in: Redirect anonymous users to `LOGIN_URL` instead of responding with 401, except in REST framework.
        not_found: Respond to a denial with 404 instead of 403.
        fail_fast: Fail checks at once after every node has been unavailable for five seconds.
        options: Those of `Authorizer`, such as `wait`.
    """

    def __init__(
        self,
        client: Remit,
        *,
        db: object,
        user_subject: Callable[[Any], Who] | None = None,
        subject: Callable[[Any], Any] | None = None,
        tenant: str | Callable[[Any], Any] = "/",
        values: Callable[[Any], Any] | None = None,
        sign_in: bool = False,
        not_found: bool = False,
        fail_fast: bool = True,
        **options: Unpack[AuthorizerOptions],
    ) -> None:
        if not isinstance(client, Remit):
            raise TypeError(f"invalid client {client!r}: expected a Remit, which also serves async views")
        if user_subject is None and subject is None:
            raise TypeError('missing user_subject or subject: pass one, as in user_subject=lambda u: f"user:{u.pk}"')
        require_database(db)
        require_flags(sign_in=sign_in)
        self._client = client
        self._authorizers = Authorizers(client, not_found, fail_fast, options)
        self._db = db
        self._user_subject = user_subject
        self._subject = subject
        self._tenant = Template(tenant) if isinstance(tenant, str) else tenant
        self._values = values
        self._sign_in = sign_in

    @property
    def client(self) -> Remit:
        return self._client

    def authorizer(
        self, request: HttpRequest, *, anonymous: bool | None = None, not_found: bool | None = None
    ) -> Authorizer:
        """Return the authorizer of the request's current user. The options are those of `requires`."""
        plain = getattr(request, "_request", request)  # REST framework wraps Django's request
        created: dict[Authorization, _Created] = vars(plain).setdefault("_remit_authorizers", {})
        # Signing in and REST framework's authentication replace the user, and middleware runs before routing.
        user = getattr(request, "user", None)
        route = request.resolver_match
        subject = call(self._subject, request) if self._subject else self._subject_of(request.user)
        found = created.get(self)
        if found is None or found.subject != subject or found.user is not user or found.route is not route:
            found = _Created(self._create(request, subject), subject, user, route)
            created[self] = found
        setattr(plain, SIGN_IN, self._sign_in)
        set_route_options(found.authorizer, anonymous, not_found)
        return found.authorizer

    async def aauthorizer(
        self, request: HttpRequest, *, anonymous: bool | None = None, not_found: bool | None = None
    ) -> AsyncViewAuthorizer:
        """Like `authorizer`, for an async view."""
        found = await sync_to_async(self.authorizer)(request, anonymous=anonymous, not_found=not_found)
        return AsyncViewAuthorizer(found)

    def for_user(self, user: Any) -> Authorizer:
        """Return the current request's authorizer if that is the user's, and otherwise a new one without values."""
        request = current_request.get()
        if request is not None and getattr(request, "user", None) == user:
            return self.authorizer(request)
        return self._authorizers.for_request(Authorizer, self._db, self._subject_of(user), "/", {}, None)

    def job(self, subject: Who, tenant: str = "/", *, values: Mapping[str, object] | None = None) -> Authorizer:
        """Return a new authorizer for work outside a request."""
        return self._authorizers.for_job(Authorizer, self._db, subject, tenant, values)

    def ajob(
        self, subject: Who, tenant: str = "/", *, values: Mapping[str, object] | None = None
    ) -> AsyncViewAuthorizer:
        """Like `job`, for async code."""
        return AsyncViewAuthorizer(self.job(subject, tenant, values=values))

    def backend(self, types: Mapping[Any, ResourceType[Any, Any, Any]]) -> type:
        """Return an authentication backend that answers `user.has_perm(permission, row)` for these models.

        A key is a model or its label, such as "wiki.Page". Django allows active superusers before it asks a backend.
        """
        if self._user_subject is None:
            raise TypeError("a backend gets a user instead of a request: pass user_subject to Authorization")
        return type("Backend", (Backend,), {"types": dict(types), "authorizer_of": self.for_user})

    def requires(
        self,
        permission: str,
        resource: str | ResourceType[Any, Any, Any] | Callable[..., Any],
        *,
        row: Callable[..., Any] | None = None,
        parents: Callable[..., Any] | None = None,
        values: Callable[..., Any] | None = None,
        expected: Callable[..., Any] | None = None,
        anonymous: bool = False,
        not_found: bool | None = None,
    ) -> Callable[[_View], _View]:
        """Return a decorator for a view function, a class-based view or one of its methods, sync or async.

        Functions receive the view's arguments.

        Args:
            resource: A template such as `/documents/{id}`, a function, or a generated type.
            row: With a generated type, loads the row. None and `DoesNotExist` mean 404.
            parents: Looks up the resource's parents in your database. Never take them from the request.
            expected: Returns the decision of your previous system, for shadow mode.
            anonymous: Check an anonymous user as everyone, here and in the view. A denial then asks them to sign in.
            not_found: Respond to a denial with 404, here and in the view.
        """
        target = guard_target(permission, resource, row, parents, values)
        require_flags(anonymous=anonymous, not_found=not_found)
        functions = {"parents": parents, "values": values, "expected": expected}

        def status_for(request: HttpRequest, /, *args: object, **kwargs: object) -> HTTPStatus:
            def result_of(function: Any) -> Any:
                return call(function, request, *args, **kwargs)

            authorizer = self.authorizer(request, anonymous=anonymous, not_found=not_found)
            if expected is None or not self._client._shadow:  # otherwise the previous system decides
                authorizer._caller.require_subject()
            options = {name: result_of(find) for name, find in functions.items() if find}
            if not isinstance(target, ResourceType):
                uri = target.fill(kwargs) if isinstance(target, Template) else result_of(target)
                authorizer.require_path(permission, uri, **options)
                return HTTPStatus.OK
            try:
                loaded = result_of(row)
            except ObjectDoesNotExist:
                loaded = None
            if loaded is None:  # a 404 would tell anonymous users which rows exist
                return HTTPStatus.UNAUTHORIZED if authorizer._caller.is_anonymous else HTTPStatus.NOT_FOUND
            authorizer.require(target, permission, loaded, **options)
            return HTTPStatus.OK

        def refusal(request: HttpRequest, /, *args: object, **kwargs: object) -> HttpResponse | None:
            try:
                status = status_for(request, *args, **kwargs)
            except (Http404, PermissionDenied, BadRequest):
                raise
            except Exception as error:
                if is_translated(error):
                    status = response_status(error)
                elif own_status(error) and hasattr(request, "accepted_renderer"):
                    raise  # REST framework renders its own errors
                else:
                    status = own_status(error) or status_of(error, permission)
            return None if status == HTTPStatus.OK else respond(request, status)

        return partial(protect, refusal=refusal)

    def _create(self, request: HttpRequest, subject: Who | None) -> Authorizer:
        warn_if_missing()
        tenant = self._tenant if isinstance(self._tenant, Template) else call(self._tenant, request)
        values = call(self._values, request) if self._values else None
        parameters = request.resolver_match.kwargs if request.resolver_match else {}
        return self._authorizers.for_request(Authorizer, self._db, subject, tenant, parameters, values)

    def _subject_of(self, user: Any) -> Who | None:
        if self._user_subject is None:
            raise TypeError(f"cannot find the subject of the user {user!r}: pass user_subject to Authorization")
        if user is None or not user.is_authenticated or not user.is_active:
            return None
        return self._user_subject(user)
