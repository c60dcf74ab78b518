"""Sending one request and blocking, so that its time limit holds as a whole."""

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import closing
from typing import TypeVar

import httpx

from ._answers import MAX_ANSWER_BYTES
from ._http import READ_BYTES, Origin, Reply, ResponseReader
from ._idle import Idle
from ._steps import NoReply, Send
from ._tls import TlsSource

T = TypeVar("T")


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
        plain = socket.create_connection((origin.address, origin.port), _time_left(deadline))
        self._socket: socket.socket | _TlsInMemory = plain
        try:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if origin.is_tls:
                context = tls()
                context.set_alpn_protocols(["http/1.1"])
                if isinstance(context, ssl.SSLContext):
                    plain.settimeout(_time_left(deadline))
                    self._socket = context.wrap_socket(plain, server_hostname=origin.name)
                else:
                    self._socket = _TlsInMemory(plain, context, origin.name, deadline)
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


class _TlsInMemory:
    """A TLS socket for a context from before gevent patched `ssl`, as under `gunicorn --preload`.

    Such a context cannot wrap gevent's sockets. It may be the caller's, so it cannot be created again either.
    """

    def __init__(self, plain: socket.socket, context: ssl.SSLContext, name: str, deadline: float) -> None:
        self._plain, self._deadline = plain, deadline
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=name)
        self._complete(self._tls.do_handshake)
        self._flush()

    def settimeout(self, seconds: float) -> None:
        self._deadline = time.monotonic() + seconds

    def send(self, data: memoryview) -> int:
        count = self._complete(lambda: self._tls.write(data))
        self._flush()
        return count

    def recv(self, size: int) -> bytes:
        try:
            return self._complete(lambda: self._tls.read(size))
        except ssl.SSLEOFError:  # as for an SSLSocket: the HTTP parser detects truncation
            return b""

    def fileno(self) -> int:
        return self._plain.fileno()

    def close(self) -> None:
        self._plain.close()

    def _complete(self, operation: Callable[[], T]) -> T:
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                self._flush()
            self._plain.settimeout(_time_left(self._deadline))
            if data := self._plain.recv(READ_BYTES):
                self._incoming.write(data)
            else:
                self._incoming.write_eof()

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._plain.settimeout(_time_left(self._deadline))
            self._plain.sendall(self._outgoing.read())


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
            # The transport may have read the body. iter_bytes would decompress an unread one without a limit.
            for chunk in response.iter_bytes() if response.is_stream_consumed else response.stream:
                content += chunk
                if len(content) > MAX_ANSWER_BYTES:
                    break
                if time.monotonic() > deadline and not response.is_closed:  # its timeout restarts with each read
                    raise httpx.ReadTimeout("timed out")
            return Reply(response.status_code, bytes(content), response.headers.get("Retry-After", ""))
    except (httpx.TransportError, OSError) as error:
        return NoReply.of(error)
