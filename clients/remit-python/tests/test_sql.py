"""Conditions of both libraries, in both databases, against Where.covers."""

import random
from itertools import product

import pytest
import sqlalchemy as sa
from django.db import connections, models
from django.db.models import Value
from django.db.models.functions import Concat
from sqlalchemy.dialects import mssql

from remit_client import Where
from remit_client import django as for_django
from remit_client import sqlalchemy as for_sqlalchemy

NAMES = ["a", "A", "ab", "%", "_", "\\", "\"'", "ü{0}"]
PATHS = ["/", *("/" + "/".join(names) for depth in (1, 2, 3) for names in product(NAMES, repeat=depth))]
MANY = [f"/many/{i}/x" for i in range(6000)]
ROWS = [*PATHS, *MANY, None]
ROW_COUNT = len(ROWS)

# loose has the same text as path, and ignores case.
TABLE = sa.table("documents", sa.column("id"), sa.column("path"), sa.column("loose"))
SCHEMA = {
    "sqlite": [
        "CREATE TABLE documents (id integer, path text, loose text COLLATE NOCASE)",
        "CREATE INDEX by_path ON documents (path)",
        "CREATE INDEX by_id ON documents (id)",
    ],
    "postgresql": [
        "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
        'CREATE TABLE documents (id integer, path varchar COLLATE "en-x-icu", loose text COLLATE loose)',
        "CREATE INDEX by_path ON documents (path text_pattern_ops)",
    ],
}


class Document(models.Model):
    path = models.TextField(null=True)
    loose = models.TextField(null=True)

    class Meta:
        app_label = "tests"
        db_table = "documents"


class Database:
    def __init__(self, connection, alias):
        self.connection = connection
        self.documents = Document.objects.using(alias)

    def paths(self, where, column="path", rows=ROW_COUNT):
        """Return what both libraries select of the first rows."""
        condition = for_sqlalchemy.covered(TABLE.c[column], where)
        found = set(self.connection.scalars(sa.select(TABLE.c.path).where(TABLE.c.id < rows, condition)))
        query = self.documents.filter(for_django.covered(column, where), id__lt=rows)
        assert set(query.values_list("path", flat=True)) == found
        return found


@pytest.fixture(scope="module", params=["sqlite", "postgresql"])
def database(request, tmp_path_factory):
    if request.param == "sqlite":
        alias, file = "default", tmp_path_factory.mktemp("sqlite") / "documents.db"
        url, settings = f"sqlite:///{file}", {"NAME": file}
    else:
        alias, folder = "postgresql", request.getfixturevalue("postgres_folder")
        url, settings = f"postgresql+psycopg://postgres@/postgres?host={folder}", {"HOST": folder}
    connections[alias].settings_dict.update(settings)
    with sa.create_engine(url, poolclass=sa.NullPool).connect() as connection:
        for statement in SCHEMA[request.param]:
            connection.exec_driver_sql(statement)
        connection.execute(TABLE.insert(), [{"id": i, "path": row, "loose": row} for i, row in enumerate(ROWS)])
        connection.exec_driver_sql("ANALYZE")
        connection.commit()
        yield Database(connection, alias)
    connections[alias].close()


def test_covers():
    where = Where(["/a", "/*/shared", "/a/closed/mine/"], closed=["/a/closed", "/b"])
    assert all(map(where.covers, ["/a", "/a/", "/a/x/y", "/c/shared/x", "/a/closed/mine/x"]))
    assert not any(map(where.covers, ["/", "/ab", "/A", "/c", "/a/closed", "/a/closed/x", "/b/shared"]))
    assert not any(map(where.covers, ["/a/../b", "/a//b", "/a/*", "a"]))


@pytest.mark.parametrize("max_ranges", [400, 0])
def test_random_lists(database, max_ranges, monkeypatch):
    monkeypatch.setattr("remit_client._sql.dialect.Dialect.ranges", max_ranges)
    draw = random.Random(max_ranges)
    for _ in range(40):
        names = draw.sample(NAMES, 3)

        def some(most, names, depths):
            return ["/" + "/".join(draw.choices(names, k=draw.choice(depths))) for _ in range(draw.randint(0, most))]

        where = Where(some(8, [*names, "*"], [0, 1, 1, 2, 2, 2, 3, 3]), some(draw.choice([3, 30]), names, [1, 2, 3, 3]))
        column = draw.choice(["path", "loose"])
        assert database.paths(where, column, len(PATHS)) == set(filter(where.covers, PATHS)), where


def test_nothing_and_everything(database):
    assert database.paths(Where()) == set()
    assert database.paths(Where("/")) == set(ROWS) - {None}
    assert database.paths(Where("/*")) == set(ROWS) - {None, "/"}


@pytest.mark.parametrize("count", [399, 5000])
def test_long_lists(database, count):
    where = Where([f"/many/{i}" for i in range(count)] + [MANY[0]], closed=MANY[:count:3])
    rows = len(PATHS) + count + 100
    assert database.paths(where, rows=rows) == {*MANY[:count]} - {*MANY[3:count:3]}


@pytest.mark.parametrize("closed", [[], ["/a/a"], ["/a/a", "/a/a/A"]])
def test_the_index_finds_plain_resources(database, closed):
    where = Where(["/a", "/a/a/A", "/many/7"], closed)
    connection = database.connection
    query = sa.select(TABLE.c.id).where(for_sqlalchemy.covered(TABLE.c.path, where))
    compiled = query.compile(connection)
    if compiled.positional:
        plan = connection.exec_driver_sql(
            f"EXPLAIN QUERY PLAN {compiled}", tuple(compiled.params[name] for name in compiled.positiontup)
        )
    else:
        plan = connection.exec_driver_sql(f"EXPLAIN {compiled}", compiled.params)
    for text in (str(plan.all()), database.documents.filter(for_django.covered("path", where)).explain()):
        assert "by_path" in text
        assert "SCAN" not in text
        assert "Seq Scan" not in text


def test_negation_aliases_and_expressions(database):
    where, alias = Where(["/*/a/*", "/many"]), TABLE.alias()
    others = {path for path in PATHS if not where.covers(path)}
    query = sa.select(alias.c.path).where(~for_sqlalchemy.covered(alias.c.path, where))
    assert set(database.connection.scalars(query)) == others
    assert {row.path for row in database.documents.exclude(for_django.covered("path", where))} == others

    path = Concat(Value("/up"), "path", output_field=models.TextField())
    found = database.documents.filter(for_django.covered(path, Where(["/up/*/a/A"])))
    assert {row.path for row in found} == {f"/{name}/a/A" for name in NAMES}


def test_other_databases_are_refused():
    with pytest.raises(NotImplementedError, match="not for mssql"):
        for_sqlalchemy.covered(TABLE.c.path, Where("/a")).compile(dialect=mssql.dialect())
