"""Sending one request with asyncio, so that its time limit holds as a whole."""

import asyncio
from collections import defaultdict
from contextlib import aclosing
from dataclasses import replace
from typing import cast

import httpx

from ._answers import MAX_ANSWER_BYTES
from ._http import READ_BYTES, Origin, Reply, Request, ResponseReader
from ._idle import Idle
from ._slots import Slots
from ._steps import NoReply, Send
from ._tls import TlsSource

# More would only share the same core, until all of them are too late.
MAX_REQUESTS_PER_NODE = 32
# httpx gets a moment to end an attempt itself. If it is cancelled in a TLS handshake, it does not close the socket.
GRACE_SECONDS = 0.01

_UNSENT = NoReply("the request waited in the client's queue", maybe_sent=False, is_of_queue=True)


class AsyncSender:
    """Sends with the caller's transport, or else with connections of its own. It serves one event loop."""

    def __init__(self, transport: httpx.AsyncBaseTransport | None, tls: TlsSource) -> None:
        self._transport = transport
        self._tls = tls
        self._idle: Idle[_Connection] = Idle()
        self._slots: dict[Origin, Slots] = defaultdict(lambda: Slots(MAX_REQUESTS_PER_NODE))
        self._is_closed = False

    async def send(self, step: Send) -> Reply | NoReply:
        if step.queue_seconds is None:
            return await self._attempt(step.request, step.seconds)
        slots = self._slots[step.request.origin]
        if slots.take():
            try:
                return await self._attempt(step.request, step.seconds)
            finally:
                slots.release()

        clock = asyncio.get_running_loop().time
        deadline = clock() + step.queue_seconds
        if not await slots.wait(step.queue_seconds):
            return _UNSENT
        try:
            seconds = min(step.seconds, deadline - clock())
            if seconds <= 0 or self._is_closed or step.should_move():
                return _UNSENT
            outcome = await self._attempt(step.request, seconds)
            if isinstance(outcome, NoReply) and seconds < step.seconds and clock() >= deadline - GRACE_SECONDS:
                return replace(outcome, is_of_queue=True)  # the queue left the node too little time
            return outcome
        finally:
            slots.release()

    async def _attempt(self, request: Request, seconds: float) -> Reply | NoReply:
        origin = request.origin
        connection = self._idle.take(origin)

        async def exchange() -> Reply | NoReply:
            nonlocal connection
            if self._transport:
                return await _send_with(self._transport, request.as_httpx(seconds))
            connection = connection or await self._connect(origin)
            try:
                return await connection.exchange(request.encode(), seconds)
            finally:
                self._idle.release(origin, connection)

        try:
            if connection:  # only the exchange waits, and its timer is cheaper than the task of wait_for
                return await exchange()
            await asyncio.sleep(0)  # the rest of a burst starts first, so that it does not use up this attempt's time
            return await asyncio.wait_for(exchange(), seconds + GRACE_SECONDS)
        except asyncio.TimeoutError:
            return NoReply("timed out", maybe_sent=bool(connection or self._transport))
        except (httpx.TransportError, OSError) as error:
            return NoReply.of(error, maybe_sent=bool(connection or self._transport))

    async def close(self) -> None:
        self._is_closed = True
        self._idle.close()
        await asyncio.sleep(0)  # the loop closes the sockets in its next iteration

    async def _connect(self, origin: Origin) -> "_Connection":
        tls, name = (self._tls(), origin.name) if origin.is_tls else (None, None)
        if tls:
            tls.set_alpn_protocols(["http/1.1"])
        _, connection = await asyncio.get_running_loop().create_connection(
            _Connection if tls else _BufferedConnection, origin.address, origin.port, ssl=tls, server_hostname=name
        )
        return connection


class _Connection(asyncio.Protocol):
    def __init__(self) -> None:
        self.is_reusable = False
        self._loop = asyncio.get_running_loop()
        self._reader = ResponseReader()
        self._outcome: asyncio.Future[Reply | NoReply] | None = None
        self._is_closed = False

    async def exchange(self, request: bytes, seconds: float) -> Reply | NoReply:
        self.is_reusable = False
        if self._is_closed or self._transport.is_closing():
            return NoReply("the server closed the connection", maybe_sent=False)
        self._outcome = self._loop.create_future()
        self._transport.write(request)
        timer = self._loop.call_later(seconds, self._fail, TimeoutError("timed out"))
        try:
            return await self._outcome
        finally:
            timer.cancel()
            self._outcome = None

    def fileno(self) -> int:
        return self._descriptor

    def close(self) -> None:
        if not self._is_closed:
            self.is_reusable, self._is_closed = False, True
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._descriptor: int = transport.get_extra_info("socket").fileno()

    def data_received(self, data: bytes | memoryview) -> None:
        if self._outcome is None or self._outcome.done():
            self.close()
            return
        try:
            if reply := self._reader.feed(data):
                self.is_reusable = self._reader.keep_alive and not self._transport.get_write_buffer_size()
                self._outcome.set_result(reply)
        except ConnectionError as error:
            self._fail(error)

    def eof_received(self) -> None:
        self.data_received(b"")

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_closed = True
        self._fail(exc or ConnectionError("the server closed the connection"))

    def _fail(self, error: Exception) -> None:
        self.is_reusable = False
        if self._outcome and not self._outcome.done():
            self._outcome.set_result(NoReply.of(error))


class _BufferedConnection(_Connection, asyncio.BufferedProtocol):
    """Saves an allocation per read. Not for TLS, where asyncio fills the buffer once at EOF and drops the rest."""

    def __init__(self) -> None:
        super().__init__()
        self._buffer = memoryview(bytearray(READ_BYTES))

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.data_received(self._buffer[:nbytes])


async def _send_with(transport: httpx.AsyncBaseTransport, request: httpx.Request) -> Reply:
    async with aclosing(await transport.handle_async_request(request)) as response:
        assert isinstance(response.stream, httpx.AsyncByteStream)
        content = bytearray()
        async for chunk in response.aiter_bytes() if response.is_stream_consumed else response.stream:
            content += chunk
            if len(content) > MAX_ANSWER_BYTES:
                break
        return Reply(response.status_code, bytes(content), response.headers.get("Retry-After", ""))
