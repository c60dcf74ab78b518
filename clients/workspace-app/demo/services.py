"""A temporary PostgreSQL server, and the relay."""

import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from psycopg import connect, pq
from sqlalchemy import Engine, create_engine

from workspace.models import Row

POLICY = Path(__file__).parent.parent / "policy.yaml"
MAPPING = POLICY.with_name("mapping.yaml")
POSTGRES = Path(__file__).parents[3] / "scripts/framework/postgres"


def listen(port: int) -> socket.socket:
    listener = socket.create_server(("127.0.0.1", port))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting until {what}")
        time.sleep(0.02)


@contextmanager
def running(*command: str | Path, stop: int = signal.SIGKILL, **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.send_signal(stop)


@contextmanager
def postgres() -> Iterator[str]:
    """Yield the URL of a server that listens only on a socket in a private directory."""
    with tempfile.TemporaryDirectory(prefix="workspace-") as directory:
        url = f"postgresql://postgres@/postgres?host={directory}&port=5432"
        flags = ["--fsync=off", "--log-min-messages=panic"]
        with running(POSTGRES, "serve", directory, *flags, stop=signal.SIGINT) as server:

            def is_ready() -> bool:
                if server.poll() is not None:
                    raise SystemExit("PostgreSQL did not start")
                return pq.PGconn.ping(url.encode()) == pq.Ping.OK

            wait_until(is_ready, "PostgreSQL accepts connections")
            yield url


def create_tables(url: str) -> Engine:
    settings = {"options": "-c lock_timeout=15s -c timezone=UTC"}
    # A request can need a second connection, which a full pool would never provide.
    engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"), connect_args=settings, max_overflow=-1)
    Row.metadata.create_all(engine)
    return engine


@contextmanager
def relay(binary: str, env: dict[str, str], url: str) -> Iterator[subprocess.Popen[bytes]]:
    env = {**env, "REMIT_DATABASE": url, "REMIT_KEY": create_key(binary, env, "relay", "editor")}
    subprocess.run([binary, "sync", "init", "--mapping", MAPPING], env=env, check=True, stdout=subprocess.DEVNULL)
    with running(binary, "sync", env=env) as process:
        with connect(url, autocommit=True) as db:
            loaded = "SELECT FROM remit_sync.freshness() WHERE NOT pending AND token IS NOT NULL"
            wait_until(lambda: db.execute(loaded).rowcount, "the relay has loaded the mapping")
        yield process


def create_key(binary: str, env: dict[str, str], name: str, admin_role: str) -> str:
    command = [binary, "key", "create", name, "--admin-role", admin_role]
    return subprocess.run(command, env=env, check=True, capture_output=True, text=True).stdout.strip()
