"""Sending one request and blocking, so that its time limit holds as a whole."""

import socket
import time
from contextlib import closing

import httpx

from ._answers import MAX_ANSWER_BYTES
from ._http import READ_BYTES, Origin, Reply, ResponseReader
from ._idle import Idle
from ._steps import NoReply, Send
from ._tls import TlsSource


class SyncSender:
    """Sends with the caller's transport, or else with connections of its own."""

    def __init__(self, transport: httpx.BaseTransport | None, tls: TlsSource) -> None:
        self._transport = transport
        self._tls = tls
        self._idle: Idle[_Connection] = Idle()

    def send(self, step: Send) -> Reply | NoReply:
        origin, deadline = step.request.origin, time.monotonic() + step.seconds
        if self._transport:
            return _send_with(self._transport, step.request.as_httpx(step.seconds), deadline)
        connection = self._idle.take(origin)
        try:
            connection = connection or _Connection(origin, self._tls, deadline)
            return connection.exchange(step.request.encode(), deadline)
        except OSError as error:
            return NoReply.of(error, maybe_sent=connection is not None)
        finally:
            if connection:
                self._idle.release(origin, connection)

    def close(self) -> None:
        self._idle.close()
        if self._transport:
            self._transport.close()


class _Connection:
    """Each read and write gets only the time that is left, so that a response cannot drip for ever."""

    def __init__(self, origin: Origin, tls: TlsSource, deadline: float) -> None:
        self.is_reusable = False
        self._reader = ResponseReader()
        self._socket = socket.create_connection((origin.address, origin.port), _time_left(deadline))
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if origin.is_tls:
                context = tls()
                context.set_alpn_protocols(["http/1.1"])
                self._socket.settimeout(_time_left(deadline))
                self._socket = context.wrap_socket(self._socket, server_hostname=origin.name)
        except BaseException:
            self.close()
            raise

    def exchange(self, request: bytes, deadline: float) -> Reply:
        self.is_reusable = False
        unsent = memoryview(request)
        while unsent:
            self._socket.settimeout(_time_left(deadline))
            try:
                unsent = unsent[self._socket.send(unsent) :]
            except OSError:
                break  # a server may reject a request without reading all of it, and its response says why
        while True:
            self._socket.settimeout(_time_left(deadline))
            if reply := self._reader.feed(self._socket.recv(READ_BYTES)):
                self.is_reusable = self._reader.keep_alive and not unsent
                return reply

    def fileno(self) -> int:
        return self._socket.fileno()

    def close(self) -> None:
        self._socket.close()


def _time_left(deadline: float) -> float:
    seconds = deadline - time.monotonic()
    if seconds <= 0:
        raise TimeoutError("timed out")
    return seconds


def _send_with(transport: httpx.BaseTransport, request: httpx.Request, deadline: float) -> Reply | NoReply:
    try:
        with closing(transport.handle_request(request)) as response:
            assert isinstance(response.stream, httpx.SyncByteStream)
            content = bytearray()
            for chunk in response.stream:
                content += chunk
                if len(content) > MAX_ANSWER_BYTES:
                    break
                if time.monotonic() > deadline and not response.is_closed:  # its timeout restarts with each read
                    raise httpx.ReadTimeout("timed out")
            return Reply(response.status_code, bytes(content))
    except (httpx.TransportError, OSError) as error:
        return NoReply.of(error)
