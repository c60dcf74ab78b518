"""Copies the documents into OpenSearch and Qdrant's embedded engine."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import qdrant_edge as qdrant
from opensearchpy import OpenSearch, helpers

from corpus import DIMENSIONS, USERS, Corpus, Tenant

INDEX = "speed"
COLUMNS = ("id", "workspace_id", "folder_id")
# Qdrant's graph search gets stuck if a filter selects few points, even with ACORN. Up to this share, it compares all.
QDRANT_EXACT_SHARE = 0.2


def opensearch() -> OpenSearch:
    return OpenSearch(os.environ["REMIT_TEST_OPENSEARCH"], timeout=1800)


def columns(tenant: Tenant, doc: int) -> dict[str, str]:
    folder_id = tenant.folder_ids[tenant.folder_of[doc]]
    return {"id": str(tenant.doc_ids[doc]), "workspace_id": str(tenant.id), "folder_id": str(folder_id)}


def sources(corpus: Corpus) -> Iterator[dict[str, Any]]:
    for tenant in corpus.tenants:
        for doc, text in enumerate(tenant.texts):
            readers = [user.login for user in USERS if tenant.readable[user][doc]]
            yield {**columns(tenant, doc), "body": text, "embedding": tenant.vectors[doc].tolist(), "readers": readers}


def create_opensearch(corpus: Corpus) -> None:
    method = {"name": "hnsw", "engine": "lucene", "space_type": "cosinesimil"}
    fields = {
        **{column: {"type": "keyword"} for column in COLUMNS},
        "body": {"type": "text"},
        "embedding": {"type": "knn_vector", "dimension": DIMENSIONS, "method": method},
        "readers": {"type": "keyword"},  # only for the true ranking of a full-text search
    }
    settings = {"knn": True, "number_of_replicas": 0, "refresh_interval": -1}
    client = opensearch()
    client.indices.create(index=INDEX, body={"settings": settings, "mappings": {"properties": fields}})
    helpers.bulk(client, sources(corpus), index=INDEX, chunk_size=2000)
    client.indices.refresh(index=INDEX)


def create_qdrant(corpus: Corpus, directory: Path) -> None:
    directory.mkdir()
    full_scan_kb = int(QDRANT_EXACT_SHARE * sum(tenant.vectors.nbytes for tenant in corpus.tenants) / 1024)
    config = qdrant.EdgeConfig(
        vectors=qdrant.EdgeVectorParams(DIMENSIONS, qdrant.Distance.Cosine),
        hnsw_config=qdrant.HnswIndexConfig(m=16, ef_construct=100, full_scan_threshold=full_scan_kb),
    )
    shard = qdrant.EdgeShard.create(str(directory), config)
    for column in COLUMNS:  # before the graph is built, which then gets links within their values
        shard.update(qdrant.UpdateOperation.create_field_index(column, qdrant.PayloadSchemaType.Keyword))
    for tenant in corpus.tenants:
        points = [
            qdrant.Point(doc_id, tenant.vectors[doc].tolist(), columns(tenant, doc))
            for doc, doc_id in enumerate(tenant.doc_ids)
        ]
        for start in range(0, len(points), 2000):
            shard.update(qdrant.UpdateOperation.upsert_points(points[start : start + 2000]))
    shard.optimize()
    shard.close()
