"""Serves the calls of Qdrant's REST API that the search guide makes, so that the official clients reach Qdrant's embedded engine.

It keeps one collection in the directory that its argument names, and prints its URL.
"""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

import qdrant_edge as edge

from edge_filter import to_edge

COMPLETED = {"operation_id": 0, "status": "completed"}


class Collection:
    shard: edge.EdgeShard

    def call(self, method: str, path: str, body: dict[str, Any]) -> object:
        match method, path.removeprefix("/collections/chunks"):
            case "PUT", "":
                return self.create(**body)
            case "PUT", "/index":
                schema = getattr(edge.PayloadSchemaType, body["field_schema"].title())
                return self.update(edge.UpdateOperation.create_field_index(body["field_name"], schema))
            case "PUT", "/points":
                return self.update(edge.UpdateOperation.upsert_points([edge.Point(**point) for point in body["points"]]))
            case "POST", "/points/delete":
                return self.update(edge.UpdateOperation.delete_points_by_filter(to_edge(body["filter"])))
            case "POST", "/points/query":
                return self.query(**body)
        raise ValueError(f"unknown call {method} {path}")

    def create(self, vectors: dict[str, Any], hnsw_config: dict[str, Any]) -> object:
        params = edge.EdgeVectorParams(vectors["size"], getattr(edge.Distance, vectors["distance"]))
        hnsw = edge.HnswIndexConfig(m=16, ef_construct=100, **hnsw_config)  # with the server's defaults
        self.shard = edge.EdgeShard.create(sys.argv[1], edge.EdgeConfig(params, hnsw_config=hnsw))
        return True

    def update(self, operation: edge.UpdateOperation) -> object:
        self.shard.update(operation)
        return COMPLETED

    def query(self, query: Any, filter: dict[str, Any], params: dict[str, Any] | None = None, **options: Any) -> object:
        vector = query["nearest"] if isinstance(query, dict) else query
        if params:
            acorn = edge.AcornSearchParams(**params.pop("acorn"))
            options["params"] = edge.SearchParams(acorn=acorn, **params)
        request = edge.QueryRequest(query=edge.Query.Nearest(vector), filter=to_edge(filter), **options)
        points = self.shard.query(request)
        return {"points": [{"id": p.id, "version": p.version, "score": p.score, "payload": p.payload} for p in points]}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    collection = Collection()
    lock = threading.Lock()

    def do_GET(self) -> None:
        """The engine has no version of a server to report. The clients print a warning, and continue."""
        self.respond({})

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with self.lock:
            result = self.collection.call(self.command, urlsplit(self.path).path, body)
        self.respond({"status": "ok", "time": 0, "result": result})

    do_PUT = do_POST

    def respond(self, content: object) -> None:
        body = json.dumps(content).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
