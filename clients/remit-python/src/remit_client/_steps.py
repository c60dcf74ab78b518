"""What the core asks `Remit` and `AsyncRemit` to do.

The core never waits itself. Its calls are generators that yield these steps, so both clients share all logic.
"""

from collections.abc import Callable, Generator, Iterable
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

import httpx

from ._http import Reply, Request

T = TypeVar("T")


@dataclass(slots=True)
class Send:
    """Send a request, and read all of the answer within so many seconds. It comes to a `Reply` or to `NoReply`."""

    request: Request
    seconds: float
    queue_seconds: float | None = None
    """What is left of the call, for the queue and the attempt together. Without it, the request is not queued."""
    should_move: Callable[[], bool] = lambda: False
    """Whether a request that was queued had better go to another node by now."""


@dataclass(frozen=True)
class Sleep:
    seconds: float


@dataclass(frozen=True)
class Wait:
    """Wait until a lookup is done, for so many seconds at most."""

    lookup: Future[None]
    seconds: float


@dataclass(frozen=True)
class Follow:
    """Run the follower of the cache in the background, unless it runs already."""

    follower: Callable[[], "Steps[None]"]


@dataclass
class Fetch:
    """Run a query of the application, and store its result in `rows`."""

    query: Callable[[], Any]
    rows: Iterable[Any] = ()


@dataclass(frozen=True)
class NoReply:
    cause: str
    maybe_sent: bool = True
    is_of_queue: bool = False  # so it says nothing about the node
    retry_after: float | None = None  # the seconds that a proxy asks for
    is_throttled: bool = False  # a proxy's 429, which says nothing about an outage

    @classmethod
    def of(cls, error: Exception, *, maybe_sent: bool = True) -> "NoReply":
        unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout)
        return cls(str(error) or type(error).__name__, maybe_sent=maybe_sent and not unsent)


Step: TypeAlias = Send | Sleep | Wait | Follow | Fetch
Outcome: TypeAlias = Reply | NoReply | None
Steps: TypeAlias = Generator[Step, Outcome, T]


class ClosedError(RuntimeError):
    """A step was to be taken for a client that is closed."""

    def __str__(self) -> str:
        return "the remit client is closed: create a new one"
