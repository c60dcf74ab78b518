"""The application's tables in PostgreSQL."""

import os
from uuid import UUID

import psycopg
from pgvector.psycopg import register_vector
from pgvector.sqlalchemy import Vector
from sqlalchemy import Engine, create_engine, select
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from corpus import DIMENSIONS, FOLDERS_PER_SPACE, Corpus, Tenant

TABLES = f"""
    CREATE TABLE folders (id uuid PRIMARY KEY, workspace_id uuid NOT NULL, space_id uuid NOT NULL);
    CREATE TABLE docs (
        id uuid PRIMARY KEY, workspace_id uuid NOT NULL, folder_id uuid NOT NULL,
        body text NOT NULL, embedding vector({DIMENSIONS}) NOT NULL)"""
SHARES = """
    CREATE TABLE {kind}_shares (
        workspace_id uuid NOT NULL, {kind}_id uuid, login text, expires_at timestamptz,
        PRIMARY KEY ({kind}_id, login))"""
INDEXES = """
    SET maintenance_work_mem = '1GB';
    CREATE INDEX ON docs (workspace_id, folder_id);
    CREATE INDEX ON docs USING hnsw (embedding vector_cosine_ops)"""


class Base(DeclarativeBase):
    pass


class Doc(Base):
    __tablename__ = "docs"
    id: Mapped[UUID] = mapped_column(primary_key=True)
    workspace_id: Mapped[UUID]
    folder_id: Mapped[UUID]
    body: Mapped[str]
    embedding: Mapped[list[float]] = mapped_column(Vector(DIMENSIONS), deferred=True)


def connect() -> psycopg.Connection:
    return psycopg.connect(os.environ["REMIT_DATABASE"], autocommit=True)


def engine() -> Engine:
    return create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(os.environ["REMIT_DATABASE"]))


def load(db: Session, ids: list[str]) -> dict[str, Doc]:
    return {str(doc.id): doc for doc in db.scalars(select(Doc).where(Doc.id.in_(map(UUID, ids))))}


def create(corpus: Corpus) -> None:
    with connect() as db:
        db.execute("CREATE EXTENSION vector")
        register_vector(db)
        db.execute(TABLES)
        for kind in ("space", "folder", "doc"):
            db.execute(SHARES.format(kind=kind))
        for tenant in corpus.tenants:
            insert(db.cursor(), tenant)
        db.execute(INDEXES)
        db.execute("VACUUM ANALYZE")


def insert(cursor: psycopg.Cursor, tenant: Tenant) -> None:
    with cursor.copy("COPY folders FROM STDIN") as copy:
        for folder, folder_id in enumerate(tenant.folder_ids):
            copy.write_row((folder_id, tenant.id, tenant.space_ids[folder // FOLDERS_PER_SPACE]))
    with cursor.copy("COPY docs FROM STDIN (FORMAT binary)") as copy:
        copy.set_types(["uuid", "uuid", "uuid", "text", "vector"])
        for doc, doc_id in enumerate(tenant.doc_ids):
            folder_id = tenant.folder_ids[tenant.folder_of[doc]]
            copy.write_row((doc_id, tenant.id, folder_id, tenant.texts[doc], tenant.vectors[doc]))
    for share in tenant.shares:
        row = (tenant.id, share.id, share.login, share.expires_at)
        cursor.execute(f"INSERT INTO {share.kind}_shares VALUES (%s, %s, %s, %s)", row)
