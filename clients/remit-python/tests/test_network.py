"""Both clients against real sockets on this machine."""

import asyncio
import os
import selectors
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx
import pytest
import trustme

from remit_client import AsyncRemit, Cache, InternalError, Remit, UnavailableError
from world import KEY, NO, YES, ok, token

PATIENCE = 30  # seconds, for what takes far less


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.callers.append(self.client_address)
        self.server.latest = self.connection
        with suppress(OSError):
            for chunk in self.server.answer():
                self.wfile.write(chunk)

    def do_GET(self):
        self.wfile.write(response(ok(changed=False).content))

    def log_message(self, *_):
        pass


def response(content):
    return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(content), content)


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, *_):
        pass


@pytest.fixture
def serve():
    servers = []

    def start(answer=lambda: [response(YES.content)], certificate=None):
        server = Server(("127.0.0.1", 0), Handler)
        server.answer, server.callers, server.url = answer, [], f"http://127.0.0.1:{server.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            certificate.configure_cert(context)
            server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        servers.append(server)
        return server

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.fixture(params=["sync", "async"])
def connect(request):
    """Returns a function that makes a client, and returns its calls as plain functions."""
    loop, clients = asyncio.new_event_loop(), []

    def make(url, timeout=PATIENCE, **settings):
        client = (Remit if request.param == "sync" else AsyncRemit)(url, key=KEY, timeout=timeout, **settings)
        clients.append(client)

        def call(name="check", args=("anna", "read", "/a"), **options):
            result = getattr(client, name)(*args, **options)
            return result if request.param == "sync" else loop.run_until_complete(result)

        return call

    yield make
    for client in clients:
        client.close() if request.param == "sync" else loop.run_until_complete(client.aclose())
    assert "remit-follower" not in [task.get_name() for task in asyncio.all_tasks(loop)]
    loop.run_until_complete(loop.shutdown_asyncgens())
    loop.close()


@pytest.fixture
def names(monkeypatch):
    """Addresses by name. An event in their place holds the lookup up."""
    known, real = {}, socket.getaddrinfo

    def getaddrinfo(host, *args, **kwargs):
        addresses = known.get(host, [host])
        if isinstance(addresses, threading.Event):
            addresses.wait(PATIENCE)
            raise socket.gaierror("too late")
        return [entry for address in addresses for entry in real(address, *args, **kwargs)]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    return known


def assert_gives_up_in_time(call):
    began = time.monotonic()
    with pytest.raises(UnavailableError, match="NO_ANSWER"):
        call()
    assert time.monotonic() - began < PATIENCE / 2


@pytest.mark.parametrize("start", [b"HTTP/1.1 200 OK\r\nX-Slow: ", b"HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\n"])
def test_the_deadline_holds_for_an_answer_that_drips(serve, connect, start):
    def drip():
        yield start
        for _ in range(PATIENCE * 50):
            time.sleep(0.02)
            yield b"x"

    assert_gives_up_in_time(connect(serve(drip).url, timeout=0.2))


def test_the_deadline_holds_for_a_lookup_that_hangs(connect, names):
    names["remit.test"] = released = threading.Event()
    assert_gives_up_in_time(connect("http://remit.test", insecure=True, timeout=0.1))
    released.set()


def test_an_endless_answer_is_cut_off(serve, connect, monkeypatch):
    for module in ("_http", "_attempts"):
        monkeypatch.setattr(f"remit_client.{module}.MAX_ANSWER_BYTES", 100_000)

    def flood():
        yield b"HTTP/1.1 200 OK\r\n\r\n" + YES.content
        while True:
            yield b" " * 10_000

    with pytest.raises(InternalError, match="exceeds"):
        connect(serve(flood).url)()


def test_a_name_fails_over_from_an_address_that_accepts_and_hangs(serve, connect, names, tmp_path, monkeypatch):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    monkeypatch.setenv("REMIT_TLS_CA", str(tmp_path / "ca.pem"))
    monkeypatch.setattr("remit_client._attempts.ATTEMPT_SECONDS", 0.2)
    server = serve(certificate=authority.issue_cert("remit.test"))
    names["remit.test"] = ["127.0.0.1", "127.0.0.2"]
    with socket.create_server(("127.0.0.2", server.server_port)) as hanging:
        check = connect(f"https://remit.test:{server.server_port}")
        assert all(check() for _ in range(4))
        hanging.settimeout(PATIENCE)
        hanging.accept()[0].close()  # it was asked


def test_the_certificate_has_to_have_the_name(serve, connect, names):
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    authority.configure_trust(context)
    server = serve(certificate=authority.issue_cert("127.0.0.1", "other.test"))
    names["remit.test"] = ["127.0.0.1"]
    assert connect(f"https://127.0.0.1:{server.server_port}", ca=context)()
    server.callers.clear()
    assert_gives_up_in_time(connect(f"https://remit.test:{server.server_port}", ca=context, timeout=0.3))
    assert server.callers == []


def test_new_connections_follow_the_ca_file(serve, connect, names, tmp_path, monkeypatch):
    old, new = trustme.CA(), trustme.CA()
    old_pem, new_pem, file = old.cert_pem.bytes(), new.cert_pem.bytes(), tmp_path / "ca.pem"
    closing = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(YES.content)
    server = serve(lambda: [closing + YES.content], certificate=old.issue_cert("remit.test"))
    names["remit.test"] = ["127.0.0.1"]
    file.write_bytes(old_pem)
    monkeypatch.chdir(tmp_path)
    check = connect(f"https://remit.test:{server.server_port}", ca="ca.pem")
    monkeypatch.chdir("/")
    assert check()

    def assert_rejects(certificate):
        certificate.configure_cert(server.socket.context)
        server.callers.clear()
        with pytest.raises(UnavailableError):
            check(timeout=0.2)
        assert server.callers == []

    file.write_bytes(old_pem + new_pem)
    new.issue_cert("remit.test").configure_cert(server.socket.context)
    assert check()
    for partial in b"", old_pem[:100], old_pem + new_pem[:7], old_pem + new_pem[:100], old_pem + new_pem[:-3]:
        file.write_bytes(partial)
        assert check()
    file.unlink()
    assert check()
    assert_rejects(trustme.CA().issue_cert("remit.test"))
    file.write_bytes(new_pem)
    assert_rejects(old.issue_cert("remit.test"))
    assert_rejects(new.issue_cert("other.test"))


def test_proxies_of_the_environment_are_ignored(serve, connect, monkeypatch):
    server, proxy = serve(), serve()
    monkeypatch.setenv("ALL_PROXY", proxy.url)
    monkeypatch.setenv("NO_PROXY", "")
    assert connect(server.url)()
    assert proxy.callers == []


def test_a_write_that_could_not_connect_has_not_happened(connect):
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        call = connect(f"http://127.0.0.1:{bound.getsockname()[1]}", timeout=0.2)
        with pytest.raises(UnavailableError, match="NO_ANSWER"):
            call("remove_principal", ["anna"])


def test_a_write_without_an_answer_may_have_happened(serve, connect):
    def drip():
        for byte in b"HTTP/1.1 200 OK\r\nX-Slow: " + b"x" * PATIENCE * 50:
            time.sleep(0.02)
            yield bytes([byte])

    server = serve(drip)
    call = connect(server.url, timeout=0.2)
    while not server.callers:  # a busy machine may not get so far in time
        with pytest.raises(UnavailableError) as raised:
            call("remove_principal", ["anna"])
        if raised.value.reason == "OUTCOME_UNKNOWN":
            return
    pytest.fail(f"the node has the write, and the client says {raised.value}")


def test_the_follower_lets_the_cache_answer(serve, connect):
    server = serve()
    check = connect(server.url, cache=Cache(max_age=PATIENCE))
    deadline, questions = time.monotonic() + PATIENCE, 0
    while len(server.callers) >= questions:
        assert time.monotonic() < deadline
        questions += check()


@pytest.mark.parametrize(("idle_seconds", "connections"), [(1000, 1), (0, 3)])
def test_a_connection_is_used_again_unless_it_was_idle_for_long(serve, connect, monkeypatch, idle_seconds, connections):
    monkeypatch.setattr("remit_client._idle.IDLE_SECONDS", idle_seconds)
    monkeypatch.setattr("remit_client._attempts.ATTEMPT_SECONDS", PATIENCE)
    server = serve()
    check = connect(server.url)
    assert all(check() for _ in range(3))
    assert len(set(server.callers)) == connections


@pytest.fixture(params=["http", "https"])
def one_attempt(request, serve, monkeypatch):
    """Returns a server and the settings for it. A failed attempt fails the test."""
    monkeypatch.setattr("remit_client._attempts.ATTEMPT_SECONDS", PATIENCE)
    monkeypatch.setattr("remit_client._attempts._Failures.add", lambda *args: pytest.fail(str(args[-1])))
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    authority.configure_trust(context)
    server = serve(certificate=authority.issue_cert("127.0.0.1") if request.param == "https" else None)
    return server, {"url": server.url.replace("http", request.param), "ca": context}


@pytest.mark.parametrize(
    "spoil", [lambda idle: idle.shutdown(socket.SHUT_RDWR), lambda idle: idle.sendall(response(NO.content))]
)
def test_a_stale_connection_is_replaced_without_a_failed_attempt(one_attempt, connect, spoil):
    server, settings = one_attempt
    sent, spoiled = threading.Event(), threading.Event()

    def answer():
        yield response(YES.content)
        if sent.wait(PATIENCE) and not spoiled.is_set():
            spoil(server.latest)
            spoiled.set()

    server.answer = answer
    check = connect(**settings)
    assert check()
    sent.set()
    assert spoiled.wait(PATIENCE)
    assert check()
    assert len(set(server.callers)) == 2


def test_large_messages_and_a_response_that_ends_with_its_connection(one_attempt, connect, monkeypatch):
    server, settings = one_attempt
    monkeypatch.setattr("remit_client._async_sender.READ_BYTES", 100)  # so that EOF arrives before all is read

    def answer():
        yield b"HTTP/1.0 200 OK\r\n\r\n" + b" " * (1 << 20) + YES.content
        server.latest.shutdown(socket.SHUT_WR)

    server.answer = answer
    assert connect(**settings)("check", ["anna", "read", "/" + "a" * (8 << 20)])


def test_the_response_to_a_cancelled_call_does_not_reach_the_next(one_attempt):
    server, settings = one_attempt
    arrived, released = threading.Event(), threading.Event()

    def late():
        arrived.set()
        released.wait(PATIENCE)
        yield response(YES.content)

    async def run():
        async with AsyncRemit(key=KEY, timeout=PATIENCE, **settings) as remit:
            assert await remit.check("anna", "read", "/a")
            server.answer = late
            call = asyncio.create_task(remit.check("anna", "read", "/a"))
            assert await asyncio.to_thread(arrived.wait, PATIENCE)
            call.cancel()
            with pytest.raises(asyncio.CancelledError):
                await call
            server.answer = lambda: [response(NO.content)]
            asyncio.get_running_loop().call_soon(released.set)
            assert not await remit.check("ben", "read", "/a")

    asyncio.run(run())


def test_the_deadline_holds_on_a_reused_connection(serve, connect):
    server = serve()
    check = connect(server.url)
    assert check()
    server.answer = list
    assert_gives_up_in_time(lambda: check(timeout=0.2))


def test_a_custom_transport_can_use_a_proxy(serve, connect, request):
    server, proxy = serve(), serve()
    kind = httpx.HTTPTransport if request.node.callspec.id == "sync" else httpx.AsyncHTTPTransport
    assert connect(server.url, transport=kind(proxy=proxy.url))()
    assert server.callers == []


def test_an_invalid_method_is_rejected(serve, connect):
    with pytest.raises(ValueError, match="invalid method"):
        connect(serve().url)("request", ["GET / HTTP/1.1\r\n", "/a"])


def test_threads_share_a_client(serve):
    with Remit(serve().url, key=KEY, timeout=PATIENCE) as remit, ThreadPoolExecutor(8) as pool:
        assert all(pool.map(lambda _: remit.check("anna", "read", "/a"), range(100)))
    with pytest.raises(RuntimeError, match="closed"):
        remit.check("anna", "read", "/a")


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_process_has_its_own_connections_locks_and_follower(serve):
    server = serve(lambda: [response(ok(passed=True).content)])
    with Remit(server.url, key=KEY, timeout=PATIENCE, cache=Cache(max_age=PATIENCE)) as remit:
        remit.check("anna", "read", "/a", consistent=True)
        token = remit.token
        with remit._core._cache.get()._lock, remit._core._attempts._nodes.get()._lock:
            if (child := os.fork()) == 0:
                try:
                    threading.Timer(PATIENCE, os._exit, [1]).start()
                    assert remit.token == token
                    assert remit.check("anna", "read", "/b")
                    assert "remit-follower" in [thread.name for thread in threading.enumerate()]
                    os._exit(0)
                finally:
                    os._exit(1)
        assert os.waitpid(child, 0)[1] == 0
        remit.check("anna", "read", "/a", consistent=True)
    assert server.callers[0] != server.callers[1] != server.callers[-1]


def test_an_async_client_serves_one_loop_after_the_other(serve):
    server = serve()
    remit = AsyncRemit(server.url, key=KEY, timeout=PATIENCE)

    async def many():
        return await asyncio.gather(*(remit.check("anna", "read", "/a") for _ in range(50)))

    assert all(asyncio.run(many()))
    assert all(asyncio.run(many()))


@pytest.mark.parametrize("custom", [False, True])
def test_retry_after_is_read(serve: Any, connect: Any, request: pytest.FixtureRequest, custom: bool) -> None:
    server = serve(lambda: [b"HTTP/1.1 429 Busy\r\nretry-after: 600\r\nContent-Length: 0\r\n\r\n"])
    kind = httpx.AsyncHTTPTransport if "async" in request.node.callspec.id else httpx.HTTPTransport
    with pytest.raises(UnavailableError, match="retry after 600 s"):
        connect(server.url, transport=kind() if custom else None)()


def queued_client(seconds_of: Callable[[httpx.Request], float], urls: str = "http://127.0.0.1") -> AsyncRemit:
    async def respond(request: httpx.Request) -> httpx.Response:
        await asyncio.sleep(seconds_of(request))
        return httpx.Response(200, content=YES.content)

    return AsyncRemit(urls, key=KEY, transport=httpx.MockTransport(respond))


def run_in_virtual_time(main: Callable[[], Any], remit: AsyncRemit) -> tuple[Any, float]:
    """Return the result and the time that it took, by a clock that jumps whenever the loop would wait."""
    now, selector = 0.0, selectors.DefaultSelector()

    def select(timeout: float) -> list[Any]:
        nonlocal now
        now += timeout
        return []

    selector.select = select
    with closing(asyncio.SelectorEventLoop(selector)) as loop:
        loop.time = remit._core._clock = remit._core._attempts._clock = lambda: now
        try:
            return loop.run_until_complete(main()), now
        finally:
            loop.run_until_complete(remit.aclose())


async def burst(remit: AsyncRemit, count: int) -> list[bool | BaseException]:
    return await asyncio.gather(*(remit.check("anna", "read", "/a") for _ in range(count)), return_exceptions=True)


def test_time_in_the_queue_fails_no_node(monkeypatch: pytest.MonkeyPatch) -> None:
    failed = []
    monkeypatch.setattr("remit_client._nodes.Nodes.failed", lambda _, node: failed.append(node))
    remit = queued_client(lambda _: 0.6)

    async def main() -> list[bool | BaseException]:
        return await burst(remit, 1000) + await burst(remit, 32)

    results, seconds = run_in_virtual_time(main, remit)
    served = 16 * 32  # in the 10 seconds of a call
    assert results[:served] + results[1000:] == [True] * (served + 32)
    assert {error.reason for error in results[served:1000]} == {"NO_ANSWER"}
    assert (failed, round(seconds, 1)) == ([], 10.6)


def test_the_queue_of_a_hung_node_moves_to_the_others() -> None:
    remit = queued_client(lambda r: 99 if r.url.host == "127.0.0.2" else 0.001, "http://127.0.0.1,http://127.0.0.2")
    results, seconds = run_in_virtual_time(lambda: burst(remit, 1000), remit)
    assert results == [True] * 1000
    assert seconds < 1


def test_watches_and_cancelled_calls_hold_no_slots() -> None:
    remit = queued_client(lambda request: 15 if request.method == "GET" else 0.5)

    async def main() -> list[bool | BaseException]:
        watches = [asyncio.ensure_future(anext(remit.watch(after=token(1)))) for _ in range(40)]
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(burst(remit, 200), 0.5)
        results = await burst(remit, 32)
        for watch in watches:
            watch.cancel()
        return results

    results, seconds = run_in_virtual_time(main, remit)
    assert (results, round(seconds, 1)) == ([True] * 32, 1)


SITE = """
import os, ssl
from remit_client import Remit

ca = os.environ["SSL_CERT_FILE"]
clients = [Remit(ca=ca), Remit(), Remit(ca=ssl.create_default_context(cafile=ca))]
wrong_name = Remit(os.environ["REMIT_URL"].replace("localhost", "127.0.0.1"), timeout=0.5)

def app(environ, start):
    try:
        asked = [wrong_name] if environ["PATH_INFO"] == "/wrong-name" else clients
        result = all(client.check("anna", "read", "/" + "a" * size, timeout=30 if asked is clients else None)
                     for client in asked for size in (1, 100_000))
    except Exception as error:
        result = error
    start("200 OK", [])
    return [str(result).encode()]
"""


@pytest.mark.parametrize("flags", ["--preload -k gevent", "-k gevent", "--preload -k sync", "--preload --threads 4"])
def test_gunicorn_over_tls(serve: Any, tmp_path: Path, flags: str) -> None:
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    server = serve(certificate=authority.issue_cert("localhost"))
    (tmp_path / "site_app.py").write_text(SITE)
    env = {"REMIT_URL": f"https://localhost:{server.server_port}", "REMIT_KEY": KEY}
    env |= {"SSL_CERT_FILE": str(tmp_path / "ca.pem"), "HOME": str(tmp_path)}
    with socket.create_server(("127.0.0.1", 0)) as listener:
        command = [sys.executable, "-m", "gunicorn", *flags.split(), "-b", f"fd://{listener.fileno()}", "site_app:app"]
        site = subprocess.Popen(command, cwd=tmp_path, env=env, pass_fds=[listener.fileno()])
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    try:
        with httpx.Client(base_url=url, timeout=PATIENCE, trust_env=False) as http, ThreadPoolExecutor(4) as pool:
            assert list(pool.map(lambda _: http.get("/").text, range(8))) == ["True"] * 8
            server.callers.clear()
            assert "NO_ANSWER" in http.get("/wrong-name").text
            assert server.callers == []
    finally:
        site.terminate()
        site.wait()
