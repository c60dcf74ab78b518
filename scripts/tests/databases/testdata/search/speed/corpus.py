"""The benchmark's documents, shares and queries. They depend only on the size.

A tenant has spaces, which have folders, which have documents. Each space has a topic, and most of its documents are
about that. So the nearest neighbours of a query are often all in a space that the user cannot read.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from uuid import UUID

import numpy as np

SPACES = 100  # and as many topics
FOLDERS_PER_SPACE = 20
FOLDERS = SPACES * FOLDERS_PER_SPACE
ON_TOPIC = 0.8  # of a space's documents
OTHER_TENANTS = 4  # each has a twentieth of the size

DIMENSIONS = 64
LATENT_DIMENSIONS = 24  # like embeddings, the vectors are close to a smaller subspace
VOCABULARY = 20_000
TOPICAL_WORDS = 0.3  # of a text
QUERY_WORDS = 3


@dataclass(frozen=True)
class User:
    login: str
    percent: float  # of a tenant's documents
    spaces: int
    folders: int  # in other spaces. Shares of single documents supply the rest.


FEW = User("few", 0.1, spaces=0, folders=1)
USERS = (FEW, User("some", 10, spaces=8, folders=36), User("most", 90, spaces=88, folders=36))


@dataclass(frozen=True)
class Share:
    kind: str  # space, folder or doc
    id: UUID
    login: str
    expires_at: datetime | None


@dataclass(frozen=True)
class Query:
    vector: list[float]
    text: str


class Topics:
    """Draws vectors and texts about a topic."""

    def __init__(self, random: np.random.Generator) -> None:
        self._random = random
        self._centres = random.normal(size=(SPACES, LATENT_DIMENSIONS))
        self._projection = random.normal(size=(LATENT_DIMENSIONS, DIMENSIONS)) / np.sqrt(LATENT_DIMENSIONS)
        self._rankings = [random.permutation(VOCABULARY) for _ in range(SPACES)]
        self._words = np.array([f"w{rank}" for rank in range(VOCABULARY)], dtype=object)
        zipf = np.cumsum(1 / np.arange(1, VOCABULARY + 1))
        self._zipf = zipf / zipf[-1]

    def vectors(self, topics: np.ndarray) -> np.ndarray:
        """Return unit vectors."""
        latent = self._centres[topics] + self._random.normal(scale=0.8, size=(len(topics), LATENT_DIMENSIONS))
        vectors = latent @ self._projection + self._random.normal(scale=0.2, size=(len(topics), DIMENSIONS))
        vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
        return vectors.astype(np.float32)

    def text(self, topic: int, length: int) -> str:
        """Return words with Zipf's distribution. Topical ones follow the topic's own ranking of the vocabulary."""
        ranks = np.searchsorted(self._zipf, self._random.random(length))
        is_topical = self._random.random(length) < TOPICAL_WORDS
        return " ".join(self._words[np.where(is_topical, self._rankings[topic][ranks], ranks)])


class Tenant:
    """Documents, folders and spaces are numbered, and lists and arrays are indexed by those numbers."""

    def __init__(self, random: np.random.Generator, topics: Topics, size: int) -> None:
        self._random = random
        [self.id] = self._uuids(1)
        self.space_ids = self._uuids(SPACES)
        self.folder_ids = self._uuids(FOLDERS)
        self.doc_ids = self._uuids(size)
        self.folder_of = random.permutation(size) % FOLDERS
        self.space_of = self.folder_of // FOLDERS_PER_SPACE
        self.topic_of = np.where(random.random(size) < ON_TOPIC, self.space_of, random.integers(SPACES, size=size))
        self.vectors = topics.vectors(self.topic_of)
        self.texts = [topics.text(topic, random.integers(20, 100)) for topic in self.topic_of]
        self.shares: list[Share] = []
        self.readable = {user: self._share_with(user) for user in USERS}

    def _uuids(self, count: int) -> list[UUID]:
        data = self._random.bytes(16 * count)
        return [UUID(bytes=data[start : start + 16], version=4) for start in range(0, len(data), 16)]

    def _share_with(self, user: User) -> np.ndarray:
        """Add the user's shares, and return for each document whether she can read it."""
        expired, *others = self._random.permutation(SPACES)
        spaces = others[: user.spaces]
        is_elsewhere = ~np.isin(np.arange(FOLDERS) // FOLDERS_PER_SPACE, spaces)
        folders = self._random.choice(np.flatnonzero(is_elsewhere), user.folders, replace=False)
        readable = np.isin(self.space_of, spaces) | np.isin(self.folder_of, folders)
        missing = round(len(readable) * user.percent / 100) - readable.sum()
        docs = self._random.choice(np.flatnonzero(~readable), max(0, missing), replace=False)
        readable[docs] = True

        now = datetime.now(timezone.utc)
        self.shares.append(Share("space", self.space_ids[expired], user.login, now - timedelta(days=1)))
        shared = [("space", self.space_ids[space]) for space in spaces]
        shared += [("folder", self.folder_ids[folder]) for folder in folders]
        shared += [("doc", self.doc_ids[doc]) for doc in docs]
        for number, (kind, resource) in enumerate(shared):
            expires_at = now + timedelta(days=30) if number % 3 == 0 else None
            self.shares.append(Share(kind, resource, user.login, expires_at))
        return readable


class Corpus:
    def __init__(self, size: int) -> None:
        self._random = np.random.default_rng(1)
        self._topics = Topics(self._random)
        self.searched = Tenant(self._random, self._topics, size)
        others = [Tenant(self._random, self._topics, size // 20) for _ in range(OTHER_TENANTS)]
        self.tenants = [self.searched, *others]

    def queries(self, user: User, count: int) -> list[Query]:
        """Return queries that are alternately about the topic of one of the user's documents, and about any topic."""
        topics = self._random.integers(SPACES, size=count)
        own_topics = self.searched.topic_of[self.searched.readable[user]]
        topics[::2] = self._random.choice(own_topics, len(topics[::2]))
        vectors = self._topics.vectors(topics)
        return [
            Query(vector.tolist(), self._topics.text(topic, QUERY_WORDS))
            for topic, vector in zip(topics, vectors, strict=True)
        ]
