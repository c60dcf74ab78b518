"""Carrying out the steps of the core with asyncio."""

import asyncio
import threading
from collections.abc import AsyncGenerator, Callable
from contextlib import closing, suppress
from typing import TypeVar, cast

import httpx

from ._async_sender import AsyncSender
from ._steps import ClosedError, Fetch, Follow, Outcome, Send, Sleep, Step, Steps, Wait
from ._tls import TlsSource

T = TypeVar("T")


async def _lifetime_of(sender: AsyncSender) -> AsyncGenerator[None, None]:
    """A loop closes its open generators before it ends. It has no other hook for that."""
    try:
        yield
    finally:
        await sender.close()


class AsyncRunner:
    """The connections and the follower of one process. It serves any number of loops, as tests and Django have them."""

    def __init__(self, transport: httpx.AsyncBaseTransport | None, tls: TlsSource) -> None:
        self._transport = transport
        self._tls = tls
        self._closed = False
        self._senders: dict[asyncio.AbstractEventLoop, tuple[AsyncSender, AsyncGenerator[None, None]]] = {}
        self._lock = threading.Lock()
        self._follower: asyncio.Task[None] | None = None
        self._waiting: asyncio.Task[None] | None = None
        self._deferred: set[asyncio.Task[None]] = set()

    async def run(self, steps: Steps[T]) -> T:
        outcome: Outcome = None
        with closing(steps):  # a cancelled attempt must not stay in flight
            while not self._closed:
                try:
                    step = steps.send(outcome)
                except StopIteration as end:
                    return cast(T, end.value)
                outcome = await self._take(step)
        raise ClosedError

    def defer(self, call: Callable[[], Steps[None]], seconds: float) -> None:
        """Make a call in the background after a delay, or when its loop ends, unless one is waiting already."""
        waiting = self._waiting
        if waiting and not waiting.done() and waiting.get_loop() is asyncio.get_running_loop():
            return
        task = asyncio.create_task(self._run_deferred(call, seconds), name="remit-deferred")
        task.add_done_callback(self._deferred.discard)
        self._deferred.add(task)
        self._waiting = task

    async def _run_deferred(self, call: Callable[[], Steps[None]], seconds: float) -> None:
        try:
            await asyncio.sleep(seconds)
        finally:  # a loop that ends cancels its tasks, and waits for them
            self._waiting = None
            with suppress(ClosedError):
                await self.run(call())

    async def close(self) -> None:
        loop = asyncio.get_running_loop()
        deferred = [task for task in list(self._deferred) if task.get_loop() is loop]
        if deferred:
            await asyncio.wait(deferred)
        self._closed = True
        if self._follower and self._follower.get_loop() is loop:
            self._follower.cancel()
            await asyncio.wait([self._follower])
        if loop in self._senders:
            _, lifetime = self._senders.pop(loop)
            await lifetime.aclose()
        if self._transport:
            await self._transport.aclose()

    async def _take(self, step: Step) -> Outcome:
        match step:
            case Send():
                sender = await self._sender_of_loop()
                return await sender.send(step)
            case Sleep(seconds):
                await asyncio.sleep(seconds)
            case Wait(lookup, seconds):
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(asyncio.wrap_future(lookup), seconds)
            case Fetch():
                step.rows = await step.query()
            case Follow():
                with self._lock:
                    if self._follower is None or self._follower.done() or self._follower.get_loop().is_closed():
                        self._follower = asyncio.create_task(self._follow(step), name="remit-follower")
        return None

    async def _follow(self, step: Follow) -> None:
        with suppress(ClosedError):
            await self.run(step.follower())

    async def _sender_of_loop(self) -> AsyncSender:
        loop = asyncio.get_running_loop()
        if loop not in self._senders:
            for other in list(self._senders):
                if other.is_closed():
                    self._senders.pop(other, None)
            sender = AsyncSender(self._transport, self._tls)
            lifetime = _lifetime_of(sender)
            self._senders[loop] = sender, lifetime
            await anext(lifetime)
        return self._senders[loop][0]
