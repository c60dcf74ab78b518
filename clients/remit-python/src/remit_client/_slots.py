"""The queue in which a burst of requests waits for a connection to a node."""

import asyncio
from collections import deque


class Slots:
    """A FIFO semaphore with a timeout, for one event loop. `asyncio.wait_for` would cost a task for each waiter."""

    def __init__(self, count: int) -> None:
        self._free = count
        self._waiters: deque[asyncio.Future[bool]] = deque()

    def take(self) -> bool:
        """Take a slot if one is free."""
        if not self._free:
            return False
        self._free -= 1
        return True

    async def wait(self, seconds: float) -> bool:
        """Wait for a slot after `take` has failed, and return whether one was handed over in time."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[bool] = loop.create_future()
        self._waiters.append(waiter)
        timer = loop.call_later(seconds, _settle, waiter, False)
        try:
            return await waiter
        except asyncio.CancelledError:
            if waiter.done() and not waiter.cancelled() and waiter.result():
                self.release()
            raise
        finally:
            timer.cancel()

    def release(self) -> None:
        while self._waiters:
            if _settle(self._waiters.popleft(), True):
                return
        self._free += 1


def _settle(waiter: asyncio.Future[bool], result: bool) -> bool:
    if waiter.done():
        return False
    waiter.set_result(result)
    return True
