"""HTTP/1.1 messages on the client's own connections. httpx would take several times as long as the node."""

from dataclasses import dataclass
from typing import NamedTuple

import httptools
import httpx

from ._answers import MAX_ANSWER_BYTES

READ_BYTES = 64 << 10
MAX_HEADER_BYTES = 100 << 10


class Origin(NamedTuple):
    """What requests have in common that can share a connection."""

    address: str
    port: int
    name: str  # which the certificate must have
    is_tls: bool


@dataclass(slots=True)
class Request:
    """The method and the headers must be valid already: they are sent as they are."""

    origin: Origin
    method: str
    url: httpx.URL
    headers: dict[str, str]
    content: bytes = b""

    def encode(self) -> bytes:
        headers = "\r\n".join(map(": ".join, self.headers.items())).encode()
        return b"%b %b HTTP/1.1\r\n%b\r\n\r\n%b" % (self.method.encode(), self.url.raw_path, headers, self.content)

    def as_httpx(self, seconds: float) -> httpx.Request:
        extensions = {"sni_hostname": self.origin.name, "timeout": httpx.Timeout(seconds).as_dict()}
        return httpx.Request(self.method, self.url, content=self.content, headers=self.headers, extensions=extensions)


@dataclass(slots=True)
class Reply:
    status: int
    content: bytes
    retry_after: str = ""


class ResponseReader:
    """Collects the responses of one connection from llhttp, which calls the `on_` methods."""

    def __init__(self) -> None:
        self.keep_alive = False
        self._parser = httptools.HttpResponseParser(self)
        self._reply: Reply | None = None
        self._reset()

    def feed(self, data: bytes | memoryview) -> Reply | None:
        """Take received bytes, or none at EOF. Return the response once it is complete, or exceeds the size limit."""
        self.keep_alive = False
        if not data:
            if self._status < 200 or self._is_framed:
                raise ConnectionError("the connection was closed before the response was complete")
            return self._take()
        self._header_bytes += len(data)
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            self.keep_alive = False
            if not self._reply:
                raise ConnectionError(f"invalid HTTP response: {error}") from error
        if self._header_bytes > MAX_HEADER_BYTES:
            raise ConnectionError(f"the response headers exceed {MAX_HEADER_BYTES} bytes")
        if len(self._content) > MAX_ANSWER_BYTES:
            return self._take()
        reply, self._reply = self._reply, None
        return reply

    def on_message_begin(self) -> None:
        if self._reply:  # it must never be taken for the response to the next request
            raise ConnectionError("unsolicited response")

    def on_header(self, name: bytes, value: bytes) -> None:
        name = name.lower()
        if name in (b"content-length", b"transfer-encoding"):
            self._is_framed = True
        elif name == b"retry-after":
            self._retry_after = value.decode("latin-1")

    def on_headers_complete(self) -> None:
        self._status = self._parser.get_status_code()

    def on_body(self, chunk: bytes) -> None:
        self._content += chunk
        self._header_bytes = 0

    def on_message_complete(self) -> None:
        if self._status >= 200:  # others are interim responses
            self.keep_alive = self._parser.should_keep_alive()
            self._reply = self._take()

    def _take(self) -> Reply:
        reply = Reply(self._status, bytes(self._content), self._retry_after)
        self._reset()
        return reply

    def _reset(self) -> None:
        self._status = 0
        self._retry_after = ""
        self._content = bytearray()
        self._header_bytes = 0  # since the last byte of the body, so that trailers are bounded too
        self._is_framed = False  # otherwise EOF ends the body
