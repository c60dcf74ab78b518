"""What passes with the fixture must work with a relay."""

import asyncio
import os
import socket
import sqlite3
import subprocess
import sys
import time
from contextlib import closing

import httpx
import psycopg
import pytest
import sqlalchemy as sa
from django.core.exceptions import PermissionDenied
from django.db import connections
from django.http import HttpResponse
from django.test import RequestFactory
from fastapi import FastAPI
from fastapi.testclient import TestClient
from sqlalchemy.orm import Session
from test_authorizer import FILES, connect, create_database, execute, issue

from remit_client import NO_MAPPING, AsyncRemit, Authorizer, Remit, RemitError, testing
from remit_client.django import Authorization as DjangoAuthorization
from remit_client.fastapi import Authorization
from resource_types import ISSUE

remit = Remit("https://unused.invalid")
PUBLIC = {"confidential": "false"}


@pytest.fixture(scope="module")
def fixture(node):
    with testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary) as fixture:
        yield fixture


@pytest.fixture(scope="module")
def url(fixture, postgres_folder):
    return create_database(postgres_folder, "tests")


def job(db, client=remit, **options):
    return Authorization(client, db=lambda: db, subject=lambda: None, **options).job("user:1", db=db)


def reads(authorizer):
    return authorizer.check(ISSUE, "issue.read", issue())


def test_only_rows_give_mapped_grants(fixture):
    with pytest.raises(RemitError, match="members") as raised:
        remit.grant("user:1", "/ws/1/team/a", roles=["reader"])
    assert raised.value.reason == "MAPPED_RECORD"


def begin_serializable(db):
    execute(db, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    execute(db, "INSERT INTO members VALUES (1, 1)")


@pytest.mark.parametrize("name", ["psycopg", "psycopg2"])
def test_a_transaction_without_a_second_connection(url, name):
    with connect(name, url) as db:
        begin_serializable(db)
        for authorizer in job(db), Authorizer(remit, db, "user:1"):
            with pytest.raises(RemitError, match=r"with a relay, .*not READ COMMITTED.*FRESHNESS_UNKNOWN"):
                reads(authorizer)


@pytest.mark.parametrize("name", ["session", "connection", "django"])
def test_a_transaction_with_a_second_connection(url, name):
    with connect(name, url) as db:
        begin_serializable(db)
        assert reads(job(db))


def test_an_async_transaction_without_a_second_connection(node, url):
    async def main():
        async with await psycopg.AsyncConnection.connect(url) as db:
            await db.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
            await reads(job(db, client))

    client = AsyncRemit("https://unused.invalid")
    with (
        testing.MappingFixture(client, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary),
        pytest.raises(RemitError, match="with a relay"),
    ):
        asyncio.run(main())


@pytest.mark.parametrize("name", ["psycopg", "psycopg2"])
@pytest.mark.parametrize("sql", ["ALTER TABLE bans DISABLE TRIGGER ALL", "TRUNCATE bans"])
def test_uncommitted_ddl_without_a_second_connection(url, name, sql):
    with connect(name, url) as db:
        execute(db, f"INSERT INTO members VALUES (1, 1); {sql}")
        for authorizer in [job(db), Authorizer(remit, db, "user:1")] * 2:
            with pytest.raises(RemitError, match=r"with a relay, .*altered .*bans.*FRESHNESS_UNKNOWN"):
                reads(authorizer)


@pytest.mark.parametrize(
    ("name", "sql"),
    [
        ("session", "TRUNCATE bans"),
        ("psycopg", "TRUNCATE unmapped"),
        ("psycopg", "DROP TABLE bans; CREATE TABLE bans (ws int, id int, permission text, PRIMARY KEY (ws, id))"),
    ],
)
def test_uncommitted_ddl_that_is_accepted(url, name, sql):
    with connect(name, url) as db:
        execute(db, "CREATE TABLE IF NOT EXISTS unmapped ()")
        db.commit()
        execute(db, f"INSERT INTO members VALUES (1, 1); {sql}")
        assert reads(job(db))


def guarded_app(client, db):
    app = FastAPI()
    requires = Authorization(client, db=lambda: db, subject=lambda: "user:1").requires
    app.get("/", dependencies=[requires("issue.read", "/ws/1/team/a", values=lambda _: PUBLIC)])(lambda: None)
    return app


def test_a_guard_of_fastapi_sees_the_rows(url):
    with connect("session", url) as db:
        client = TestClient(guarded_app(remit, db))
        for sql, status in ("INSERT INTO members VALUES (1, 1)", 200), ("DELETE FROM members", 403):
            execute(db, sql)
            assert client.get("/").status_code == status


def test_an_async_guard_sees_the_rows(node, url):
    async def main():
        client = AsyncRemit("https://unused.invalid")
        async with await psycopg.AsyncConnection.connect(url) as db:
            http = httpx.AsyncClient(transport=httpx.ASGITransport(guarded_app(client, db)))
            with testing.MappingFixture(client, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary):
                await db.execute("INSERT INTO members VALUES (1, 1)")
                assert (await http.get("http://app/")).status_code == 200
            await db.rollback()

    asyncio.run(main())


def test_a_guard_of_django_sees_the_rows(url):
    with connect("django", url) as db:
        requires = DjangoAuthorization(remit, db=db, subject=lambda _: "user:1").requires
        view = requires("issue.read", "/ws/1/team/a", values=lambda _: PUBLIC)(lambda _: HttpResponse())
        execute(db, "INSERT INTO members VALUES (1, 1)")
        assert view(RequestFactory().get("/")).status_code == 200
        execute(db, "DELETE FROM members")
        with pytest.raises(PermissionDenied):
            view(RequestFactory().get("/"))


def test_a_standby_needs_the_option(url, standby_folder):
    with psycopg.connect(host=standby_folder, user="postgres", dbname="tests") as db:
        with pytest.raises(RemitError, match="not a standby"):
            reads(job(db))
        assert not reads(job(db, allow_standby=True))


@pytest.mark.parametrize(
    "open_db",
    [lambda: sqlite3.connect(":memory:"), lambda: Session(sa.create_engine("sqlite://")), connections["default"].copy],
)
def test_sqlite(url, open_db):
    with closing(open_db()) as db, pytest.raises(RuntimeError, match="needs PostgreSQL, but the database is sqlite"):
        reads(Authorizer(remit, db, "user:1"))


def test_no_mapping(url):
    with pytest.raises(RemitError, match="MAPPING_IGNORED"):
        reads(Authorizer(remit, NO_MAPPING, "user:1"))


def is_listening(url):
    address = httpx.URL(url)
    with socket.socket() as probe:
        return probe.connect_ex((address.host, address.port)) == 0


def test_a_node_ends_with_its_killed_parent(node, tmp_path):
    script = "from remit_client.testing import start_node\nwith start_node() as node: input(node.url + '\\n')"
    env = dict(os.environ, REMIT_BINARY=node.binary, TMPDIR=str(tmp_path))
    pipe = subprocess.PIPE
    with subprocess.Popen([sys.executable, "-c", script], env=env, stdin=pipe, stdout=pipe, text=True) as parent:
        url = parent.stdout.readline().strip()
        assert is_listening(url)
        parent.kill()
    deadline = time.monotonic() + 60
    while any(tmp_path.iterdir()):
        assert time.monotonic() < deadline, "the node's directory is still there"
        time.sleep(0.02)
    assert not is_listening(url)
