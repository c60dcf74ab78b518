"""The searches that are measured. Each can run with the user's filter, or with only the tenant's."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple
from uuid import UUID

import numpy as np
import qdrant_edge as qdrant
from remit_client import Authorizer, Search, SearchIndex
from sqlalchemy import Select, select, text
from sqlalchemy.orm import Session

from corpus import Query, Tenant, User
from database import Doc, load
from edge_filter import to_edge
from indexes import INDEX, opensearch
from resource_types import DOC

TOP = 10


class Hit(NamedTuple):
    id: str
    folder_id: str


@dataclass(frozen=True)
class Truth:
    """The best documents that a user can read. With ties for the last place, there are more than `count`."""

    ids: set[UUID]
    count: int

    def recall(self, found: list[Doc]) -> float:
        return len(self.ids & {doc.id for doc in found}) / self.count


class Store(ABC):
    name: str

    def __init__(self, tenant: Tenant) -> None:
        self.tenant = tenant

    @abstractmethod
    def filtered(self, db: Session, access: Authorizer, query: Query) -> list[Doc]:
        """Return the best rows that the user can read."""

    @abstractmethod
    def unfiltered(self, db: Session, query: Query, limit: int) -> list[Hit]:
        """Return the best hits of the tenant."""

    def truth(self, user: User, query: Query) -> Truth:
        """Compare the query's vector with that of every readable document."""
        readable = np.flatnonzero(self.tenant.readable[user])
        similarities = (self.tenant.vectors @ np.float32(query.vector))[readable]
        best = readable[np.argsort(-similarities)[:TOP]]
        return Truth({self.tenant.doc_ids[doc] for doc in best}, len(best))


class Pgvector(Store):
    name = "pgvector"

    def filtered(self, db: Session, access: Authorizer, query: Query) -> list[Doc]:
        readable = access.where(DOC, "doc.read", Doc)
        return [row.Doc for row in self._nearest(db, select(Doc).where(readable), query, TOP)]

    def unfiltered(self, db: Session, query: Query, limit: int) -> list[Hit]:
        statement = select(Doc.id, Doc.folder_id).where(Doc.workspace_id == self.tenant.id)
        return [Hit(str(row.id), str(row.folder_id)) for row in self._nearest(db, statement, query, limit)]

    def _nearest(self, db: Session, statement: Select[Any], query: Query, limit: int) -> list[Any]:
        db.execute(text("SET LOCAL hnsw.iterative_scan = relaxed_order"))
        distance = Doc.embedding.cosine_distance(query.vector).label("distance")
        rows = db.execute(statement.add_columns(distance).order_by(distance).limit(limit))
        return sorted(rows, key=lambda row: row.distance)


class Index(Store):
    """A store outside the database."""

    index: SearchIndex

    @abstractmethod
    def find(self, query: Query, where: dict[str, Any], limit: int) -> list[Hit]: ...

    def filtered(self, db: Session, access: Authorizer, query: Query) -> list[Doc]:
        search = Search(
            self.index,
            find=lambda where, limit: self.find(query, where.query, limit),
            key=lambda hit: hit.id,
            load=lambda ids: load(db, ids),
        )
        return [result.row for result in access.list_page(DOC, "doc.read", search, size=TOP)]


class OpenSearchIndex(Index):
    index = SearchIndex("opensearch")

    def __init__(self, tenant: Tenant) -> None:
        super().__init__(tenant)
        self._client = opensearch()

    def unfiltered(self, db: Session, query: Query, limit: int) -> list[Hit]:
        return self.find(query, {"term": {"workspace_id": str(self.tenant.id)}}, limit)

    def _search(self, query: dict[str, Any], limit: int) -> list[dict[str, Any]]:
        # For many hits, doc values are several times faster than the stored source.
        fields = {"stored_fields": "_none_", "docvalue_fields": list(Hit._fields)}
        body = {"query": query, "size": limit, "track_total_hits": False, **fields}
        return self._client.search(index=INDEX, body=body)["hits"]["hits"]

    def _hits(self, query: dict[str, Any], limit: int) -> list[Hit]:
        return [Hit(hit["fields"]["id"][0], hit["fields"]["folder_id"][0]) for hit in self._search(query, limit)]


class OpenSearchText(OpenSearchIndex):
    name = "OpenSearch, full text"

    def find(self, query: Query, where: dict[str, Any], limit: int) -> list[Hit]:
        return self._hits(self._match(query, where), limit)

    def truth(self, user: User, query: Query) -> Truth:
        """Rank the documents that the corpus has marked as readable. A full-text search is exact."""
        where = [{"term": {"workspace_id": str(self.tenant.id)}}, {"term": {"readers": user.login}}]
        hits = self._search(self._match(query, where), 10 * TOP)
        best = hits[:TOP]
        return Truth({UUID(hit["fields"]["id"][0]) for hit in hits if hit["_score"] >= best[-1]["_score"]}, len(best))

    def _match(self, query: Query, where: object) -> dict[str, Any]:
        return {"bool": {"must": {"match": {"body": query.text}}, "filter": where}}


class OpenSearchKnn(OpenSearchIndex):
    name = "OpenSearch, k-NN"

    def find(self, query: Query, where: dict[str, Any], limit: int) -> list[Hit]:
        knn = {"vector": query.vector, "k": limit, "filter": where}
        return self._hits({"knn": {"embedding": knn}}, limit)


class Qdrant(Index):
    name = "Qdrant"
    index = SearchIndex("qdrant")

    def __init__(self, tenant: Tenant, directory: Path) -> None:
        super().__init__(tenant)
        self._shard = qdrant.EdgeShard.load(str(directory))

    def unfiltered(self, db: Session, query: Query, limit: int) -> list[Hit]:
        return self.find(query, {"must": [{"key": "workspace_id", "match": {"value": str(self.tenant.id)}}]}, limit)

    def find(self, query: Query, where: dict[str, Any], limit: int) -> list[Hit]:
        request = qdrant.QueryRequest(
            query=qdrant.Query.Nearest(query.vector),
            filter=to_edge(where),
            limit=limit,
            params=qdrant.SearchParams(acorn=qdrant.AcornSearchParams(enable=True)),
            with_payload=["folder_id"],
        )
        return [Hit(str(point.id), point.payload["folder_id"]) for point in self._shard.query(request)]
