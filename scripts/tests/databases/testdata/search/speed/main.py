"""The search benchmark. TestSearchSpeed runs the step `load`, lets a relay deliver the tables, and runs `measure`."""

import argparse
import itertools
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import mean, median

from remit_client import Authorizer, Remit
from sqlalchemy import Engine
from sqlalchemy.orm import Session

import database
import indexes
from corpus import FEW, USERS, Corpus, Query, User
from database import Doc
from rival import FIXED_LIMIT, GROWING_LIMITS, Rival
from stores import TOP, OpenSearchKnn, OpenSearchText, Pgvector, Qdrant, Store

QUERIES = 40
WARM_UP_QUERIES = 10
MIN_RECALL = 0.95
MIN_SPEEDUP = 2  # for the user who can read few documents

ROW = "{:<22} {:>8} {:>16} {:>16} {:>16} {:>8}"

Variant = Callable[[Session, Authorizer, Query], list[Doc]]


@dataclass
class Samples:
    seconds: list[float] = field(default_factory=list)
    recalls: list[float] = field(default_factory=list)

    def __str__(self) -> str:
        return f"{1000 * median(self.seconds):.1f} ({mean(self.recalls):.2f})"


def sample(client: Remit, engine: Engine, store: Store, user: User, queries: list[Query]) -> list[Samples]:
    """Return the samples of our search, of the rival with a fixed limit, and of the rival with growing limits."""
    subject = f"user:{user.login}"
    rival = Rival(client, store, subject)
    variants: list[Variant] = [
        store.filtered,
        partial(rival.search, limits=FIXED_LIMIT),
        partial(rival.search, limits=GROWING_LIMITS),
    ]
    samples = [Samples() for _ in variants]
    readable = set(itertools.compress(store.tenant.doc_ids, store.tenant.readable[user]))
    # The variants take turns in every order, so that warm caches and a busy machine affect them alike.
    orders = itertools.cycle(itertools.permutations(zip(variants, samples, strict=True)))
    for number, query in enumerate(queries):
        truth = store.truth(user, query)
        for variant, results in next(orders):
            with Session(engine) as db:
                began = time.perf_counter()
                found = variant(db, Authorizer(client, db, subject, f"/ws/{store.tenant.id}"), query)
                seconds = time.perf_counter() - began
            if leaked := {doc.id for doc in found} - readable:
                sys.exit(f"{store.name}: {subject} has found documents that she cannot read: {leaked}")
            if number >= WARM_UP_QUERIES and truth.count > 0:
                results.seconds.append(seconds)
                results.recalls.append(truth.recall(found))
    return samples


def speedup(ours: Samples, rival: Samples) -> float:
    return median(rival.seconds) / median(ours.seconds)


def misses(user: User, ours: Samples, growing: Samples) -> list[str]:
    """A rival with a lower recall than ours would only need more time for the same, so its time is a lower bound."""
    found = []
    if mean(ours.recalls) < MIN_RECALL:
        found.append(f"the recall is below {MIN_RECALL}")
    if user == FEW and mean(ours.recalls) < mean(growing.recalls):
        found.append("the recall is below that of checking afterwards")
    if user == FEW and speedup(ours, growing) < MIN_SPEEDUP:
        found.append(f"the search is not {MIN_SPEEDUP} times as fast as checking afterwards")
    return found


def measure(corpus: Corpus, qdrant_directory: Path) -> None:
    tenant = corpus.searched
    stores = [Pgvector(tenant), OpenSearchText(tenant), OpenSearchKnn(tenant), Qdrant(tenant, qdrant_directory)]
    queries = {user: corpus.queries(user, WARM_UP_QUERIES + QUERIES) for user in USERS}
    engine = database.engine()
    missed = []
    print(f"The top {TOP} of {len(tenant.doc_ids)} documents: median ms (mean recall) of {QUERIES} queries")
    print(ROW.format("store", "can read", "filter", f"check {FIXED_LIMIT[0]} hits", "check until full", "speedup"))
    with Remit() as client:
        for store, user in itertools.product(stores, USERS):
            ours, fixed, growing = sample(client, engine, store, user, queries[user])
            share = f"{tenant.readable[user].mean():.1%}"
            print(ROW.format(store.name, share, str(ours), str(fixed), str(growing), f"{speedup(ours, growing):.1f}"))
            missed += [f"MISSED: {store.name}, {share}: {miss}" for miss in misses(user, ours, growing)]
    if missed:
        sys.exit("\n".join(missed))


def load(corpus: Corpus, qdrant_directory: Path) -> None:
    database.create(corpus)
    indexes.create_opensearch(corpus)
    indexes.create_qdrant(corpus, qdrant_directory)


if __name__ == "__main__":
    steps = {"load": load, "measure": measure}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("step", choices=steps)
    parser.add_argument("--documents", type=int, required=True)
    parser.add_argument("--qdrant", type=Path, required=True, help="the directory of the embedded engine")
    arguments = parser.parse_args()
    steps[arguments.step](Corpus(arguments.documents), arguments.qdrant)
