"""The keyword arguments that calls share."""

import re
import uuid
from collections.abc import Mapping
from typing import TypedDict

from ._errors import InvalidArgumentError

_REQUEST_ID = re.compile("[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)
MAPPING_NAME = re.compile("[a-z0-9_-]{1,63}")
UNNAMED_MAPPING = "."


class ReadOptions(TypedDict, total=False):
    """What all reads take. `Remit.check` describes it."""

    token: str | None
    consistent: bool
    fresh_mapping: str | None
    timeout: float | None


class WriteOptions(TypedDict, total=False):
    """What all writes take. `Remit.apply` describes it."""

    reason: str | None
    on_behalf_of: str | None
    request_id: str | uuid.UUID | None
    everywhere: bool
    timeout: float | None


def reject_unknown(options: Mapping[str, object], kind: type, calls: str) -> None:
    if unknown := options.keys() - kind.__annotations__.keys():
        known = ", ".join(kind.__annotations__)
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}: {calls} accept {known}")


def valid_fresh_mapping(given: str) -> str:
    if isinstance(given, str) and all(n == UNNAMED_MAPPING or MAPPING_NAME.fullmatch(n) for n in given.split(",")):
        return given
    expected = "a mapping's name, '.' for the mapping without one, or several of these with commas"
    raise ValueError(f"invalid fresh_mapping {given!r}: expected {expected}")


def valid_request_id(given: str | uuid.UUID | None) -> str:
    request_id = str(given or uuid.uuid4())
    if not _REQUEST_ID.fullmatch(request_id):
        message = f"invalid request ID {request_id!r}: expected a UUID or 32 random hexadecimal digits"
        raise InvalidArgumentError("INVALID_REQUEST_ID", message, {"request_id": request_id})
    return request_id
