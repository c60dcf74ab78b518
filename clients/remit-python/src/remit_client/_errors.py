"""The exceptions that the client raises, with a class for each gRPC status code."""

from collections.abc import Mapping


class RemitError(Exception):
    """A failed call. Branch on the class or on `reason`, because the wording of `message` may change."""

    code: int = 2
    """The gRPC status code."""

    def __init__(self, reason: str, message: str, metadata: Mapping[str, str] | None = None) -> None:
        super().__init__(reason, message)
        self.reason = reason
        self.message = message
        self.metadata = dict(metadata or {})

    def __str__(self) -> str:
        return f"{self.message} ({self.reason})"


class InvalidArgumentError(RemitError):
    """The request is invalid. Do not retry it."""

    code = 3


class DeadlineExceededError(RemitError):
    """The deadline passed before the node finished."""

    code = 4


class NotFoundError(RemitError):
    """The project, permission, role or group does not exist."""

    code = 5


class AlreadyExistsError(RemitError):
    """The name or ID is already in use."""

    code = 6


class PermissionDeniedError(RemitError):
    """The client's API key lacks an admin permission. A denied check does not raise this: it returns False."""

    code = 7


class ResourceExhaustedError(RemitError):
    """A quota or limit was reached, or the nodes are overloaded."""

    code = 8


class FailedPreconditionError(RemitError):
    """The request cannot be carried out in the current state."""

    code = 9


class OutOfRangeError(RemitError):
    """The requested data is no longer retained."""

    code = 11


class UnimplementedError(RemitError):
    """The node does not support this call."""

    code = 12


class InternalError(RemitError):
    """The node hit a bug, or the response did not come from remit."""

    code = 13


class UnavailableError(RemitError):
    """The service is currently unavailable."""

    code = 14


class UnauthenticatedError(RemitError):
    """The API key is missing or invalid."""

    code = 16


class RulesWarning(UserWarning):
    """A permission's rules were stored, but something needs a review, such as direct grants of a reserved one."""


class ConditionWarning(UserWarning):
    """An older node has stored an ambiguous condition, such as `ip in 10.0.0.0/8`. Newer nodes reject it."""


_BY_CODE = {kind.code: kind for kind in RemitError.__subclasses__()}


def older_node() -> UnimplementedError:
    message = "the node runs an older release that does not support this request: upgrade every node"
    return UnimplementedError("UNIMPLEMENTED", message)


def error_of(code: int, reason: str, message: str, metadata: Mapping[str, str]) -> RemitError:
    """Return an error of the class for a code."""
    error = _BY_CODE.get(code, RemitError)(reason, message, metadata)
    error.code = code
    return error
