"""Carrying out the steps of the core by blocking."""

import threading
from concurrent import futures
from contextlib import suppress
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

    def run(self, steps: Steps[T]) -> T:
        outcome: Outcome = None
        while not self._closed.is_set():
            try:
                step = steps.send(outcome)
            except StopIteration as end:
                return cast(T, end.value)
            outcome = self._take(step)
        raise ClosedError

    def close(self) -> None:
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
