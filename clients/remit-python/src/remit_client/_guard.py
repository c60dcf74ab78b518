"""What the guards of all frameworks share: templates of resources, and the status for each refusal."""

import logging
import re
from collections.abc import Mapping
from enum import Enum
from http import HTTPStatus
from uuid import UUID

from ._errors import RemitError
from ._questions import Subject, Who
from ._resources import invalid_resource, parse, resource, segments

logger = logging.getLogger("remit_client")

_PARAMETER = re.compile(r"\{(\w+)(\.\.\.)?\}")


class Template:
    """A resource such as `/documents/{id}` or `/files/{path...}`, with parameters of a route."""

    def __init__(self, text: str) -> None:
        try:
            self._segments = segments(parse(text))
        except RemitError as error:
            raise ValueError(f"invalid template {text!r}: {error.message}") from None
        for segment in self._segments:
            if re.search("[{}]", segment) and not _PARAMETER.fullmatch(segment):
                raise ValueError(
                    f"invalid template {text!r}: a parameter must be a whole segment, {{id}} or {{path...}}"
                )
        self._text = text
        self._matches = list(map(_PARAMETER.fullmatch, self._segments))

    def fill(self, parameters: Mapping[str, object]) -> str:
        parts = []
        for segment, match in zip(self._segments, self._matches, strict=True):
            if not match:
                parts.append("/" + segment)
                continue
            text = self._text_of(match[1], parameters)
            if text.isascii() and text.isalnum():  # as most IDs are, which need no escaping
                parts.append("/" + text)
                continue
            if "/" in text and not match[2]:  # the application may take it for a path
                raise invalid_resource(text, "SLASH_IN_SEGMENT", f"{segment} must be one segment, but contains a slash")
            parts.append(resource(*text.split("/")))
        return "".join(parts) or "/"

    def _text_of(self, name: str, parameters: Mapping[str, object]) -> str:
        if name not in parameters:
            raise LookupError(f"{self._text} requires the parameter {name!r}, but the route has {sorted(parameters)}")
        value = parameters[name]
        if isinstance(value, Enum):
            value = value.value
        # The text of another object could name a resource that is allowed, and that the handler does not load.
        if isinstance(value, bool) or not isinstance(value, str | int | UUID):
            kind = type(value).__name__
            raise TypeError(f"{name!r} in {self._text} is a {kind}: pass a function that returns the resource")
        return str(value)


def is_nobody(subject: Who | None) -> bool:
    return (subject.principal if isinstance(subject, Subject) else subject) in (None, "")


def own_status(error: Exception) -> HTTPStatus | None:
    """Return the 4xx status with which the application rejects a request. A `RemitError` has none."""
    code = getattr(error, "status_code", None)
    return next((status for status in HTTPStatus if status == code and status in range(400, 500)), None)


def status_of(error: Exception, permission: str) -> HTTPStatus:
    """Return the status for a check that could not be made. Only the log hears of the cause."""
    if isinstance(error, RemitError) and error.reason in ("INVALID_RESOURCE_URI", "TYPE_MISMATCH"):
        return HTTPStatus.BAD_REQUEST
    logger.error("request rejected because the check of %s failed", permission, exc_info=error)
    return HTTPStatus.SERVICE_UNAVAILABLE
