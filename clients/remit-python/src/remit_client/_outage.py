"""Decides when checks fail at once, because every node has been unavailable for a while. It does no I/O."""

import math
import threading
from collections.abc import Callable, Collection, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto

from ._errors import RemitError, error_of

DEFAULT_THRESHOLD = 5.0
PROBE_INTERVAL = 1.0
EVIDENCE_SECONDS = 2.0

caller_fails_fast: ContextVar[bool] = ContextVar("remit_caller_fails_fast", default=False)
"""An authorization sets it for its calls, which go through the public methods of a client that others share."""


class _Phase(Enum):
    NONE = auto()
    BEGUN = auto()
    CONFIRMED = auto()
    DOUBTED = auto()  # confirmed, but by evidence that is too old


class Outage:
    def __init__(self, threshold: float, clock: Callable[[], float]) -> None:
        self._threshold = threshold
        self._clock = clock
        self._lock = threading.Lock()
        self._phase = _Phase.NONE
        self._failed: set[Hashable] = set()
        self._error = RemitError("", "")
        self._began = -math.inf
        self._last_failure = -math.inf
        self._last_attempt_end = -math.inf
        self._last_probe = -math.inf
        self._attempts = 0
        self._probes = 0

    @property
    def is_confirmed(self) -> bool:
        return self._phase in (_Phase.CONFIRMED, _Phase.DOUBTED)

    def error(self) -> RemitError:
        """Return a copy of the latest error, because an exception collects the tracebacks of all who raise it."""
        latest = self._error
        return error_of(latest.code, latest.reason, latest.message, latest.metadata)

    def would_reject(self) -> bool:
        """Return whether a call would fail at once. It starts no probe."""
        with self._lock:
            return self._rejects(self._clock())

    @contextmanager
    def admit(self) -> Iterator[bool]:
        """Surround a call, and yield whether it is a probe. Raise the latest error if it must fail at once."""
        with self._lock:
            now = self._clock()
            if self._rejects(now):
                raise self.error()
            is_probe = self.is_confirmed
            if is_probe:
                if self._is_evidence_old(now):
                    self._phase = _Phase.DOUBTED
                self._last_probe = now
                self._probes += 1
        try:
            yield is_probe
        finally:
            if is_probe:
                with self._lock:
                    self._probes -= 1

    @contextmanager
    def attempt(self) -> Iterator[None]:
        with self._lock:
            if self._is_forgotten(self._clock()):
                self._phase = _Phase.NONE
                self._failed.clear()
            self._attempts += 1
        try:
            yield
        finally:
            with self._lock:
                self._attempts -= 1
                self._last_attempt_end = self._clock()

    def answered(self, node: Hashable) -> None:
        with self._lock:
            self._failed.discard(node)
            self._phase = _Phase.NONE

    def failed(self, node: Hashable, nodes: Collection[Hashable], error: RemitError) -> None:
        with self._lock:
            now = self._clock()
            self._failed.add(node)
            self._failed.intersection_update(nodes)
            self._error = error_of(error.code, error.reason, error.message, error.metadata)
            self._last_failure = now
            if self._phase is _Phase.DOUBTED:
                self._phase = _Phase.CONFIRMED
            elif self._phase is _Phase.NONE and self._failed.issuperset(nodes):
                self._phase = _Phase.BEGUN
                self._began = now
            elif self._phase is _Phase.BEGUN and now - self._began >= self._threshold:
                self._phase = _Phase.CONFIRMED
                self._last_probe = now

    def _rejects(self, now: float) -> bool:
        if self._phase is not _Phase.CONFIRMED or self._is_evidence_old(now):
            return False
        return self._probes > 0 or now - self._last_probe < PROBE_INTERVAL

    def _is_forgotten(self, now: float) -> bool:
        """Only idle time counts. Otherwise a worker that waits for a hung node would never confirm the outage."""
        return self._phase is _Phase.BEGUN and self._attempts == 0 and now - self._last_attempt_end >= self._threshold

    def _is_evidence_old(self, now: float) -> bool:
        return self._attempts == 0 and now - self._last_failure >= EVIDENCE_SECONDS
