"""Three real nodes. The follower receives its Raft traffic through a proxy that can hold it.

It does not vote, because on a busy machine a voter can win an election and so stop lagging.
"""

import os
import secrets
import select
import socket
import socketserver
import subprocess
import threading
from contextlib import ExitStack, suppress
from dataclasses import dataclass

import httpx

from demo.services import running, wait_until


class Proxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), None)
        self.target = None
        self.flowing = threading.Event()
        self.flowing.set()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def finish_request(self, request, client_address):
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as node:
            peers = {request: node, node: request}
            for peer in peers:
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for source in select.select(peers, [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    self.flowing.wait()
                    peers[source].sendall(data)


@dataclass
class Node:
    name: str
    ports: dict

    def address(self, kind):
        return f"127.0.0.1:{self.ports[kind]}"

    @property
    def url(self):
        return f"http://{self.address('http')}"


class Cluster:
    def __init__(self, stack, directory):
        self.binary, key = os.environ["REMIT_BINARY"], secrets.token_hex(24)
        self.nodes = [Node(name, {}) for name in "abc"]
        self.follower, self.proxy = self.nodes[-1], stack.enter_context(Proxy())
        stack.callback(self.proxy.shutdown)
        with ExitStack() as reserved:
            for node in self.nodes:
                for kind in "http", "grpc", "raft", "gossip":
                    node.ports[kind] = reserved.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.proxy.target = self.follower.ports["raft"]
        for node in self.nodes:
            flags = [f"--{kind}-addr={node.address(kind)}" for kind in node.ports]
            flags += [f"--data-dir={directory / node.name}", f"--join={self.addresses('gossip')}", "--metrics-addr="]
            # With a long staleness bound, only the token keeps a lagging node from responding.
            flags += ["--staleness-bound=10m", "--log-level=error", f"--node-name={node.name}"]
            if node is self.follower:
                flags += ["--replica", f"--join-key={key}", f"--advertise-raft-port={self.proxy.server_address[1]}"]
            else:
                flags += ["--bootstrap-expect=2", f"--root-key={key}"]
            stack.enter_context(running(self.binary, "serve", *flags, env={"HOME": str(directory)}))
        self.env = {"REMIT_KEY": key, "REMIT_ADDR": self.addresses("grpc"), "HOME": str(directory)}
        self.http = stack.enter_context(httpx.Client(trust_env=False))
        wait_until(self.is_ready, "all nodes are ready")

    def addresses(self, kind):
        return ",".join(node.address(kind) for node in self.nodes)

    def is_ready(self):
        with suppress(httpx.TransportError):
            return all(self.http.get(f"{node.url}/readyz").is_success for node in self.nodes)

    def cli(self, *args):
        return subprocess.check_output([self.binary, *args], env=self.env, text=True)
