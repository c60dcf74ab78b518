"""Carrying out the steps of the core by blocking."""

import threading
from collections.abc import Callable
from concurrent import futures
from contextlib import closing, suppress
from typing import TypeVar, cast

import httpx

from ._steps import ClosedError, Fetch, Follow, Outcome, Send, Sleep, Step, Steps, Wait
from ._sync_sender import SyncSender
from ._tls import TlsSource

T = TypeVar("T")


class SyncRunner:
    """The connections and the follower of one process."""

    def __init__(self, transport: httpx.BaseTransport | None, tls: TlsSource) -> None:
        self._sender = SyncSender(transport, tls)
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._follower: threading.Thread | None = None
        self._closing = threading.Event()
        self._is_deferred = False
        self._deferred: list[threading.Thread] = []

    def run(self, steps: Steps[T]) -> T:
        outcome: Outcome = None
        with closing(steps):  # an interrupted attempt must not stay in flight
            while not self._closed.is_set():
                try:
                    step = steps.send(outcome)
                except StopIteration as end:
                    return cast(T, end.value)
                outcome = self._take(step)
        raise ClosedError

    def defer(self, call: Callable[[], Steps[None]], seconds: float) -> None:
        """Make a call in the background after a delay, or when the client closes, unless one is waiting already."""
        with self._lock:
            if self._is_deferred:
                return
            # It is no daemon, so the process waits for it.
            thread = threading.Thread(
                target=self._run_deferred, args=(call, seconds), name="remit-deferred", daemon=False
            )
            with suppress(RuntimeError):  # no thread can start while the interpreter shuts down
                thread.start()
                self._is_deferred = True
                self._deferred = [thread, *filter(threading.Thread.is_alive, self._deferred)]

    def _run_deferred(self, call: Callable[[], Steps[None]], seconds: float) -> None:
        self._closing.wait(seconds)
        with self._lock:
            self._is_deferred = False
        with suppress(ClosedError):
            self.run(call())

    def close(self) -> None:
        self._closing.set()
        for thread in self._deferred:
            thread.join()
        self._closed.set()
        self._sender.close()

    def _take(self, step: Step) -> Outcome:
        match step:
            case Send():
                return self._sender.send(step)
            case Sleep(seconds):
                self._closed.wait(seconds)
            case Wait(lookup, seconds):
                futures.wait([lookup], seconds)
            case Fetch():
                step.rows = step.query()
            case Follow():
                with self._lock:
                    if self._follower is None or not self._follower.is_alive():
                        self._follower = threading.Thread(
                            target=self._follow, args=(step.follower(),), name="remit-follower", daemon=True
                        )
                        self._follower.start()
        return None

    def _follow(self, steps: Steps[None]) -> None:
        with suppress(ClosedError):
            self.run(steps)
