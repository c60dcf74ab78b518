"""Calls the functions of the search guide. It reads a request from each line of its input, and prints a line with the response."""

import json
import os
import sys
from typing import Any

from opensearchpy import OpenSearch
from qdrant_client import QdrantClient, models
from remit_client import Authorizer, Remit
from sqlalchemy import create_engine, make_url, select
from sqlalchemy.orm import Session

import agent
import counts
import in_opensearch
import in_postgres
import in_qdrant
from models import Chunk, Page
from resource_types import PAGE

WORDS = "report"
VECTOR = [1.0, 0.0, 0.0]

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))

# The guide's clients have default timeouts, which a busy machine exceeds.
remit = agent.remit = Remit(timeout=60)
in_opensearch.client = counts.client = OpenSearch(os.environ["OPENSEARCH_URL"], timeout=300)
in_qdrant.client = QdrantClient(os.environ["QDRANT_URL"], timeout=300)

# The session keeps these pages as they were indexed, as that of a long conversation would. The guide's load must not return them so.
indexed_pages: list[Page] = []


def create_indexes() -> None:
    in_opensearch.client.indices.delete(index="pages", ignore_unavailable=True)
    in_opensearch.create_index()
    for_speed = {"refresh_interval": -1, "translog.durability": "async"}
    in_opensearch.client.indices.put_settings(index="pages", body=for_speed)
    in_qdrant.create_collection()


def reindex(db: Session, ids: list[int]) -> None:
    db.expire_all()
    for page in db.scalars(select(Page).where(Page.id.in_(ids))).all():
        chunks = db.scalars(select(Chunk).where(Chunk.page_id == page.id).order_by(Chunk.id)).all()
        in_opensearch.index_page(page, chunks[0].embedding)
        in_qdrant.index_page(page, chunks)
        indexed_pages.append(page)
    in_opensearch.client.indices.refresh(index="pages")


def search(db: Session, call: str, login: str, size: int, offset: int) -> list[object]:
    access = Authorizer(remit, db, f"user:{login}", tenant="/ws/1", wait=60)
    match call:
        case "postgres text":
            return [page.id for page in in_postgres.search_text(db, access, WORDS, size)]
        case "postgres nearest":
            return [chunk.text for chunk in in_postgres.nearest_chunks(db, access, VECTOR, size)]
        case "opensearch text":
            return [page.id for page in in_opensearch.search_text(db, access, WORDS, size, offset)]
        case "opensearch nearest":
            return [page.id for page in in_opensearch.nearest_pages(db, access, VECTOR, size, offset)]
        case "qdrant nearest":
            return [result.hit.payload["text"] for result in in_qdrant.nearest_chunks(db, access, VECTOR, size, offset)]
        case "agent":
            return agent.retrieve(db, login, 1, VECTOR)
        case "count":
            return [counts.count_pages(access)]
        case "opensearch unverified":
            where = access.search_filter(PAGE, "page.read", in_opensearch.INDEX)
            body = {"query": {"knn": {"embedding": {"vector": VECTOR, "k": size, "filter": where.query}}}, "size": size}
            return [hit["_id"] for hit in in_opensearch.client.search(index="pages", body=body)["hits"]["hits"]]
        case "qdrant unverified":
            where = access.search_filter(PAGE, "page.read", in_qdrant.INDEX)
            found = in_qdrant.client.query_points("chunks", VECTOR, query_filter=models.Filter(**where.query), limit=size)
            return [point.payload["metadata"]["page_id"] for point in found.points]
    raise ValueError(f"unknown call {call!r}")


def respond(db: Session, request: dict[str, Any]) -> list[object]:
    match request["call"]:
        case "create indexes":
            create_indexes()
        case "reindex":
            reindex(db, request["pages"])
        case call:
            return search(db, call, request["login"], request["size"], request["offset"])
    return []


session = Session(engine, expire_on_commit=False)
for line in sys.stdin:
    with session.begin():
        found = respond(session, json.loads(line))
    print(json.dumps([str(each) for each in found]), flush=True)
