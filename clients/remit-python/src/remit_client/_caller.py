"""What an authorization adds to its authorizers: anonymous users, failing fast, and the status for each error."""

from dataclasses import dataclass
from http import HTTPStatus

from ._errors import RemitError
from ._guard import logger, status_of
from ._outage import caller_fails_fast

_STATUS = "_remit_status"
# Any user can cause these, as with a list for /ws/seven or a row from the body, but so can a mistake in the code.
_UNFIT_INPUT = ("INVALID_TEMPLATE", "INVALID_FIXED_COLUMN", "INVALID_TEXT", "INVALID_ROW", "INVALID_VALUE")


class NotAuthenticatedError(Exception):
    """The request has no subject, and its route does not check anonymous users as everyone."""

    status_code = 401

    def __str__(self) -> str:
        return "the request is anonymous: authenticate it, or pass anonymous=True to check it as everyone"


@dataclass
class Caller:
    """The defaults are those of an authorizer that the application has constructed itself."""

    is_managed: bool = False
    fails_fast: bool = False
    is_anonymous: bool = False
    admits_anonymous: bool = False
    not_found: bool = False
    tenant_problem: str = ""
    """Why the request has no tenant. Only lists need one."""

    def calling(self) -> "_Calling":
        """Surround each method of the authorizer."""
        return _Calling(self)

    def require_subject(self) -> None:
        if self.is_anonymous and not self.admits_anonymous:
            raise self.denial(NotAuthenticatedError())

    def require_tenant(self) -> None:
        if self.tenant_problem:
            raise LookupError(f"cannot list without a tenant: {self.tenant_problem}")

    def denial(self, error: Exception) -> Exception:
        """Return the error, marked with the status of a denial for this request."""
        if self.is_anonymous:
            self._mark(error, HTTPStatus.UNAUTHORIZED)
        else:
            self._mark(error, HTTPStatus.NOT_FOUND if self.not_found else HTTPStatus.FORBIDDEN)
        return error

    def _mark(self, error: Exception, status: HTTPStatus) -> None:
        if self.is_managed:
            setattr(error, _STATUS, status)


class _Calling:
    """Every request enters it several times, and `contextmanager` would take three times as long."""

    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def __enter__(self) -> None:
        self._previous = caller_fails_fast.set(self._caller.fails_fast)

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        caller_fails_fast.reset(self._previous)
        if isinstance(error, RemitError):
            self._caller._mark(error, HTTPStatus.SERVICE_UNAVAILABLE)


def is_translated(error: Exception) -> bool:
    """Return whether an authorization's authorizer has raised the error."""
    return hasattr(error, _STATUS)


def response_status(error: Exception) -> HTTPStatus:
    """Return the status for an error that `is_translated`, and log the cause of a failure."""
    if not isinstance(error, RemitError):
        return HTTPStatus(getattr(error, _STATUS))
    if error.reason in _UNFIT_INPUT:
        logger.warning("request rejected because its check or list is invalid: %s", error)
        return HTTPStatus.BAD_REQUEST
    return status_of(error, "a permission")
