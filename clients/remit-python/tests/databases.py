"""Both ORMs on PostgreSQL, MariaDB, MySQL and SQLite. `make test-databases` in the repository's root starts them."""

import json
import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest
import sqlalchemy as sa
from django.db import connections, models
from sqlalchemy import orm
from sqlalchemy.dialects.postgresql import CITEXT

import column_types
from models import DjangoFolder, DjangoNote, Folder, Note, leaf
from remit_client import (
    EVERYONE,
    CreatePermission,
    FilterNode,
    Grant,
    Link,
    ListFilter,
    Remit,
    Subject,
    TableDescription,
    Where,
)
from remit_client import django as for_django
from remit_client import sqlalchemy as for_sqlalchemy
from remit_client._list_filter import node_in
from remit_client._sql import walk

SHARED = json.loads(Path(os.environ["REMIT_TEST_CASES"]).read_text(encoding="utf-8"))
MARIADB_STEP = 1 if os.environ.get("REMIT_NIGHTLY") else 3  # it gets the same SQL as MySQL
NOTES = range(1, 1001)


class HyphenatedUuid(sa.TypeDecorator[UUID]):
    impl, cache_ok = sa.Uuid, True

    def bind_processor(self, dialect: Any) -> Any:
        return str


class HyphenatedUuidField(models.UUIDField):
    def get_db_prep_value(self, value: Any, *args: Any, **kwargs: Any) -> str:
        return str(value)


TYPES = {
    "TEXT": (sa.Text, models.TextField),
    "INT": (sa.BigInteger, models.BigIntegerField),
    "UUID": (HyphenatedUuid, HyphenatedUuidField),
    "BOOL": (sa.Boolean, models.BooleanField),
    "DECIMAL": (sa.Numeric(asdecimal=False), models.DecimalField),
}


class SharedTable:
    def __init__(self, name: str, primary_key: str, columns: list[dict[str, str]]) -> None:
        self.table = sa.table(name, *(sa.column(column["name"]) for column in columns))
        self.key = self.table.c[primary_key]
        self.citext = {column["name"] for column in columns if column["postgres"] == "citext"}
        fields = {c["name"]: TYPES[c["type"]][1](null=True) for c in columns if c["name"] != primary_key}
        fields["key"] = models.IntegerField(primary_key=True, db_column=primary_key)
        meta = type("Meta", (), {"app_label": "shared", "db_table": name})
        self.model = type(name, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})

    def conditions(self, tree: FilterNode) -> tuple[Any, Any]:
        """Give each column the type that it has in the tree, as a model would."""
        types = {column.name: column.type for node in walk(tree) for column in node.columns}
        values = {name: f"{{{name}:{kind.lower()}}}" for name, kind in types.items()}
        columns = {
            name: sa.type_coerce(self.table.c[name], CITEXT if name in self.citext else TYPES[kind][0])
            for name, kind in types.items()
        }
        fields = {
            name: models.ExpressionWrapper(models.F(name), models.TextField())
            for name in types
            if types[name] == "TEXT"
        }
        first = for_sqlalchemy.ModelTable(self.table, "/rows", values=values, columns=columns)
        second = for_django.ModelTable(self.model, "/rows", values=values, columns=fields)
        return first.where(ListFilter(first, tree)), second.where(ListFilter(second, tree))


TABLES = {name: SharedTable(name, table["primary_key"], table["columns"]) for name, table in SHARED["tables"].items()}


@dataclass
class Database:
    session: orm.Session
    alias: str

    def keys(self, table: SharedTable, first: Any, second: Any) -> tuple[list[int], list[int]]:
        return (
            sorted(self.session.scalars(sa.select(table.key).where(first))),
            sorted(table.model.objects.using(self.alias).filter(second).values_list("pk", flat=True)),
        )

    def queries(self, tree: FilterNode) -> tuple[Any, Any]:
        values = {column.name: f"{{{column.name}}}" for node in walk(tree) for column in node.columns}
        first = for_sqlalchemy.ModelTable(Note, "/notes/{id}", values=values)
        second = for_django.ModelTable(DjangoNote, "/notes/{id}", values=values)
        return (
            sa.select(Note.id).where(first.where(ListFilter(first, tree))),
            DjangoNote.objects.using(self.alias).filter(second.where(ListFilter(second, tree))),
        )

    def notes(self, tree: FilterNode) -> set[int]:
        first, second = self.queries(tree)
        found = set(self.session.scalars(first))
        assert set(second.values_list("id", flat=True)) == found
        return found


def uid(n: int) -> UUID:
    return UUID(int=0xABC << 100 | n, version=4)


def prepare_statements(connection: Any, _: object) -> None:
    """SQLAlchemy's default cursor inserts the parameters into the text, as Django's always does."""
    cursor = connection.cursor
    connection.cursor = lambda **_: cursor(prepared=True, buffered=False)


@pytest.fixture(scope="module", params=[name for name in ("postgres", "mariadb", "mysql", "sqlite") if name in SHARED])
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    server = SHARED[request.param]
    alias, url, settings = {
        "postgres": (
            "postgresql",
            "postgresql+psycopg://{user}@/{database}?host={host}&port={port}",
            {"NAME": "database", "USER": "user", "HOST": "host", "PORT": "port"},
        ),
        "mariadb": (
            "mariadb",
            "mysql+pymysql://{user}@/{database}?unix_socket={socket}",
            {"NAME": "database", "USER": "user", "HOST": "socket"},
        ),
        "mysql": (
            "mysql",
            "mysql+mysqlconnector://{user}@/{database}?unix_socket={socket}",
            {"NAME": "database", "USER": "user", "HOST": "socket"},
        ),
        "sqlite": ("default", "sqlite:///{file}", {"NAME": "file"}),
    }[request.param]
    connections[alias].settings_dict.update({name: server[key] for name, key in settings.items()})
    engine = sa.create_engine(url.format(**server), poolclass=sa.NullPool)
    if alias == "mysql":
        sa.event.listen(engine, "connect", prepare_statements)
    with engine.connect() as connection:
        database = Database(orm.Session(connection), alias)
        create_notes(database)
        yield database
    connections[alias].close()


def create_notes(database: Database) -> None:
    """Let each ORM create and fill its tables. They are temporary, because the other SDKs share the databases."""
    folders = [{"id": uid(n), "owner": owner} for n, owner in enumerate(["anna", "Anna"])]
    notes = [
        {"id": n, "uid": uid(n), "slug": f"n{n}", "score": n / 10, "folder_id": uid(n % 2) if n <= 4 else None}
        for n in NOTES
    ]
    connection = connections[database.alias]
    for first, second, rows in ((Folder, DjangoFolder, folders), (Note, DjangoNote, notes)):
        database.session.execute(sa.schema.CreateTable(first.__table__, include_foreign_key_constraints=[]))
        database.session.execute(sa.insert(first), rows)
        with connection.schema_editor() as editor:
            editor.sql_create_table = editor.sql_create_table.replace("TABLE", "TEMPORARY TABLE")
            editor.create_model(second)
        second.objects.using(database.alias).bulk_create(second(**row) for row in rows)


@pytest.fixture(scope="module")
def conditions() -> list[tuple[Any, Any]]:
    return [TABLES[case["table"]].conditions(node_in(case["filter"])) for case in SHARED["cases"]]


def test_shared_cases(database: Database, conditions: list[tuple[Any, Any]]) -> None:
    assert conditions
    step = MARIADB_STEP if database.alias == "mariadb" else 1
    for case, both in zip(SHARED["cases"][::step], conditions[::step], strict=True):
        assert database.keys(TABLES[case["table"]], *both) == (case["allowed"], case["allowed"]), case["name"]


def test_shared_lists(database: Database) -> None:
    assert SHARED["lists"]
    for case in SHARED["lists"]:
        table, where = TABLES[case["table"]], Where(case["resources"], case["closed"])
        both = for_sqlalchemy.covered(table.table.c[case["column"]], where), for_django.covered(case["column"], where)
        assert database.keys(table, *both) == (case["allowed"], case["allowed"]), case["name"]


def read_pages(database: Database, case: dict[str, Any], with_django: bool) -> list[int]:
    request, table = case["request"], TABLES[case["table"]]
    who = request.get("acting") or request
    subject = Subject(who["principal_id"] or EVERYONE, groups=request["groups"], actor=who.get("actor_id"))
    resource = request["resource_template"]
    parents = [Link(link["resource_uri"] or resource, link["parent_uri"]) for link in request["parent_templates"]]
    description = TableDescription(resource, parents=parents, values=request["value_templates"])
    options = {"below": request["below"] or "/", "values": request["values"], "fixed": request["fixed_columns"]}

    def query(allowed: ListFilter, after: Any, limit: int) -> Any:
        first, second = table.conditions(allowed.tree)
        before = after["pk"] if after else 2**31 - 1
        if with_django:
            found = table.model.objects.using(database.alias).filter(second, pk__lt=before).order_by("-pk")[:limit]
            return [vars(row) | {"pk": row.pk} for row in found]
        select = sa.select(table.table).where(first, table.key < before).order_by(table.key.desc()).limit(limit)
        return database.session.execute(select).mappings()

    rows: list[Any] = []
    with Remit(**SHARED["remit"], project=request["project_name"]) as remit:
        while True:
            options |= {"size": case["size"], "after": rows[-1] if rows else None}
            page = remit.list_page(
                subject, "read", description, query, max_values=request["max_values"] or None, **options
            )
            rows += page
            if len(page) != case["size"]:
                return [row["pk"] for row in rows]


def test_shared_pages(database: Database) -> None:
    assert SHARED["pages"]
    step = 1 if database.alias == "postgresql" or os.environ.get("REMIT_NIGHTLY") else 5
    for i, case in enumerate(SHARED["pages"][::step]):
        with_django = i % 2 == 1 and database.alias != "default"  # it would round the decimals of SQLite
        assert read_pages(database, case, with_django) == case["allowed"], case["name"]


@pytest.mark.parametrize("max_values", [None, 1])
def test_pages_of_models(database: Database, max_values: int | None) -> None:
    first = for_sqlalchemy.ModelTable(Note, "/notes/{id}", parents=["/folders/{folder_id}"])
    second = for_django.ModelTable(DjangoNote, "/notes/{id}", parents=["/folders/{folder_id}"])

    def with_sqlalchemy(allowed: ListFilter, after: Note | None, limit: int) -> sa.ScalarResult[Note]:
        query = sa.select(Note).where(first.where(allowed), Note.id > (after.id if after else 0))
        return database.session.scalars(query.order_by(Note.id).limit(limit))

    def with_django(allowed: ListFilter, after: DjangoNote | None, limit: int) -> "models.QuerySet[DjangoNote]":
        notes = DjangoNote.objects.using(database.alias).filter(second.where(allowed), id__gt=after.id if after else 0)
        return notes.order_by("id")[:limit]

    with Remit(**SHARED["remit"], project=SHARED["pages"][0]["request"]["project_name"]) as remit:
        resources = [f"/folders/{uid(1)}", "/notes/40", "/notes/41"]
        remit.apply([CreatePermission("list"), *(Grant("anna", uri, permissions="list") for uri in resources)])
        notes = remit.list_page("anna", "list", first, with_sqlalchemy, size=3, max_values=max_values)
        others = remit.list_page("anna", "list", second, with_django, size=3, max_values=max_values)
    assert [note.id for note in notes] == [note.id for note in others] == [1, 3, 40]


def test_column_types(database: Database) -> None:
    server = {"postgresql": "postgres", "default": "sqlite"}.get(database.alias, database.alias)
    cases, wrong = [case for case in SHARED["column_types"] if case["server"] == server], []
    assert cases
    with Remit(**SHARED["remit"], project="columns", timeout=60) as remit:
        for case in cases:
            for name, describe in ("SQLAlchemy", column_types.with_sqlalchemy), ("Django", column_types.with_django):
                if (got := column_types.outcome(remit, case, *describe(database, case))) != case["outcomes"][name]:
                    wrong.append(f'{server} | {case["title"]} | {name}: got "{got}"')
    assert not wrong, "the reference is wrong:\n" + "\n".join(wrong)


def test_uuids_as_the_orms_store_them(database: Database) -> None:
    assert database.notes(leaf("IN", "uid:UUID", uid(7), uid(8))) == {7, 8}
    assert database.notes(leaf("IN", "folder_id:UUID", uid(1))) == {1, 3}
    assert database.notes(leaf("NOT_IN", "folder_id:UUID", uid(1))) == {2, 4}
    assert database.notes(leaf("IN", "id:INT folder_id:UUID", 1, uid(1), 3, uid(0))) == {1}
    assert database.notes(leaf("NOT_IN", "id:INT folder_id:UUID", 1, uid(1))) == {2, 3, 4}
    assert database.notes(leaf("NOT_EQUAL", "uid:UUID folder_id:UUID")) == {2, 3, 4}


def test_floats_compare_as_they_are_printed(database: Database) -> None:
    assert database.notes(leaf("AT_MOST", "score:DECIMAL", "0.2")) == {1, 2}
    assert database.notes(leaf("AT_MOST", "score:DECIMAL", "0.19999999999999999999999")) == {1}


def test_a_value_is_never_split(database: Database) -> None:
    assert database.notes(leaf("IN", "slug:TEXT", "n1,n2", "n3<0>n4", "<1", ">", "n5", "%s {0} :a")) == {5}


def test_more_ids_than_a_database_takes_parameters(database: Database) -> None:
    assert database.notes(leaf("IN", "id:INT", *range(999, 101_000))) == {999, 1000}


@pytest.mark.parametrize(
    "tree", [leaf("IN", "id:INT", 1, 2), leaf("IN", "uid:UUID", uid(1), uid(2)), leaf("IN", "slug:TEXT", "n1", "n2")]
)
def test_indexes_find_the_rows(database: Database, tree: FilterNode) -> None:
    first, second = database.queries(tree)
    connection = database.session.connection()
    sql = first.compile(connection, compile_kwargs={"literal_binds": True})
    explain = "EXPLAIN QUERY PLAN" if database.alias == "default" else "EXPLAIN"
    for plan in (str(connection.exec_driver_sql(f"{explain} {sql}").all()), second.explain()):
        assert {"postgresql": "Index Cond", "default": "SEARCH"}.get(database.alias, "range") in plan


def test_mysql_gets_prepared_statements(database: Database) -> None:
    if database.alias == "mysql":
        _, count = database.session.execute(sa.text("SHOW SESSION STATUS LIKE 'Com_stmt_execute'")).one()
        assert int(count) > 0


OWNED_OR_NINTH = FilterNode("OR", (leaf("IN", "folder.owner:TEXT", "anna"), leaf("IN", "id:INT", 9)))


def test_sqlalchemy_joins_and_aliases(database: Database) -> None:
    table = for_sqlalchemy.ModelTable(
        Note, "/notes/{id}", values={"owner": "{folder.owner}"}, columns={"folder.owner": Folder.owner}
    )
    allowed, note, folder = ListFilter(table, OWNED_OR_NINTH), orm.aliased(Note), orm.aliased(Folder)
    aliased = table.where(allowed, note, columns={"folder.owner": folder.owner})
    for query in (
        sa.select(Note.id).outerjoin(Note.folder).where(table.where(allowed)),
        sa.select(note.id).outerjoin(note.folder.of_type(folder)).where(aliased),
    ):
        assert set(database.session.scalars(query)) == {2, 4, 9}


@pytest.mark.parametrize("load", [orm.joinedload, orm.selectinload])
def test_sqlalchemy_relationships(database: Database, load: Any) -> None:
    table = for_sqlalchemy.ModelTable(Note, "/notes/{id}")
    for n in (1, 2):  # a cached statement would keep the first filter
        criteria = orm.with_loader_criteria(Note, table.where(ListFilter(table, leaf("IN", "id:INT", n))))
        database.session.expunge_all()
        folders = database.session.scalars(sa.select(Folder).options(load(Folder.notes), criteria)).unique()
        assert [note.id for folder in folders for note in folder.notes] == [n]


def test_django_joins_and_subqueries(database: Database) -> None:
    table = for_django.ModelTable(DjangoNote, "/notes/{pk}", values={"owner": "{folder.owner}"})
    condition, notes = table.where(ListFilter(table, OWNED_OR_NINTH)), DjangoNote.objects.using(database.alias)
    assert {note.id for note in notes.filter(condition)} == {2, 4, 9}
    assert {note.id for note in notes.filter(condition | models.Q(folder__id=uid(1)))} == {1, 2, 3, 4, 9}
    assert notes.annotate(readable=condition).filter(readable=True).count() == 3
    assert notes.aggregate(n=models.Count("id", filter=condition)) == {"n": 3}
    third = notes.filter(table.where(ListFilter(table, leaf("IN", "pk:INT", 3))))
    assert DjangoFolder.objects.using(database.alias).get(id__in=third.values("folder")).owner == "Anna"
