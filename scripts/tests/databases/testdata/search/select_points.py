"""Runs filters in Qdrant's embedded engine.

The first line of the input has the points and the types of their fields. Each further one is a filter, for which a line of the output has the
selected IDs without payload indexes, and with them.
"""

import json
import sys
from pathlib import Path
from typing import Any

import qdrant_edge as edge
from edge_filter import to_edge
from qdrant_client import models

INDEXES = {
    "TEXT": edge.KeywordIndexParams(prefix=True),
    "INT": edge.PayloadSchemaType.Integer,
    "UUID": edge.PayloadSchemaType.Uuid,
    "BOOL": edge.PayloadSchemaType.Bool,
    "DECIMAL": edge.PayloadSchemaType.Float,
}


def create(path: Path, payloads: dict[str, Any], types: dict[str, str]) -> edge.EdgeShard:
    path.mkdir()
    shard = edge.EdgeShard.create(str(path), edge.EdgeConfig(vectors=edge.EdgeVectorParams(size=1, distance=edge.Distance.Dot)))
    for field, kind in types.items():
        shard.update(edge.UpdateOperation.create_field_index(field, INDEXES[kind]))
    shard.update(edge.UpdateOperation.upsert_points([edge.Point(int(pk), [1.0], payload) for pk, payload in payloads.items()]))
    return shard


def main() -> None:
    directory = Path(sys.argv[1])
    described = json.loads(sys.stdin.readline())
    payloads = described["payloads"]
    shards = [create(directory / "plain", payloads, {}), create(directory / "indexed", payloads, described["types"])]
    for line in sys.stdin:
        # The client's models are generated from the server's API, so they reject what it would.
        validated = models.Filter.model_validate_json(line).model_dump(exclude_unset=True)
        request = edge.ScrollRequest(limit=len(payloads), filter=to_edge(validated))
        print(json.dumps([[record.id for record in shard.scroll(request)[0]] for shard in shards]), flush=True)


main()
