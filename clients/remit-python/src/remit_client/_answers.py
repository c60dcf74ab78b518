"""Reading answers. One that is not as expected is an error, and never a yes."""

import json
from typing import TypeVar

from ._errors import InternalError, RemitError, error_of
from ._questions import Json
from ._tokens import Token, parse_token

T = TypeVar("T")

MAX_ANSWER_BYTES = 32 << 20


def unexpected(what: str) -> InternalError:
    # The answer itself stays out of the message: a proxy may have put the key into it.
    return InternalError("UNEXPECTED_ANSWER", f"unexpected response, probably not from remit ({what}): check the URL")


def decode(content: bytes) -> object:
    """Return what JSON says, or None if it is none."""
    try:
        return json.loads(content)
    except (ValueError, RecursionError):
        return None


def field(message: object, name: str, kind: type[T]) -> T:
    value = message.get(name) if isinstance(message, dict) else None
    if not isinstance(value, kind):
        raise unexpected(f"expected a {kind.__name__} in {name!r}")
    return value


def texts(message: Json, name: str) -> list[str]:
    values = field(message, name, list)
    try:
        "".join(values)  # far faster than a loop
    except TypeError:
        raise unexpected(f"{name!r} contains values that are not strings") from None
    return values


def objects_in(message: Json, name: str) -> list[Json]:
    """Return a list that a node omits if it is empty."""
    values = field(message, name, list) if name in message else []
    if not all(isinstance(value, dict) for value in values):
        raise unexpected(f"{name!r} contains values that are not objects")
    return values


def token_in(message: Json) -> Token:
    token = parse_token(field(message, "token", str))
    if token is None:
        raise unexpected("its revision token is malformed")
    return token


def error_in(message: object) -> RemitError | None:
    """Return the error of a message, if it has one in the form of remit."""
    match message:
        case {"error": {"code": int(code), "reason": str(reason), "message": str(text), **rest}} if 0 < code <= 16:
            metadata = rest.get("metadata")
            pairs = metadata.items() if isinstance(metadata, dict) else ()
            return error_of(code, reason, text, {name: str(value) for name, value in pairs})
    return None
