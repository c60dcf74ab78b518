"""Which names a node takes."""

import re
from collections.abc import Callable, Iterable, Sized

from .._errors import InvalidArgumentError

GROUP_PREFIX = "group:"
KEY_PREFIX = "key:"
MAX_NAME_BYTES = 256

_ID = re.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_PERMISSION = re.compile("[A-Za-z0-9][A-Za-z0-9._:-]*")
_RESERVED = ("assign", "assignments", "check", "principals", "revoke", "user")
_INVISIBLE = re.compile(
    "[\x00-\x1f\x7f-\x9f\xad\u034f\u0600-\u0605\u061c\u06dd\u070f\u0890\u0891\u08e2\u115f\u1160\u17b4\u17b5"
    "\u180b-\u180f\u200b-\u200f\u2028-\u202e\u2060-\u206f\u2800\u3164\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffb"
    "\U000110bd\U000110cd\U00013430-\U0001343f\U0001bca0-\U0001bca3\U0001d173-\U0001d17a\U000e0000-\U000e0fff]"
)
# A node takes joiners, selectors and tags where a script or an emoji needs them. The double has no tables for that, and
# takes them behind all but Latin, Greek and Cyrillic letters.
_NEEDED = re.compile(
    "(?<=[\xa9\xae\u0600-\U0010ffff])[\u180b-\u180f\u200c\u200d\ufe00-\ufe0f\U000e0020-\U000e01ef]|\ufe0f\u20e3"
)
_NOT_IN_REASON = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")


def invalid_name(field: str, name: str, why: str) -> InvalidArgumentError:
    return InvalidArgumentError("INVALID_NAME", f"the {field} {name!r} {why}", {"field": field, "name": name})


def is_group(principal: str) -> bool:
    return principal.startswith(GROUP_PREFIX)


def validate_count(reason: str, what: str, given: Sized, most: int) -> None:
    if len(given) > most:
        raise InvalidArgumentError(reason, f"the request has {len(given)} {what}, which exceeds the limit of {most}")


def validate_length(field: str, name: str) -> None:
    if len(name.encode()) > MAX_NAME_BYTES:
        raise invalid_name(field, name, f"exceeds the limit of {MAX_NAME_BYTES} bytes")


def validate_text(field: str, name: str) -> None:
    if not name:
        raise invalid_name(field, name, "is empty")
    validate_length(field, name)
    if _NOT_IN_REASON.search(name) if field == "reason" else _INVISIBLE.search(_NEEDED.sub("", name)):
        raise invalid_name(field, name, "contains an invisible character: remove it")


def validate_group(name: str) -> None:
    validate_text("principal", name)
    if not is_group(name) or name == GROUP_PREFIX:
        raise invalid_name("group", name, f"must start with {GROUP_PREFIX!r}, as in group:engineering")


def validate_role(name: str) -> None:
    validate_text("role name", name)
    if _ID.fullmatch(name):
        raise invalid_name("role name", name, "looks like an ID: choose another name")


def validate_permission(name: str) -> None:
    validate_length("permission name", name)
    if not _PERMISSION.fullmatch(name):
        raise invalid_name(
            "permission name", name, "must start with a letter or digit and contain only letters, digits and ._:-"
        )
    if _ID.fullmatch(name) or name in _RESERVED:
        raise invalid_name("permission name", name, "is reserved or looks like an ID: choose another name")


def refuse_joined(names: Iterable[str], is_known: Callable[[str], bool]) -> None:
    """Refuse a name such as `anna,ben` that nobody has, if somebody has one of its parts."""
    for name in names:
        is_list = re.search(r"[,;|\[]", name) and not is_known(name)
        if is_list and any(is_known(part.strip()) for part in re.split(r'[,;|\[\]"]', name)):
            message = f"{name!r} is treated as a single name, which does not exist: send each name separately"
            raise InvalidArgumentError("NAMES_JOINED", message, {"name": name})
