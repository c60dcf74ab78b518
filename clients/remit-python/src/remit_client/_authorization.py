"""What the authorizations of all frameworks share: their settings, and how they create authorizers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict, TypeVar

from ._async_authorizer import AsyncAuthorizer
from ._async_client import AsyncRemit
from ._authorizer import Authorizer
from ._caller import Caller
from ._client import Remit
from ._database import _is_engine
from ._guard import Template, is_nobody
from ._mapping_source import NO_MAPPING
from ._options import reject_unknown
from ._questions import EVERYONE, Who
from .typed import ResourceType

A = TypeVar("A", Authorizer, AsyncAuthorizer)


class AuthorizerOptions(TypedDict, total=False):
    """The settings of all authorizers. `Authorizer` describes them."""

    wait: float
    allow_stale: bool
    schema: str
    max_staleness: float | None
    allow_standby: bool


class Authorizers:
    def __init__(
        self, client: Remit | AsyncRemit, not_found: bool, fail_fast: bool, options: AuthorizerOptions
    ) -> None:
        reject_unknown(options, AuthorizerOptions, "authorizers")
        require_flags(not_found=not_found, fail_fast=fail_fast)
        self._client: Any = client
        self._not_found = not_found
        self._fail_fast = fail_fast
        self._options = options
        kind: Any = AsyncAuthorizer if isinstance(client, AsyncRemit) else Authorizer
        kind(client, NO_MAPPING, EVERYONE, **options)  # rejects invalid settings at start-up, not in a request

    def for_request(
        self,
        kind: type[A],
        db: object,
        subject: Who | None,
        tenant: str | Template,
        parameters: Mapping[str, object],
        values: Mapping[str, object] | None,
    ) -> A:
        caller = Caller(is_managed=True, fails_fast=self._fail_fast, not_found=self._not_found)
        if subject is None or is_nobody(subject):
            caller.is_anonymous = True
            subject = EVERYONE
        try:
            with caller.calling():
                path = tenant.fill(parameters) if isinstance(tenant, Template) else tenant
        except LookupError as error:
            caller.tenant_problem = str(error)
            path = "/"
        return self._create(kind, db, subject, path, values, caller)

    def for_job(self, kind: type[A], db: object, subject: Who, tenant: str, values: Mapping[str, object] | None) -> A:
        if is_nobody(subject):
            raise ValueError(f"invalid subject {subject!r}: a job needs a principal, or EVERYONE")
        require_database(db)
        caller = Caller(is_managed=True, fails_fast=self._fail_fast, not_found=self._not_found)
        return self._create(kind, db, subject, tenant, values, caller)

    def _create(
        self, kind: type[A], db: object, subject: Who, tenant: str, values: Mapping[str, object] | None, caller: Caller
    ) -> A:
        authorizer = kind(self._client, db, subject, tenant, values=values, **self._options)
        authorizer._caller = caller
        return authorizer


def set_route_options(authorizer: Authorizer | AsyncAuthorizer, anonymous: bool | None, not_found: bool | None) -> None:
    """Apply a route's choices to the rest of its request. None keeps the current one."""
    require_flags(anonymous=anonymous, not_found=not_found)
    if anonymous is not None:
        authorizer._caller.admits_anonymous = anonymous
    if not_found is not None:
        authorizer._caller.not_found = not_found


def require_flags(**flags: bool | None) -> None:
    for name, value in flags.items():
        if not isinstance(value, bool | None):  # the text of an environment variable would be true
            raise TypeError(f"invalid {name} {value!r}: expected True or False")


def require_database(db: object) -> None:
    if db is None:
        raise TypeError("invalid db None: pass the mapped database, or NO_MAPPING if the project has no mapping")
    if _is_engine(db) or hasattr(db, "getconn"):
        raise TypeError(
            f"invalid db of type {type(db).__name__}: pass the session or connection that the handler uses, "
            "because requests that each wait for a second connection can deadlock a pool"
        )


def guard_target(
    permission: str, resource: object, row: object, parents: object, values: object
) -> Template | ResourceType[Any, Any, Any] | Any:
    """Validate the arguments of a guard, and return its resource as a template, a generated type or a function."""
    if not isinstance(resource, ResourceType):
        if row is not None:
            raise TypeError(f"row needs a generated type, but the resource is {resource!r}")
        return Template(resource) if isinstance(resource, str) else resource
    resource._declared(permission)
    if row is None:
        raise TypeError(f"a guard for the type {resource.name} needs row, a function that loads the row")
    if parents is not None or values is not None:
        raise TypeError(f"the type {resource.name} takes parents and values from the row: omit them")
    return resource
