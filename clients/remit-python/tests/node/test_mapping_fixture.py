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
from django.db import connections
from sqlalchemy.orm import Session
from test_authorizer import FILES, connect, create_database, execute, issue

from remit_client import NO_MAPPING, AsyncRemit, Authorizer, Remit, RemitError, testing
from remit_client.fastapi import Authorization
from resource_types import ISSUE

remit = Remit("https://unused.invalid")


@pytest.fixture(scope="module")
def url(node, postgres_folder):
    with testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary):
        yield create_database(postgres_folder, "tests")


def job(db, client=remit, **options):
    return Authorization(client, db=lambda: db, subject=lambda: None, **options).job("user:1", db=db)


def reads(authorizer):
    return authorizer.check(ISSUE, "issue.read", issue())


def begin_serializable(db):
    execute(db, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    execute(db, "INSERT INTO members VALUES (1, 1)")


@pytest.mark.parametrize("name", ["psycopg", "psycopg2"])
def test_a_transaction_without_a_second_connection(url, name):
    with connect(name, url) as db:
        begin_serializable(db)
        with pytest.raises(RemitError, match=r"with a relay, .*not READ COMMITTED.*FRESHNESS_UNKNOWN"):
            reads(job(db))
        with pytest.warns(RuntimeWarning, match="with a relay"):
            assert reads(Authorizer(remit, db, "user:1"))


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
