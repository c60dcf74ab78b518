"""The framing of responses, as nodes and proxies send them."""

import pytest

from remit_client._http import MAX_HEADER_BYTES, Reply, ResponseReader

OK = b"HTTP/1.1 200 OK\r\n"
SIZED = OK + b"Content-Length: 2\r\n\r\n{}"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n"


def read(reader, data, size):
    parts = [data[i : i + size] for i in range(0, len(data), size)]
    return next(filter(None, map(reader.feed, [*parts, b""])))


@pytest.mark.parametrize("size", [1, 1000])
@pytest.mark.parametrize(
    ("data", "keep_alive"),
    [
        (SIZED, True),
        (CHUNKED + b"Trailer: x\r\n\r\n", True),
        (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\n" + SIZED, True),
        (SIZED.replace(OK, OK + b"Connection: close\r\n"), False),
        (OK + b"\r\n{}", False),
    ],
)
def test_complete_responses(data, keep_alive, size):
    reader = ResponseReader()
    assert read(reader, SIZED, size) == read(reader, data, size) == Reply(200, b"{}")
    assert reader.keep_alive == keep_alive


@pytest.mark.parametrize("surplus", [b"H", b"x", SIZED.replace(b"{}", b"[]")])
def test_bytes_after_a_response_end_the_connection(surplus):
    reader = ResponseReader()
    assert reader.feed(SIZED + surplus) == Reply(200, b"{}")
    assert not reader.keep_alive


BROKEN = {
    "empty": (b"", "closed before"),
    "truncated headers": (OK, "closed before"),
    "truncated body": (SIZED[:-1], "closed before"),
    "truncated chunks": (CHUNKED, "closed before"),
    "another protocol": (b"SSH-2.0\r\n", "invalid HTTP"),
    "upgrade": (b"HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n", "invalid HTTP"),
    "endless header": (OK + b"X: " + b"x" * MAX_HEADER_BYTES, "headers exceed"),
    "endless trailer": (CHUNKED + b"X: " + b"x" * 2 * MAX_HEADER_BYTES, "headers exceed"),
}


@pytest.mark.parametrize(("data", "message"), BROKEN.values(), ids=list(BROKEN))
def test_broken_responses(data, message):
    with pytest.raises(ConnectionError, match=message):
        read(ResponseReader(), data, 1000)
