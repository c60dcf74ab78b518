"""The decision cache, and the follower that invalidates it."""

import logging
import math
import threading
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass

from ._answers import field, token_in
from ._attempts import Attempts, Call, is_worth_retry
from ._errors import RemitError
from ._settings import DEFAULT_TIMEOUT
from ._steps import Sleep, Steps
from ._tokens import Freshness, Token

AWAIT_CHANGE = "/history-service/v1/change"
MIN_AGE = 0.1
MAX_QUESTION_BYTES = 16 << 10
LONGEST_WAIT = 10.0
PAUSE_AFTER_CHANGE = 0.2
PAUSE_AFTER_ERROR = 1.0

logger = logging.getLogger("remit_client")


@dataclass(frozen=True)
class Cache:
    """Cache settings. Cached decisions reflect every write acknowledged more than `max_age` seconds ago."""

    max_age: float
    _: KW_ONLY
    max_entries: int = 10_000

    def __post_init__(self) -> None:
        if not MIN_AGE <= self.max_age < math.inf:
            raise ValueError(f"invalid max_age {self.max_age!r}: expected at least {MIN_AGE} seconds")
        if self.max_entries < 1:
            raise ValueError(f"invalid max_entries {self.max_entries!r}: expected at least 1")


class CachedAnswers:
    """Answers by the keys of their questions. All hold at the follower's place, the token of its last answer."""

    def __init__(self, settings: Cache, attempts: Attempts, clock: Callable[[], float]) -> None:
        self._settings = settings
        self._attempts = attempts
        self._clock = clock
        self._lock = threading.Lock()
        self._answers: OrderedDict[str, bool] = OrderedDict()
        self._place: Token | None = None
        self._confirmed_at = -math.inf
        self._was_asked = False

    def get(self, questions: list[str], freshness: Freshness) -> tuple[list[bool | None], Freshness]:
        """Return the answers that are known, and what to send the other questions with."""
        with self._lock:
            self._was_asked = True
            if self._place is None or not freshness.is_met_by(self._place):
                return [None] * len(questions), freshness
            at_place = Freshness(self._place, mapping=freshness.mapping)
            is_fresh = self._clock() - self._confirmed_at < self._settings.max_age
            return [self._answers.get(q) if is_fresh else None for q in questions], at_place

    def put(self, question: str, allowed: bool, token: Token) -> None:
        with self._lock:
            # An older answer may be from before a change for which the cache was emptied already.
            if self._place and token.includes(self._place) and len(question) <= MAX_QUESTION_BYTES:
                self._answers[question] = allowed
                if len(self._answers) > self._settings.max_entries:
                    self._answers.popitem(last=False)

    def follow(self) -> Steps[None]:
        """Ask for changes, for as long as questions come."""
        wait = min(self._settings.max_age / 3, LONGEST_WAIT)
        while True:
            self._was_asked = False
            began = self._clock()
            try:
                changed = yield from self._await_change(wait)
                pause = min(wait, PAUSE_AFTER_CHANGE) if changed else wait
            except RemitError as error:
                logger.warning("the cache cannot watch for changes, so checks bypass it: %s", error)
                pause = max(wait, PAUSE_AFTER_ERROR)
                if not is_worth_retry(error):
                    with self._lock:
                        self._answers.clear()
                        self._place = None
            # Also before it ends, so that the next follower does not begin too soon.
            yield Sleep(max(began + pause - self._clock(), 0))
            if not self._was_asked:
                return

    def _await_change(self, wait: float) -> Steps[bool]:
        fields = {"after": str(self._place or ""), "wait_ms": int(wait * 1000)}
        call = Call(AWAIT_CHANGE, fields, "GET", extra_seconds=wait, is_poll=True)
        answer = yield from self._attempts.make(call, self._clock() + DEFAULT_TIMEOUT + wait)
        changed, place = field(answer.message, "changed", bool), token_in(answer.message)
        with self._lock:
            if changed:
                self._answers.clear()
            self._place, self._confirmed_at = place, answer.sent_at
        return changed
