import asyncio
import os
import signal
import socket
import statistics
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import django
import httpx
import psycopg
import psycopg_pool
import pytest
import sqlalchemy as sa
from drivers import DRIVERS, engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from remit_client import (
    NO_MAPPING,
    AsyncAuthorizer,
    AsyncRemit,
    Authorizer,
    Cache,
    Question,
    Remit,
    RemitError,
    Search,
    SearchIndex,
    SetRoleConditions,
    TableDescription,
    _connections,
    testing,
)
from remit_client.typed import AccessDeniedError
from resource_types import ISSUE

FILES = Path(__file__).parents[3] / "testdata/generated"


def issue(ws=1, id=1, team="a"):
    return SimpleNamespace(workspace_id=ws, id=id, team_id=team, confidential=False, reporter_id=None)


def reads(remit, db, row=None, user="user:1", wait=60, **options):
    try:
        return Authorizer(remit, db, user, wait=wait, **options).check(ISSUE, "issue.read", row or issue())
    except RemitError as error:
        return error.reason


def execute(db, sql):
    if not hasattr(db, "cursor"):
        return db.execute(sa.text(sql))
    with db.cursor() as cursor:
        return cursor.execute(sql)


def create_database(folder, name):
    with psycopg.connect(host=folder, user="postgres", autocommit=True) as db:
        db.execute(f"CREATE DATABASE {name}")
    with psycopg.connect(url := f"postgresql://postgres@/{name}?host={folder}") as db:
        db.execute((FILES / "tables.sql").read_text())
    return url


def connect(name, url):
    db = DRIVERS[name](url)
    if name == "django":
        db.settings_dict["NAME"] = sa.make_url(url).database
        db.set_autocommit(False)
    return closing(db)


@pytest.fixture(scope="module")
def system(node, postgres_folder):
    url = create_database(postgres_folder, "tracker")
    with (
        testing.start_node(FILES / "policy.yaml", binary=node.binary) as own,
        psycopg.connect(url, autocommit=True) as db,
    ):
        own.cli("sync", "init", "--database", url, "--mapping", str(FILES / "mapping.yaml"))
        with subprocess.Popen([own.binary, "sync", "--database", url], env=own.env) as relay:
            yield SimpleNamespace(node=own, remit=own.client, url=url, db=db, relay=relay)
            relay.kill()


@pytest.fixture
def s(system):
    system.db.execute("DELETE FROM members; INSERT INTO members VALUES (1, 1), (2, 1)")
    assert Authorizer(system.remit, system.db, "user:1", wait=60).refresh()
    return system


@contextmanager
def undelivered(s, sql):
    s.relay.send_signal(signal.SIGSTOP)
    os.waitpid(s.relay.pid, os.WUNTRACED)
    try:
        s.db.execute(sql)
        yield
    finally:
        s.relay.send_signal(signal.SIGCONT)


def test_a_page_takes_one_query_and_one_call(s):
    db, queries, page = engine(s.url), [], [issue(1 + i % 2, i, "abc"[i % 3]) for i in range(20)]
    sa.event.listen(db, "before_cursor_execute", lambda *_: queries.append(1))
    authz = Authorizer(s.remit, db, "user:1", "/ws/1", wait=60)
    with patch.object(s.remit, "check_many", wraps=s.remit.check_many) as calls:
        authz.prefetch(ISSUE, page)
        assert [authz.check(ISSUE, "issue.read", row) for row in page] == [row.team_id == "a" for row in page]
        assert authz.permissions_many(ISSUE, page[:2]) == [{"issue.read"}, set()]
    assert authz.list_page(ISSUE, "issue.read", lambda *_: page[:1], size=1) == page[:1]
    assert (len(queries), calls.call_count) == (1, 1)
    s.db.execute("DELETE FROM members")
    assert authz.refresh()
    assert not authz.check(ISSUE, "issue.read", page[0])


def test_only_a_revocation_that_applies_fails(s):
    with undelivered(s, "DELETE FROM members WHERE ws = 2; INSERT INTO members VALUES (1, 2)"):
        assert reads(s.remit, s.db, user="user:2", wait=0.02) is False
        assert reads(s.remit, s.db, issue(2), wait=0, allow_stale=True) is True
        authz = Authorizer(s.remit, s.db, "user:1", "/ws/1", wait=0.02)
        assert not authz.refresh()
        assert authz.list_filter(ISSUE, "issue.read").tree.operator != "NEVER"
        with pytest.raises(RemitError, match=r"the relay .* /ws/2"):
            authz.check_path("issue.read", "/ws/1/issue/1", parents=["/ws/2/team/a"])
        with pytest.raises(RemitError, match="RELAY_BEHIND"):
            authz.list_filter(TableDescription("/ws/{ws:int}/issue/{id}", parents=["/ws/{other}/team/a"]), "issue.read")
    assert reads(s.remit, s.db, user="user:2") is True


def test_a_search_is_as_fresh_as_a_list(s):
    search = Search(SearchIndex("qdrant"), find=lambda *_: [1], key=int, load=lambda _: {1: issue()})

    def access(wait=60):
        return Authorizer(s.remit, s.db, "user:1", "/ws/1", wait=wait)

    before = access().search_filter(ISSUE, "issue.read", search.index)
    assert len(access().list_page(ISSUE, "issue.read", search, size=1)) == 1
    with undelivered(s, "DELETE FROM members WHERE ws = 1"):
        with pytest.raises(RemitError, match="RELAY_BEHIND"):
            access(wait=0).search_filter(ISSUE, "issue.read", search.index)
        with pytest.raises(RemitError, match="RELAY_BEHIND"):
            access(wait=0).list_page(ISSUE, "issue.read", search, size=1)
    assert access().search_filter(ISSUE, "issue.read", search.index).json != before.json
    assert access().list_page(ISSUE, "issue.read", search, size=1) == []


def test_an_explanation_is_as_fresh_as_a_check(s):
    with undelivered(s, "DELETE FROM members WHERE ws = 1"), pytest.raises(RemitError, match="RELAY_BEHIND"):
        Authorizer(s.remit, s.db, "user:1", wait=0).explain(ISSUE, "issue.read", issue())
    why = Authorizer(s.remit, s.db, "user:1", wait=60).explain(ISSUE, "issue.read", issue())
    assert (why.allowed, why.staff_only.code) == (False, "GRANT_REVOKED")


def test_a_bystander_is_served_and_staleness_is_bounded(s):
    with undelivered(s, "DELETE FROM members WHERE ws = 1"):
        assert reads(s.remit, s.db, user="user:2", wait=0) is False
        with pytest.raises(RemitError, match="RELAY_BEHIND"):
            Authorizer(s.remit, s.db, "user:2", "/ws/1", wait=0).token()
        assert reads(s.remit, s.db, wait=0, max_staleness=3600) is True
        assert reads(s.remit, s.db, wait=0, max_staleness=1e-9) == "RELAY_BEHIND"


@pytest.mark.parametrize("level", ["READ COMMITTED", "SERIALIZABLE"])
@pytest.mark.parametrize("name", DRIVERS)
def test_a_transaction_sees_later_revocations_but_not_its_own(s, name, level):
    with connect(name, s.url) as db:
        assert reads(s.remit, db) is True
        if name == "django":  # without autocommit, it is always in a transaction
            db.rollback()
        execute(db, f"SET TRANSACTION ISOLATION LEVEL {level}")
        execute(db, "DELETE FROM members WHERE ws = 1")
        with undelivered(s, "DELETE FROM members WHERE ws = 2"):
            results = [reads(s.remit, db, issue(ws), wait=0.01) for ws in (1, 2)]
        has_no_other = level == "SERIALIZABLE" and name.startswith("psycopg")
        assert results == (["FRESHNESS_UNKNOWN"] * 2 if has_no_other else [True, "RELAY_BEHIND"])
        db.commit()
        assert reads(s.remit, db) is False


PREPARED = "SELECT statement FROM pg_prepared_statements"


@pytest.mark.parametrize("default", ["read\\ committed", "serializable"])
@pytest.mark.parametrize("level", ["AUTOCOMMIT", "READ COMMITTED", "SERIALIZABLE"])
def test_a_pooled_connection_keeps_its_prepared_statements_and_level(s, level, default):
    url = s.url.replace("postgresql:", "postgresql+psycopg:")
    options = {"options": f"-c default_transaction_isolation={default}", "prepare_threshold": 0}
    pool = sa.create_engine(url, isolation_level=level, pool_size=1, connect_args=options)

    def state():
        with pool.begin() as db:
            driver = db.connection.driver_connection
            return driver.autocommit, driver.isolation_level, driver.prepare_threshold, execute(db, PREPARED).all()

    with pool.begin() as db:
        execute(db, "SELECT 'of the application'")
    state()
    before = state()
    assert ("SELECT 'of the application'",) in before[-1]
    with Session(pool) as session:
        assert [reads(s.remit, db) for db in (session, pool)] == [True, True]
    assert state() == before
    pool.dispose()


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_an_asynchronous_pool_stays_in_autocommit(s, driver):
    async def main():
        url = s.url.replace("postgresql:", f"postgresql+{driver}:")
        pool = create_async_engine(url, isolation_level="AUTOCOMMIT", pool_size=1, max_overflow=0)
        async with pool.connect() as db:
            await db.exec_driver_sql("SET default_transaction_isolation = serializable")
        async with s.node.async_client() as remit:
            assert await AsyncAuthorizer(remit, pool, "user:1", wait=60).check(ISSUE, "issue.read", issue())
        async with pool.connect() as db:
            assert len({await db.scalar(sa.text("SELECT txid_current()")) for _ in range(2)}) == 2
        await pool.dispose()

    asyncio.run(main())


@pytest.mark.parametrize("autocommit", [False, True])
def test_a_plain_connection_keeps_its_prepared_statements(s, autocommit):
    with psycopg.connect(s.url, autocommit=autocommit) as db:
        db.execute("SET default_transaction_isolation = serializable")
        db.commit()
        assert reads(s.remit, db, schema="missing") == "FRESHNESS_UNKNOWN"
        assert db.info.transaction_status == psycopg.pq.TransactionStatus.IDLE
        db.execute("SELECT 'of the application'", prepare=True)
        db.commit()
        assert reads(s.remit, db) is True
        assert db.execute(PREPARED).fetchall() == [("SELECT 'of the application'",)]


@pytest.mark.parametrize("level", ["READ COMMITTED", "AUTOCOMMIT"])
def test_a_listener_prepares_the_transaction_of_the_query(s, level):
    pool = sa.create_engine(s.url.replace("postgresql:", "postgresql+psycopg:"), isolation_level=level)
    sa.event.listen(pool, "begin", lambda db: db.connection.execute("SET LOCAL ROLE pg_monitor"))
    with pytest.raises(RemitError, match="permission denied"):
        Authorizer(s.remit, Session(pool), "user:1").check(ISSUE, "issue.read", issue())
    pool.dispose()


def test_a_connection_that_returns_text_as_bytes(s):
    with psycopg.connect(s.url, client_encoding="sql_ascii") as db:
        assert [reads(s.remit, db, user=user) for user in ("user:1", "user:2")] == [True, False]


@pytest.mark.parametrize("name", DRIVERS)
def test_uncommitted_ddl_needs_a_second_connection(s, name):
    with connect(name, s.url) as db:
        execute(db, "ALTER TABLE bans DISABLE TRIGGER ALL")
        assert reads(s.remit, db) == ("FRESHNESS_UNKNOWN" if name.startswith("psycopg") else True)
        db.rollback()


def test_an_idle_connection_needs_no_second_one(s):
    url = s.url.replace("postgresql:", "postgresql+psycopg:")
    pool = sa.create_engine(url, isolation_level="SERIALIZABLE", pool_size=1, max_overflow=0, pool_timeout=0)
    with pool.connect() as db:
        assert [reads(s.remit, each) for each in (db, Session(db))] == [True, True]
        assert execute(db, "SHOW transaction_isolation").scalar() == "serializable"
    pool.dispose()


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_a_second_connection_does_not_wait_for_a_full_pool(s, driver):
    url = s.url.replace("postgresql:", f"postgresql+{driver}:")
    pool = sa.create_engine(url, isolation_level="SERIALIZABLE", pool_size=1, max_overflow=0, pool_timeout=0)
    with Session(pool) as db:
        execute(db, "SELECT 1")
        assert reads(s.remit, db) is True
    pool.dispose()


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_a_second_connection_does_not_wait_for_a_full_async_pool(s, driver):
    async def main():
        url = s.url.replace("postgresql:", f"postgresql+{driver}:")
        pool = create_async_engine(url, isolation_level="SERIALIZABLE", pool_size=1, max_overflow=0, pool_timeout=5)
        async with s.node.async_client() as remit, AsyncSession(pool) as db:
            await db.execute(sa.text("SELECT 1"))
            assert await AsyncAuthorizer(remit, db, "user:1", wait=60).check(ISSUE, "issue.read", issue())
        await pool.dispose()

    asyncio.run(main())


def test_requests_that_hold_an_engines_connections_do_not_wait_for_it(s):
    url = s.url.replace("postgresql:", "postgresql+psycopg:")
    pool = sa.create_engine(url, pool_size=2, max_overflow=1, pool_timeout=5)
    all_hold_one = threading.Barrier(3, timeout=60)

    def request(_):
        with pool.connect():
            all_hold_one.wait()
            result = reads(s.remit, pool)
            all_hold_one.wait()
        return result

    with ThreadPoolExecutor(3) as threads:
        assert list(threads.map(request, range(3))) == [True] * 3
    pool.dispose()


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_a_burst_on_a_full_engine_opens_few_connections(s, driver):
    async def main():
        pool = create_async_engine(s.url.replace("postgresql:", f"postgresql+{driver}:"), pool_size=1, max_overflow=0)
        async with s.node.async_client() as remit, pool.connect():
            events = []
            sa.event.listen(pool.sync_engine, "connect", lambda *_: events.append("connect"))
            sa.event.listen(pool.sync_engine, "close", lambda *_: events.append("close"))
            authorizers = [AsyncAuthorizer(remit, pool, "user:1", wait=60) for _ in range(20)]
            assert all(await asyncio.gather(*(each.check(ISSUE, "issue.read", issue()) for each in authorizers)))
            assert events == ["connect", "close"]
        await pool.dispose()

    asyncio.run(main())


def test_the_wait_for_a_pool_of_psycopg_ends_with_its_own_timeout(s):
    async def main():
        pool = psycopg_pool.AsyncConnectionPool(s.url, min_size=1, timeout=60, open=False)
        async with s.node.async_client() as remit, pool, pool.connection():
            pool.timeout = 0.01
            await AsyncAuthorizer(remit, pool, "user:1", wait=0).check(ISSUE, "issue.read", issue())

    with pytest.raises(RemitError, match=r"after 0.01 sec.*FRESHNESS_UNKNOWN"):
        asyncio.run(main())
    with psycopg_pool.ConnectionPool(s.url, min_size=1, timeout=60, open=True) as pool:
        assert reads(s.remit, pool) is True
        with pool.connection():
            pool.timeout = 0.01
            with pytest.raises(RemitError, match=r"after 0.01 sec.*FRESHNESS_UNKNOWN"):
                Authorizer(s.remit, pool, "user:1", wait=0).check(ISSUE, "issue.read", issue())


@pytest.mark.parametrize("set_by", ["engine", "option", "django"])
def test_a_snapshot_takes_one_query(s, set_by):
    url = s.url.replace("postgresql:", "postgresql+psycopg:")
    if set_by == "engine":
        db = Session(sa.create_engine(url, poolclass=sa.NullPool, isolation_level="REPEATABLE READ"))
    elif set_by == "option":
        db = Session(engine(s.url).execution_options(isolation_level="REPEATABLE READ"))
    else:
        db = DRIVERS["django"](s.url)
        db.settings_dict.update(NAME="tracker", OPTIONS={"isolation_level": psycopg.IsolationLevel.REPEATABLE_READ})
        db.set_autocommit(False)
    with closing(db), patch.object(_connections, "_first_row", wraps=_connections._first_row) as queries:
        execute(db, "SELECT 1")
        assert reads(s.remit, db) is True
    assert queries.call_count == 1


@pytest.mark.skipif(django.VERSION < (5, 1), reason="this release has no pool")
def test_a_second_connection_does_not_wait_for_the_pool_of_django(s):
    db = DRIVERS["django"](s.url)
    db.settings_dict.update(NAME="tracker", OPTIONS={"pool": {"min_size": 1, "max_size": 1, "timeout": 10}})
    try:
        db.set_autocommit(False)
        execute(db, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        assert reads(s.remit, db) is True
    finally:
        db.close()
        db.close_pool()


def test_no_mapping_is_reported_once_and_does_not_fail(s, project, caplog):
    assert not Authorizer(project.client, NO_MAPPING, "anna").check_path("read", "/d")
    assert "has a mapping" not in caplog.text
    assert [reads(s.remit, NO_MAPPING) for _ in range(2)] == [True, True]
    assert caplog.text.count("the project has a mapping") == 1


def test_an_outage_takes_no_connection():
    transport = httpx.MockTransport(lambda _: httpx.Response(502))
    remit = Remit("https://unused.invalid", key="a", transport=transport, fail_fast_after=0.01)
    with patch.multiple("remit_client._outage", PROBE_INTERVAL=600, EVIDENCE_SECONDS=600):
        with patch("remit_client._outage.Outage._is_forgotten", return_value=False):
            assert reads(remit, NO_MAPPING) == "NO_ANSWER"
        assert reads(remit, "no database") == "NO_ANSWER"


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_asyncio(s, driver):
    async def main():
        pool = engine(s.url, create_async_engine, driver).execution_options(isolation_level="SERIALIZABLE")
        async with (
            s.node.async_client() as remit,
            AsyncSession(pool) as session,
            await psycopg.AsyncConnection.connect(s.url) as raw,
        ):
            await session.execute(sa.text("SELECT 1"))
            for db in pool, session, raw:
                authz = AsyncAuthorizer(remit, db, "user:1", wait=0.01)
                checks = [authz.check(ISSUE, "issue.read", row) for row in (issue(), issue(team="b"), issue(2))]
                allowed, denied, failed = await asyncio.gather(*checks, return_exceptions=True)
                assert (allowed, denied, failed.reason) == (True, False, "RELAY_BEHIND")
            with pytest.raises(TypeError, match="of type Remit"):
                Authorizer(remit, raw, "user:1")

    with undelivered(s, "DELETE FROM members WHERE ws = 2"):
        asyncio.run(main())


def test_a_standby_needs_the_option_and_is_as_fresh_as_its_replay(s, standby_folder):
    url = f"postgresql://postgres@/tracker?host={standby_folder}"

    async def reads_in_an_old_snapshot(driver):
        pool = engine(url, create_async_engine, driver).execution_options(isolation_level="REPEATABLE READ")
        async with s.node.async_client() as remit, AsyncSession(pool) as db:
            await db.execute(sa.text("SELECT 1"))
            authz = AsyncAuthorizer(remit, db, "user:1", wait=60, allow_standby=True)
            return await authz.check(ISSUE, "issue.read", issue())

    with ExitStack() as stack:
        standby = stack.enter_context(psycopg.connect(url, autocommit=True))
        dbs = {"autocommit": standby, "engine": engine(url)}
        for name in DRIVERS:
            db = stack.enter_context(connect(name, url))
            assert reads(s.remit, db, allow_standby=True) is True, name
            if not name.startswith("psycopg"):  # the others can open a second connection
                db.rollback()
                execute(db, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
                execute(db, "SELECT 1")
            dbs[name] = db

        def outcomes(**options):
            return {name: reads(s.remit, db, allow_standby=True, **options) for name, db in dbs.items()}

        for db in dbs.values():
            with pytest.raises(RemitError, match=r"allow_standby accepts .*FRESHNESS_UNKNOWN"):
                Authorizer(s.remit, db, "user:1").check(ISSUE, "issue.read", issue())
        assert outcomes() == dict.fromkeys(dbs, True)
        assert all(asyncio.run(reads_in_an_old_snapshot(driver)) for driver in ("psycopg", "asyncpg"))

        with undelivered(s, "DELETE FROM members"):
            deadline = time.monotonic() + 60
            while standby.execute("SELECT 1 FROM members").fetchone():
                assert time.monotonic() < deadline, "the standby does not replay the deletion"
                time.sleep(0.01)
            assert outcomes(wait=0) == dict.fromkeys(dbs, "RELAY_BEHIND")
        assert outcomes() == dict.fromkeys(dbs, False)


def test_empty_tables_are_not_fresh(s: SimpleNamespace, postgres_folder: str) -> None:
    url = create_database(postgres_folder, "schema_only")
    s.node.cli("sync", "init", "--database", url, "--mapping", str(FILES / "mapping.yaml"))
    with psycopg.connect(url, autocommit=True) as db:
        assert reads(s.remit, db, wait=0) == "RELAY_BEHIND"
        assert reads(s.remit, db, allow_stale=True) is True
        for table in ("mapping_file", "mapping_state"):
            db.execute(f"DELETE FROM remit_sync.{table}")
            assert reads(s.remit, db, wait=0) == "FRESHNESS_UNKNOWN"
            assert reads(s.remit, db, allow_stale=True) == "FRESHNESS_UNKNOWN"


def test_shadow_mode(s):
    with Remit(s.node.url, key=s.node.key, project=s.node.project, cache=Cache(60)) as remit:
        authz = Authorizer(remit, s.db, "user:1")
        assert [authz.check(ISSUE, "issue.read", issue(id=7), **old) for old in ({}, {"expected": 0})] == [True, True]
    with Remit(s.node.url, key=s.node.key, project=s.node.project, shadow=True) as remit:
        authz = Authorizer(remit, "no database", "user:1")
        with patch("remit_client._client.SHADOW_TIMEOUT", 60):
            authz.require(ISSUE, "issue.read", issue(id=8, team="b"), expected=True)
        with pytest.raises(RemitError, match="FRESHNESS_UNKNOWN"):
            authz.check(ISSUE, "issue.read", issue(id=8, team="b"))
        with pytest.raises(AccessDeniedError):
            ISSUE.require(remit, "user:1", "issue.read", issue(id="invalid"), expected=False)
        with pytest.raises(TypeError, match="invalid expected"):
            remit.check("user:1", "issue.read", "/ws", expected=reads)
        assert authz.check(ISSUE, "issue.read", issue(id=7), expected=None) is False
        assert remit.check_many([Question("a", "b", "/ws"), Question("a", "b", "", expected=True)]) == [False, True]
        with testing.patch(remit):
            assert remit.check("a", "b", "/c", expected=True)
    with pytest.raises(RuntimeError) as report:
        s.node.cli("mismatches", "--output=json")
    assert [id for id in range(10) if f"/ws/1/issue/{id}" in str(report.value)] == [7, 8]


def test_shadow_mode_pauses_while_remit_hangs(caplog):
    with socket.create_server(("127.0.0.1", 0)) as hung, patch("remit_client._shadow.PAUSE", 600):
        with Remit(f"http://127.0.0.1:{hung.getsockname()[1]}", key="a", shadow=True) as remit:
            authz = Authorizer(remit, None, "user:1")
            authz.prefetch(ISSUE, [issue()])
            assert all(authz.check(ISSUE, "issue.read", issue(id=i), expected=True) for i in range(20))
        assert caplog.text.count("shadow mode failed") == 1


def test_a_restore_fails_until_it_is_repaired(s, tmp_path):
    s.node.cli("snapshot", "save", backup := str(tmp_path / "backup"))
    s.db.execute("DELETE FROM members")
    assert reads(s.remit, s.db) is False
    with undelivered(s, "SELECT"):
        s.node.cli("snapshot", "restore", "--yes", backup)
        s.node.cli("recover", "revocations", "--yes")
        s.node.cli("release")  # which does not wait for the relay
        assert [reads(s.remit, s.db, wait=0) for _ in range(2)] == ["RELAY_BEHIND"] * 2
        assert reads(s.remit, s.db, wait=0, max_staleness=3600) == "RELAY_BEHIND"
    deadline = time.monotonic() + 60
    while (result := reads(s.remit, s.db)) == "RELAY_BEHIND" and time.monotonic() < deadline:
        time.sleep(0.05)
    assert result is False


@pytest.fixture(scope="module")
def f(node, postgres_folder):
    remit = Remit("https://unused.invalid")
    with testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary) as fixture:
        fixture.node.cli("type", "enforce")
        yield SimpleNamespace(remit=remit, url=create_database(postgres_folder, "tests"))


@pytest.mark.parametrize("name", DRIVERS)
def test_the_fixture_follows_uncommitted_rows(f, name):
    with connect(name, f.url) as db:
        for sql, allowed in (
            ("SET TimeZone = 'Asia/Kathmandu'", False),
            ("INSERT INTO members VALUES (1, 1); SAVEPOINT a", True),
            ("INSERT INTO bans VALUES (1, 1)", False),
            ("ROLLBACK TO a", True),
        ):
            execute(db, sql)
            assert reads(f.remit, db) is allowed, sql
        execute(db, "INSERT INTO bans VALUES (1, 1, 'unknown')")
        with pytest.raises(RuntimeError, match=r"cannot apply a restriction: .*unknown"):
            reads(f.remit, db)


def test_the_fixture_with_asyncio(f, node):
    async def main():
        async with AsyncSession(engine(f.url, create_async_engine, "asyncpg")) as db:
            await db.execute(sa.text("INSERT INTO members VALUES (1, 1)"))
            assert await AsyncAuthorizer(remit, db, "user:1").check(ISSUE, "issue.read", issue())

    remit = AsyncRemit("https://unused.invalid")
    with testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary):
        asyncio.run(main())


def test_the_fixture_replaces_the_rows_of_each_test(f):
    """With -s, it prints what that adds to a test."""
    times = []
    with engine(f.url).connect() as connection:
        for ws in range(20):
            with connection.begin() as outer, Session(connection, join_transaction_mode="create_savepoint") as db:
                execute(db, f"INSERT INTO members SELECT {ws}, generate_series(1, 100)")
                db.commit()
                began = time.perf_counter()
                assert reads(f.remit, db, issue(ws), "user:100") is True
                times.append(1000 * (time.perf_counter() - began))
                assert reads(f.remit, db, issue(ws - 1)) is False
                outer.rollback()
    print(f"100 rows and a check: median {statistics.median(times):.0f} ms, max {max(times):.0f} ms")


def test_unsaved_rows_and_addresses(f):
    with connect("psycopg", f.url) as db:
        db.execute("INSERT INTO members (ws, id, issue) VALUES (1, 1, NULL), (1, 2, 0)")
        db.execute("INSERT INTO members VALUES (1, 3, 'a', 'reporter')")
        member, guest = Authorizer(f.remit, db, "user:1"), Authorizer(f.remit, db, "user:2")
        assert member.check(ISSUE.unsaved(), "issue.read", issue(id=None))
        assert [guest.check(kind, "issue.read", issue(id=0)) for kind in (ISSUE, ISSUE.unsaved())] == [True, False]
        assert member.check(ISSUE, "issue.read", issue(team=None), extra_parents=["/ws/1/team/a"])
        assert ISSUE.check(f.remit, "user:1", "issue.read", issue(team=None), extra_parents=["/ws/1/team/a"])
        f.remit.apply([SetRoleConditions("reporter", ["ip within 10.0.0.0/8,fe80::/10"])])
        addresses = "10.0.0.1:443", "[fe80::1%eth0]:443", "fe80::1", "11.0.0.1", "testclient", None
        assert [reads(f.remit, db, user="user:3", values={"ip": ip}) for ip in addresses] == [True] * 3 + [False] * 3
