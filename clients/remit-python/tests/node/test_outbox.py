import asyncio
import json
import subprocess
from contextlib import closing

import psycopg
import psycopg2
import pytest
import sqlalchemy as sa
from django.db import connections
from psycopg.rows import dict_row
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, declarative_base, scoped_session, sessionmaker

from remit_client import CreateGroup, Grant, RemitError, SetDisplayName, outbox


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


def engine(url, create=sa.create_engine, driver="psycopg"):
    return create(url.replace("postgresql:", f"postgresql+{driver}:"), poolclass=sa.NullPool)


def django(url):
    db = connections["postgresql"].copy()
    db.settings_dict["HOST"] = url.partition("host=")[2]
    return db


DRIVERS = {
    "psycopg": lambda url: psycopg.connect(url, row_factory=dict_row),
    "session": lambda url: Session(engine(url)),
    "scoped": lambda url: scoped_session(sessionmaker(engine(url))),
    "psycopg2": psycopg2.connect,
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
        scoped = async_scoped_session(async_sessionmaker(pool), asyncio.current_task)
        with_asyncpg = AsyncSession(engine(url, create_async_engine, "asyncpg"))
        for db in await psycopg.AsyncConnection.connect(url), AsyncSession(pool), scoped, with_asyncpg:
            async with db() if db is scoped else db:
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


LABEL, CLEANED = "zoë\u2028😀\0\x01\ud800!\udc00", "zoë\u2028😀\x01!"


@pytest.fixture(scope="module")
def ascii_url(node, url):
    """A database without a relay."""
    with psycopg.connect(url, autocommit=True) as db:
        db.execute("CREATE DATABASE ascii ENCODING 'SQL_ASCII' TEMPLATE template0")
    url = url.replace("/postgres?", "/ascii?")
    node.cli("sync", "init", "--database", url)
    return url


@pytest.fixture
def relay(ascii_url):
    """Runs the statements of a relay."""
    with psycopg.connect(ascii_url, autocommit=True, client_encoding="utf8") as db:
        db.execute("TRUNCATE remit_outbox, remit_outbox_tokens RESTART IDENTITY")
        db.execute("INSERT INTO remit_outbox_tokens VALUES ('/zoë', 1, 'done')")
        yield db.execute


DELIVER = "UPDATE remit_outbox SET delivered_at = now(), token = 'done', warning = 'zoë ' || id"


@pytest.mark.parametrize("name", DRIVERS)
def test_sql_ascii(ascii_url, relay, name):
    # SQLAlchemy itself cannot connect with the client encoding SQL_ASCII, and psycopg2 then sends only ASCII.
    db = DRIVERS[name](ascii_url + ("&client_encoding=utf8" if name not in ("psycopg", "django") else ""))
    if name == "django":
        db.settings_dict["NAME"] = "ascii"
    with closing(db):
        changes = [SetDisplayName("/zoë", LABEL), CreateGroup("group:zoë", description=LABEL)]
        row = outbox.enqueue(db, "/zoë", changes, reason=LABEL)
        db.commit()
        [stored] = relay("SELECT request FROM remit_outbox").fetchone()
        assert stored == json.loads(outbox.row("/zoë", changes, reason=LABEL)["request"])
        display, group = stored["changes"]
        assert stored["reason"] == display["set_display_name"]["display_name"] == CLEANED
        assert group["create_group"] == {"name": "group:zoë", "description": CLEANED}

        relay("UPDATE remit_outbox SET error_reason = 'WHY', error = 'no zoë'")
        with pytest.raises(RemitError, match=r"\(no zoë\).*OUTBOX_ROW_REJECTED") as caught:
            outbox.wait(db, row)
        assert caught.value.metadata["error_reason"] == "WHY"
        relay(DELIVER)
        assert outbox.wait_result(db, row) == outbox.Result("done", ("zoë 1",))
        assert outbox.wait(db, row) == outbox.wait_all(db, "/zoë") == outbox.token(db, "/zoë") == "done"


def test_a_row_has_no_escapes_that_sql_ascii_rejects(relay):
    row = outbox.row("key", [Grant("zoë😀", "/a", roles="reader")])
    relay("INSERT INTO remit_outbox (ordering_key, request) VALUES (%(ordering_key)s, %(request)s)", row)


def test_the_client_encoding_does_not_limit_a_row(url):
    with psycopg.connect(url, client_encoding="latin1") as db, db.transaction(force_rollback=True):
        outbox.enqueue(db, "key", [SetDisplayName("/a", LABEL)])


@pytest.mark.parametrize("identifier", ["a\0", "a\ud800"])
def test_identifiers_are_not_cleaned(url, identifier):
    for name, author in (identifier, "anna"), ("anna", identifier):
        with psycopg.connect(url) as db, pytest.raises(psycopg.DataError), db.transaction():
            outbox.enqueue(db, "key", [Grant(name, "/a", roles="reader")], on_behalf_of=author)


def test_warnings(ascii_url, relay, monkeypatch):
    with psycopg.connect(ascii_url, autocommit=True) as db:
        for key in "/zoë", "/zoë", "other", "/zoë":
            outbox.enqueue(db, key, [Grant("anna", "/a", roles="reader")])
        relay(f"{DELIVER} WHERE id = 1")
        monkeypatch.setattr("time.sleep", lambda _: relay(DELIVER))
        assert outbox.wait_all_result(db, "/zoë") == outbox.Result("done", ("zoë 2", "zoë 4"))

    async def main():
        async with await psycopg.AsyncConnection.connect(ascii_url) as db:
            assert await outbox.async_wait_result(db, 1) == outbox.Result("done", ("zoë 1",))
            assert await outbox.async_wait_all_result(db, "/zoë") == outbox.Result("done")
            relay("ALTER VIEW remit_outbox_status RENAME warning TO absent")  # as in an earlier release
            assert await outbox.async_wait_result(db, 1) == outbox.Result("done")
            relay("ALTER VIEW remit_outbox_status RENAME absent TO warning")

    asyncio.run(main())
