"""Searches first and checks afterwards, as an application must if its authorization service has no list filters.

It has an advantage: it trusts the folder that the index has, and loads only the rows that it returns.
"""

from collections.abc import Sequence

from remit_client import Authorizer, Question, Remit
from sqlalchemy.orm import Session

from corpus import Query
from database import Doc, load
from stores import TOP, Hit, Store

FIXED_LIMIT = (100,)
GROWING_LIMITS = (20, 100, 1000, 10_000)  # OpenSearch returns no more
BATCH = 1000


class Rival:
    def __init__(self, client: Remit, store: Store, subject: str) -> None:
        self._client = client
        self._store = store
        self._subject = subject
        self._tenant = f"/ws/{store.tenant.id}"

    def search(self, db: Session, access: Authorizer, query: Query, limits: Sequence[int]) -> list[Doc]:
        """Try each limit until the page is full."""
        verdicts: dict[Hit, bool] = {}
        allowed: list[Hit] = []
        for limit in limits:
            hits = self._store.unfiltered(db, query, limit)
            allowed = self._first_allowed(access, hits, verdicts)
            if len(allowed) == TOP or len(hits) < limit:
                break
        if not allowed:
            return []
        rows = load(db, [hit.id for hit in allowed])
        return [rows[hit.id] for hit in allowed]

    def _first_allowed(self, access: Authorizer, hits: list[Hit], verdicts: dict[Hit, bool]) -> list[Hit]:
        """Check no hit twice, and no batch after the one that fills the page."""
        allowed: list[Hit] = []
        for start in range(0, len(hits), BATCH):
            batch = hits[start : start + BATCH]
            new = [hit for hit in batch if hit not in verdicts]
            verdicts.update(zip(new, self._check(access, new), strict=True))
            allowed += [hit for hit in batch if verdicts[hit]]
            if len(allowed) >= TOP:
                break
        return allowed[:TOP]

    def _check(self, access: Authorizer, hits: list[Hit]) -> list[bool]:
        if not hits:
            return []
        questions = map(self._question, hits)
        return self._client.check_many(questions, token=access.token(), fresh_mapping=access.fresh_mapping())

    def _question(self, hit: Hit) -> Question:
        folder = f"{self._tenant}/folder/{hit.folder_id}"
        return Question(self._subject, "doc.read", f"{self._tenant}/doc/{hit.id}", parents=[folder])
