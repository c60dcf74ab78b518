"""SQLAlchemy compiles a statement once for all filters of a shape, and never runs it with another filter's values."""

from uuid import UUID

import pytest
import sqlalchemy as sa
from sqlalchemy import orm

from models import Base, Folder, Note, leaf
from remit_client import ListFilter, Where
from remit_client.sqlalchemy import ModelTable, covered

TABLE = ModelTable(Note, "/notes/{id}")


def only(*ids):
    return TABLE.where(ListFilter(TABLE, leaf("IN", "id:INT", *ids)))


@pytest.fixture(autouse=True)
def _no_database_used_yet(monkeypatch):
    monkeypatch.setattr("remit_client._sqlalchemy_condition._dialects", {})


def session_of(url):
    with sa.create_engine(url, poolclass=sa.NullPool).connect() as connection, orm.Session(connection) as session:
        Base.metadata.create_all(connection)
        notes = [Note(id=id, uid=UUID(int=id), slug=f"/n/{id}", score=0) for id in range(1, 10)]
        session.add(Folder(id=UUID(int=1), owner="anna", notes=notes))
        session.flush()
        yield session


@pytest.fixture
def sqlite():
    yield from session_of("sqlite://")


@pytest.fixture
def postgres(postgres_folder):
    yield from session_of(f"postgresql+psycopg://postgres@/postgres?host={postgres_folder}")


@pytest.fixture(params=["sqlite", "postgres"])
def db(request):
    return request.getfixturevalue(request.param)


def plain(db, condition):
    return sorted(db.scalars(sa.select(Note.id).where(condition)))


def in_lambda(db, condition):
    return sorted(db.scalars(sa.lambda_stmt(lambda: sa.select(Note.id).where(condition))))


def loaded(*options):
    def select(db, condition):
        db.expunge_all()
        folder = db.scalars(sa.select(Folder).options(*(option(condition) for option in options))).unique().one()
        return sorted(note.id for note in folder.notes)

    return select


LOADERS = [orm.joinedload, orm.selectinload, orm.subqueryload, orm.lazyload]
USES = [
    plain,
    in_lambda,
    *(loaded(lambda condition, load=load: load(Folder.notes.and_(condition))) for load in LOADERS),
    *(loaded(lambda _, load=load: load(Folder.notes), lambda c: orm.with_loader_criteria(Note, c)) for load in LOADERS),
]


@pytest.mark.parametrize("condition", [only, lambda id: covered(Note.slug, Where(f"/n/{id}"))])
def test_filters_of_one_shape_share_a_compiled_statement(db, condition):
    compiled = []
    sa.event.listen(db.connection(), "before_cursor_execute", lambda *args: compiled.append(args[4].compiled))
    assert [plain(db, condition(id)) for id in range(1, 6)] == [[1], [2], [3], [4], [5]]
    assert len(set(compiled[1:])) == 1


@pytest.mark.parametrize("use", USES)
def test_each_statement_gets_its_own_filter(db, use):
    early = [only(id) for id in (1, 2)]
    assert [use(db, condition) for condition in early] == [[1], [2]]
    for ids in ([3], [4], [5, 6], [7, 8], [1, 2, 3], [9], [2, *range(10, 70)], [3, *range(10, 70)]):
        assert use(db, only(*ids)) == [id for id in ids if id < 10]


def test_conditions_can_meet_a_database_that_they_were_not_rendered_for(sqlite, postgres):
    plain(sqlite, only(9))
    early = [only(id) for id in (1, 2, 3)]
    for db in (sqlite, postgres, sqlite):
        assert [plain(db, condition) for condition in early] == [[1], [2], [3]]
        assert [plain(db, only(id)) for id in (4, 5)] == [[4], [5]]


@pytest.mark.parametrize("use", USES)
def test_a_second_kind_of_database_never_gets_another_filter(sqlite, postgres, use):
    plain(sqlite, only(9))
    first, second, third = (only(id) for id in (1, 2, 3))
    assert use(sqlite, first) == [1]
    assert use(postgres, second) in ([2], [])
    assert use(postgres, third) in ([3], [])
    assert use(postgres, only(4)) == [4]
