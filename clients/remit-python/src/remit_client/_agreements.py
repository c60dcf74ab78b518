"""Counts the comparisons that an authorizer has made from memory, so that `remit mismatches` includes them."""

import threading

REPORT_DELAY = 0.1  # collects those of a page into one call
REPORT_TIMEOUT = 0.5


class Agreements:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._count = 0

    def add(self, count: int) -> None:
        with self._lock:
            self._count += count

    def take(self) -> int:
        with self._lock:
            count = self._count
            self._count = 0
        return count
