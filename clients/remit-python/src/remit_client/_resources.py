"""Resource paths: their syntax, and which grants cover them."""

import re
from collections.abc import Container, Iterator
from enum import Enum
from uuid import UUID

from ._errors import InvalidArgumentError

WILDCARD = "*"
MAX_BYTES = 2048
MAX_SEGMENTS = 64
CONTROL_CHARACTER = re.compile("[\x00-\x1f\x7f-\x9f]")

SURROGATE = re.compile("[\ud800-\udfff]")
# Most paths have only printable ASCII, no asterisk, and no segment that starts with a dot.
_PLAINLY_VALID = re.compile(rf"(?:/(?!\.)[ -)+-.0-~]+){{1,{MAX_SEGMENTS}}}")
ESCAPES = str.maketrans({"%": "%25", "/": "%2F", "*": "%2A"})


def resource(*names: str | int | UUID) -> str:
    """Build a resource path with one segment for each name, escaping special characters.

    `resource("files", "a/b")` is `/files/a%2Fb`. An empty name, `.` and `..` raise `InvalidArgumentError`.
    """
    parts = [
        str(name) if isinstance(name, bool) else id_text(name, "resource name").translate(ESCAPES) for name in names
    ]
    uri = "/" + "/".join(parts)
    for part in parts:
        _validate_segment(uri, part, wildcards=False)
    return uri


def id_text(name: object, what: str) -> str:
    """Return the text of an ID. A float may have been rounded, and a database would take True for the ID 1."""
    if isinstance(name, str):
        return name
    if isinstance(name, bool) or not isinstance(name, int | UUID):
        raise TypeError(f"invalid {what} {name!r}: expected a str, int or UUID")
    # The text of an enum with int mixed in is its name or its number, depending on the version of Python.
    return format(int(name) if isinstance(name, Enum) else name)


def invalid_resource(uri: str, problem: str, why: str) -> InvalidArgumentError:
    uri = uri[:256]
    metadata = {"resource": uri, "problem": problem}
    return InvalidArgumentError("INVALID_RESOURCE_URI", f"invalid resource URI {uri!r}: {why}", metadata)


def parse(uri: str, *, wildcards: bool = False) -> str:
    """Validate a resource as a node does, and return it without a slash at the end."""
    if not uri.startswith("/"):
        raise invalid_resource(uri, "NOT_ABSOLUTE", "it must start with '/'")
    if uri == "/" or (len(uri) <= MAX_BYTES and _PLAINLY_VALID.fullmatch(uri)):
        return uri
    canonical = uri.removesuffix("/")
    if SURROGATE.search(canonical):
        raise invalid_resource(uri, "NOT_UTF8", "it is not valid Unicode")
    if len(canonical.encode()) > MAX_BYTES:
        raise invalid_resource(uri, "TOO_LONG", f"it exceeds the limit of {MAX_BYTES} bytes")
    if CONTROL_CHARACTER.search(canonical):
        raise invalid_resource(uri, "CONTROL_CHARACTER", "it contains a control character")
    if canonical.count("/") > MAX_SEGMENTS:
        raise invalid_resource(uri, "TOO_MANY_SEGMENTS", f"it exceeds the limit of {MAX_SEGMENTS} segments")
    for segment in canonical[1:].split("/"):
        _validate_segment(uri, segment, wildcards=wildcards)
    return canonical


def _validate_segment(uri: str, segment: str, *, wildcards: bool) -> None:
    if not segment:
        raise invalid_resource(uri, "EMPTY_SEGMENT", "it has an empty segment")
    if segment in (".", ".."):
        raise invalid_resource(
            uri, "DOT_SEGMENT", f"the segment {segment!r} is not allowed: use the resource's full path"
        )
    if segment == WILDCARD and not wildcards:
        raise invalid_resource(
            uri, "WILDCARD_NOT_HERE", "the wildcard '*' is only allowed in grants: specify a single resource"
        )
    if segment != WILDCARD and WILDCARD in segment:
        raise invalid_resource(uri, "WILDCARD_NOT_ALONE", "'*' must be a whole segment: write %2A for an asterisk")


def segments(uri: str) -> list[str]:
    return [] if uri == "/" else uri[1:].split("/")


def ancestors(uri: str) -> Iterator[str]:
    """Yield a resource and all above it but the root, the nearest first."""
    while len(uri) > 1:
        yield uri
        uri = uri.rpartition("/")[0]


def covers(pattern: str, uri: str) -> bool:
    """Say whether a resource is on a pattern or below it. A wildcard in the resource counts as text."""
    if uri.startswith(pattern + "/"):
        return True
    wanted, given = segments(pattern), segments(uri)
    return len(wanted) <= len(given) and all(w in (g, WILDCARD) for w, g in zip(wanted, given, strict=False))


def nearest_closed(uri: str, closed: Container[str]) -> str:
    """Return the nearest closed resource on a resource or above it, or the root. Only grants within it count."""
    return next((above for above in ancestors(uri) if above in closed), "/")
