"""python -m demo starts PostgreSQL, a node, the relay and the application. Ctrl-C deletes everything."""

import argparse
import os
import secrets
import signal
import socket
from contextlib import ExitStack, suppress

import uvicorn
from remit_client.testing import start_node

from .services import POLICY, create_key, create_tables, listen, postgres, relay


def serve(listener: socket.socket) -> None:
    with postgres() as url, start_node(POLICY) as node, ExitStack() as stack:
        engine = create_tables(url)
        stack.enter_context(relay(node.binary, node.env, url))
        # Only the relay writes to remit, so the application's key is read-only.
        os.environ.update(node.env, REMIT_KEY=create_key(node.binary, node.env, "app", "viewer"))
        # Imported late, because authz.py configures its client from the environment.
        from workspace.app import create_app

        from .seed import seed

        seed(engine)
        print(f"\nOpen http://127.0.0.1:{listener.getsockname()[1]} and sign in as Anna.")
        print(f"remit's console is at {node.url}/console/, with the key {node.key}")
        print("Press Ctrl-C to stop everything and delete the data.", flush=True)
        app = create_app(engine, secrets.token_urlsafe())
        uvicorn.Server(uvicorn.Config(app, log_level="warning", lifespan="off")).run([listener])


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m demo", description=__doc__)
    parser.add_argument("--port", type=int, default=8000)
    port = parser.parse_args().port
    try:
        listener = listen(port)
    except (OSError, OverflowError) as error:
        raise SystemExit(f"cannot listen on port {port} ({error}): try make example PORT=8001") from None
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    with listener, suppress(KeyboardInterrupt):
        serve(listener)


if __name__ == "__main__":
    main()
