"""The client's CPU time for each method that takes or returns many rows: pytest -s tests/node/measure_growth.py

Each runs at a usual size and at ten times that, so a ratio of 10 is linear.
"""

import json
import time
from itertools import count
from statistics import median
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from django.db import connections
from measure_costs import ISSUE, PERMISSIONS, READ, USER, DjangoIssue, Issue

from models import leaf
from remit_client import (
    NO_MAPPING,
    Authorizer,
    Cache,
    CreatePermission,
    FilterNode,
    Grant,
    ListFilter,
    Question,
    Remit,
    Search,
    SearchIndex,
    Where,
    django,
    sqlalchemy,
)
from remit_client.testing import start_node

ROUNDS = 5
TIMEOUT = 120  # for a busy machine
CASES = {}


def case(name, usual_size):
    """Register a function that prepares the input of a size, and returns the work to time."""

    def register(prepare):
        CASES[name] = (usual_size, prepare)

    return register


def paths_of(size, kind="issue"):
    return [f"/ws/1/{kind}/{i}" for i in range(size)]


def rows_of(size):
    return [SimpleNamespace(ws=1, id=i, team="ab"[i % 2], confidential=False) for i in range(size)]


def with_input(name, usual_size, prepare, work):
    @case(name, usual_size)
    def _(remit, size):
        given = prepare(size)
        return lambda: work(remit, given)


def access_of(remit):
    return Authorizer(remit, NO_MAPPING, USER)


def prefetch_and_check(remit, rows):
    access = access_of(remit)
    access.prefetch(ISSUE, rows)
    return [access.check(ISSUE, READ, row) for row in rows]


class UpToDate:
    """Leaves out the database, whose driver would hide the growth. Each tenant is a scope of its own."""

    def __init__(self, token):
        self._result = {"token": token, "horizon": "{}", "pending": False, "revoking": False, "recent": False}

    def cursor(self):
        return self

    def execute(self, sql, parameters):
        self._result["scope"] = "/".join(parameters[0].split("/")[:3])

    def fetchone(self):
        return (json.dumps(self._result),)

    def close(self):
        pass


def prefetch_across_tenants(remit, paths):
    Authorizer(remit, UpToDate(remit.token), USER).prefetch_paths([READ], paths)


def query_page(remit, rows):
    def query(where, after, limit):
        start = after.id + 1 if after else 0
        return rows[start : start + limit]

    return ISSUE.list_page(remit, USER, READ, query, size=len(rows))


def search_page(remit, rows):
    search = Search(
        SearchIndex("qdrant"),
        find=lambda where, limit: rows[:limit],
        key=lambda hit: hit.id,
        load=lambda ids: {id: rows[id] for id in ids},
    )
    return ISSUE.list_page(remit, USER, "issue.edit", search, size=len(rows) // 2)


def questions_of(size):
    return [Question(USER, READ, path) for path in paths_of(size)]


def grants_of(size, user="user:2", kind="issue"):
    return [Grant(user, path, permissions=[READ]) for path in paths_of(size, kind)]


def where_of(size):
    patterns = [*paths_of(size), *(f"/ws/*/team/{i}" for i in range(size))]
    return Where(patterns, paths_of(size // 10, "team"))


def covering_all(remit, where):
    return [where.covers(path) for path in paths_of(len(where.resources), "team")]


with_input("check_many", 300, questions_of, lambda remit, questions: remit.check_many(questions))
with_input("type.check_many", 300, rows_of, lambda remit, rows: ISSUE.check_many(remit, USER, READ, rows))
with_input("type.permissions_many", 100, rows_of, lambda remit, rows: ISSUE.permissions_many(remit, USER, rows))
with_input("permissions_many", 100, rows_of, lambda remit, rows: access_of(remit).permissions_many(ISSUE, rows))
with_input("prefetch, and a check of each row", 100, rows_of, prefetch_and_check)
with_input("prefetch_paths", 300, paths_of, lambda remit, paths: access_of(remit).prefetch_paths([READ], paths))
with_input(
    "prefetch_paths, with a tenant for each",
    100,
    lambda size: [f"/ws/{i}/issue/1" for i in range(size)],
    prefetch_across_tenants,
)
with_input("filter", 1000, paths_of, lambda remit, paths: remit.filter(USER, READ, paths))
with_input(
    "filter, with parents",
    300,
    paths_of,
    lambda remit, paths: remit.filter(USER, READ, paths, parents=lambda path: ["/ws/1/team/a"]),
)
with_input("list_page", 100, rows_of, query_page)
with_input("list_page, with a search", 100, rows_of, search_page)
with_input("apply", 300, grants_of, lambda remit, changes: remit.apply(changes))
with_input("describe_resources", 300, paths_of, lambda remit, paths: remit.describe_resources(paths))
with_input("Where.covers, for as many paths as it has", 100, where_of, covering_all)


def with_grants(name, work):
    @case(name, 300)
    def _(remit, size):
        user = f"user:with-{size}"
        remit.apply(grants_of(size, user))
        return lambda: work(remit, user)


with_grants("where", lambda remit, user: remit.where(user, READ))
with_grants("principal_grants", lambda remit, user: remit.principal_grants(user))
with_grants("list_filter", lambda remit, user: ISSUE.list_filter(remit, user, READ))
with_grants("search_filter", lambda remit, user: ISSUE.search_filter(remit, user, READ, SearchIndex("qdrant")))


@case("filter, with a full cache", 1000)
def _(remit, size):
    """Every check is new, so each one evicts another from a cache that holds as many as the call has."""
    cached, calls = remit.cached(size), count()
    return lambda: cached.filter(USER, READ, paths_of(size, f"kind-{next(calls)}"))


def filter_of(table, size):
    numbers = range(size)
    pairs = [value for number in numbers for value in (1, f"team-{number}")]
    return ListFilter(table, FilterNode("OR", (leaf("IN", "id:INT", *numbers), leaf("IN", "ws:INT team:TEXT", *pairs))))


def rendering(database):
    dialect = sa.dialects.registry.load(database)()

    def compile_select(condition):
        return sa.select(Issue).where(condition).compile(dialect=dialect, compile_kwargs={"render_postcompile": True})

    @case(f"SQLAlchemy's filter for {database}", 1000)
    def _(remit, size):
        table = sqlalchemy.ModelTable.of(ISSUE, Issue)
        allowed = filter_of(table, size)
        return lambda: compile_select(table.where(allowed))

    @case(f"SQLAlchemy's covered for {database}", 1000)
    def _(remit, size):
        where = where_of(size)
        return lambda: compile_select(sqlalchemy.covered(Issue.team, where))


for name in ("postgresql", "mysql", "sqlite"):
    rendering(name)


@case("Django's filter for postgresql", 1000)
def _(remit, size):
    table = django.ModelTable.of(ISSUE, DjangoIssue)
    allowed, connection = filter_of(table, size), connections["postgresql"]
    return lambda: DjangoIssue.objects.filter(table.where(allowed)).query.get_compiler(connection=connection).as_sql()


@pytest.fixture(scope="module")
def remit():
    with start_node() as node:
        settings = {"url": node.url, "key": node.key, "project": node.project, "timeout": TIMEOUT}
        client = Remit(**settings)
        client.cached = lambda size: Remit(**settings, cache=Cache(60, max_entries=size))
        client.apply([CreatePermission(name) for name in PERMISSIONS])
        client.apply([Grant(USER, "/ws", permissions=[READ]), Grant(USER, "/ws/1/team/a", permissions=PERMISSIONS)])
        yield client


def seconds_of(work, calls):
    began = time.process_time()
    for _ in range(calls):
        work()
    return (time.process_time() - began) / calls


@pytest.mark.parametrize("name", CASES)
def test_growth(remit, name):
    size, prepare = CASES[name]
    small, large = prepare(remit, size), prepare(remit, 10 * size)
    small()
    large()
    times = [(seconds_of(small, 10), seconds_of(large, 1)) for _ in range(ROUNDS)]
    usual, ratio = median(a for a, _ in times), median(b / a for a, b in times)
    print(f"\n{name:45} {1000 * usual:7.2f} ms for {size:4}, and {ratio:5.1f} times that", end="", flush=True)
