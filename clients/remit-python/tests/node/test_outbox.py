import asyncio
import subprocess
from contextlib import closing

import psycopg
import pytest
import sqlalchemy as sa
from django.db import connections
from psycopg.rows import dict_row
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, declarative_base

from remit_client import Grant, RemitError, outbox


@pytest.fixture(scope="module")
def url(node, postgres_folder):
    url = f"postgresql://postgres@/postgres?host={postgres_folder}"
    node.cli("sync", "init", "--database", url)
    with psycopg.connect(url) as db:
        # With this isolation level, polling within one transaction would never end.
        db.execute("CREATE USER app SUPERUSER; ALTER USER app SET default_transaction_isolation = 'repeatable read'")
    with subprocess.Popen([node.binary, "sync", "--database", url], env=node.env) as relay:
        yield url.replace("postgres@", "app@")
        relay.kill()


def engine(url, create=sa.create_engine):
    return create(url.replace("postgresql:", "postgresql+psycopg:"), poolclass=sa.NullPool)


def django(url):
    db = connections["postgresql"].copy()
    db.settings_dict["HOST"] = url.partition("host=")[2]
    return db


DRIVERS = {
    "psycopg": lambda url: psycopg.connect(url, row_factory=dict_row),
    "session": lambda url: Session(engine(url)),
    "connection": lambda url: engine(url).connect(),
    "django": django,
}


@pytest.mark.parametrize("name", DRIVERS)
def test_delivery(node, url, name):
    with closing(DRIVERS[name](url)) as db:
        assert outbox.wait_all(db, name) is None
        row = outbox.enqueue(db, name, [Grant(name, "/it's/%s/:x", roles="reader")], reason="why")
        assert outbox.token(db, name) is None  # and the transaction stays open
        db.commit()
        token = outbox.wait_all(db, name)
        assert token == outbox.wait(db, row) == outbox.token(engine(url), "other", name)
    assert node.client.check(name, "read", "/it's/%s/:x", token=token)


def test_waiting_keeps_the_objects_of_a_session_loaded(url):
    class Entry(declarative_base()):
        __tablename__ = "remit_outbox"
        id = sa.Column(sa.BigInteger, primary_key=True)

    with Session(engine(url), expire_on_commit=False) as db:
        entry = db.get(Entry, outbox.enqueue(db, "orm", [Grant("anna", "/a", roles="reader")]))
        db.commit()
        outbox.wait(db, entry.id)
        assert not sa.inspect(entry).expired


def test_async_delivery(url):
    async def main():
        pool = engine(url, create_async_engine)
        for db in await psycopg.AsyncConnection.connect(url), AsyncSession(pool):
            async with db:
                with pytest.raises(TypeError, match="async_"):
                    outbox.token(db, "async")
                row = await outbox.async_enqueue(db, "async", [Grant("anna", "/a", roles="reader")])
                await db.commit()
                token = await outbox.async_wait(db, row)
                assert token == await outbox.async_token(pool, "async") == await outbox.async_wait_all(db, "async")

    asyncio.run(main())


def test_errors(url):
    valid = [Grant("anna", "/a", roles="reader")]
    for key, changes in ("", valid), ("key", []):
        with pytest.raises(RemitError, match="INCOMPLETE_REQUEST"):
            outbox.row(key, changes)
    with psycopg.connect(url) as db:
        rejected = outbox.enqueue(db, "bad", [Grant("anna", "/a", roles="missing")])
        blocked = outbox.enqueue(db, "bad", valid)
        with pytest.raises(ValueError, match="commit first"):
            outbox.wait(db, rejected)
        db.commit()
        for row, reason in (rejected, "OUTBOX_ROW_REJECTED"), (blocked, "OUTBOX_ROW_BLOCKED"):
            with pytest.raises(RemitError, match=reason) as caught:
                outbox.wait(db, row)
            expected = {"row": str(row), "rejected_row": str(rejected), "error_reason": "ROLE_NOT_FOUND"}
            assert caught.value.metadata == expected
        db.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
        uncommitted = outbox.enqueue(db, "key", valid)
        with pytest.raises(RemitError, match="OUTBOX_TIMEOUT"):
            outbox.wait(db, uncommitted, timeout=0.02)
        db.rollback()
        with pytest.raises(RemitError, match="OUTBOX_ROW_NOT_FOUND"):
            outbox.wait(db, uncommitted)


def test_a_reconciliation_gives_every_key_a_token(url):
    with psycopg.connect(url) as db, db.transaction(force_rollback=True):
        db.execute("INSERT INTO remit_outbox_tokens VALUES ('old', 1, 'a'), ('', 2, 'b'), ('new', 3, 'c')")
        assert [outbox.token(db, key) for key in ("none", "old", "new")] == ["b", "b", "c"]
