"""The result of `where`."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from ._errors import InvalidArgumentError
from ._questions import as_names
from ._resources import WILDCARD, ancestors, covers, nearest_closed, parse, segments


@dataclass(frozen=True, init=False)
class Where:
    """The resources on and below which a subject has a permission. A `*` segment matches any single segment.

    Inside a resource listed in `closed`, only entries that start with that resource apply, so `resources` alone
    overstates the access. Use `covers`, or build a query filter with `remit_client.sqlalchemy.covered` or
    `remit_client.django.covered`.
    """

    resources: tuple[str, ...]
    closed: frozenset[str]

    def __init__(self, resources: Iterable[str] = (), closed: Iterable[str] = ()) -> None:
        patterns = dict.fromkeys(parse(pattern, wildcards=True) for pattern in as_names(resources))
        object.__setattr__(self, "resources", tuple(patterns))
        object.__setattr__(self, "closed", frozenset(map(parse, as_names(closed))))

    def covers(self, resource: str) -> bool:
        """Return whether the subject has the permission on a resource. An invalid resource is never covered."""
        try:
            uri = parse(resource)
        except InvalidArgumentError:
            return False
        matching = [above for above in (*ancestors(uri), "/") if above in self._plain]
        names = segments(uri)
        for shape in self._shapes:
            pattern = "/" + "/".join(WILDCARD if is_wild else name for is_wild, name in zip(shape, names, strict=False))
            if pattern in self._with_wildcards:
                matching.append(pattern)
        closed = nearest_closed(uri, self.closed)
        return any(covers(closed, pattern) for pattern in matching)

    @cached_property
    def _plain(self) -> frozenset[str]:
        return frozenset(self.resources) - self._with_wildcards

    @cached_property
    def _with_wildcards(self) -> frozenset[str]:
        return frozenset(pattern for pattern in self.resources if WILDCARD in pattern)

    @cached_property
    def _shapes(self) -> set[tuple[bool, ...]]:
        """Which segments are wildcards. A resource can match only one pattern of each shape."""
        return {tuple(name == WILDCARD for name in segments(pattern)) for pattern in self._with_wildcards}
