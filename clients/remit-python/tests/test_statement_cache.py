"""SQLAlchemy's loaders and lambdas reuse parts of a statement with their values. No user may get another's filter."""

from contextvars import ContextVar

import pytest
import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.ext import baked
from sqlalchemy.ext.hybrid import hybrid_property

from remit_client import FilterNode, ListFilter, Where
from remit_client.sqlalchemy import ModelTable, covered


class Base(orm.DeclarativeBase):
    pass


class Folder(Base):
    __tablename__ = "folders"
    id = sa.Column(sa.Integer, primary_key=True)
    notes = orm.relationship("Note")


class Note(Base):
    __tablename__ = "notes"
    id = sa.Column(sa.Integer, primary_key=True)
    folder_id = sa.Column(sa.ForeignKey("folders.id"))
    path = sa.Column(sa.String)


@pytest.mark.parametrize("loader", [orm.selectinload, orm.subqueryload, orm.joinedload])
def test_a_loader_never_gets_an_earlier_filter(loader):
    engine = sa.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as db, db.begin():
        db.add(Folder(id=1, notes=[Note(id=id, path=f"/note/{id}") for id in (1, 2, 3)]))
    for id in (1, 2, 3):
        readable = sa.select(Note).where(covered(Note.path, Where([f"/note/{id}"])))
        query = sa.select(Folder).options(loader(Folder.notes.of_type(orm.aliased(Note, readable.subquery()))))
        with orm.Session(engine) as db:
            assert [note.id for note in db.scalars(query).unique().one().notes] == [id]
    engine.dispose()


current_id = ContextVar("current_id")
current_condition = ContextVar("current_condition")


def only(*ids):
    return covered(Note.path, Where([f"/note/{id}" for id in ids]))


def new_condition():
    return only(current_id.get())


def stored_condition():
    return current_condition.get()


def select_aliased(condition):
    return sa.select(orm.aliased(Note, sa.select(Note).where(condition).subquery()))


def with_notes(engine):
    with engine.connect() as connection, orm.Session(connection) as session:
        Base.metadata.create_all(connection)
        session.add_all(Folder(id=id, notes=[Note(id=id, path=f"/note/{id}")]) for id in range(1, 10))
        session.flush()
        yield session
    engine.dispose()


@pytest.fixture(params=[500, 0], ids=["cache", "no cache"])
def db(request):
    yield from with_notes(sa.create_engine("sqlite://", query_cache_size=request.param))


@pytest.fixture
def sqlite():
    yield from with_notes(sa.create_engine("sqlite://"))


@pytest.fixture
def postgres(postgres_folder):
    yield from with_notes(sa.create_engine(f"postgresql+psycopg://postgres@/postgres?host={postgres_folder}"))


def ids_of(db, query):
    db.expunge_all()
    return sorted(row.id for row in db.scalars(query).unique())


def select_through_loader(condition):
    readable = orm.aliased(Note, sa.select(Note).where(condition).subquery())
    return sa.select(Folder).options(orm.selectinload(Folder.notes.of_type(readable)))


# As texts, so that each can get both functions as a global. SQLAlchemy would wrap one in a closure.
IN_LAMBDAS = [
    "sa.lambda_stmt(lambda: sa.select(Note).where(condition()))",
    "sa.lambda_stmt(lambda: sa.select(Note).where(condition())).limit(5)",
    "sa.lambda_stmt(lambda: sa.select(Note)) + (lambda query: query.where(condition()))",
    "sa.lambda_stmt(lambda: select_aliased(condition())).limit(5)",
    "sa.lambda_stmt(lambda: sa.select(Note).options(orm.with_loader_criteria(Note, condition()))).limit(5)",
    "sa.lambda_stmt(lambda: sa.select(Folder).options(orm.joinedload(Folder.notes.and_(condition())))).limit(5)",
    "sa.lambda_stmt(lambda: select_through_loader(condition()))",
    "sa.select(Note).where(lambda: condition())",
    "sa.select(Note).where(lambda: sa.and_(Note.id > 0, condition()), only(1, 2, 3))",
    "sa.select(Note).options(orm.with_loader_criteria(Note, lambda cls: condition()))",
    "sa.select(Folder).join(Folder.notes.and_(lambda: condition()))",
]


@pytest.mark.parametrize("source", IN_LAMBDAS)
@pytest.mark.parametrize("condition", [new_condition, stored_condition])
def test_a_lambda_never_gets_an_earlier_filter(db, source, condition):
    sa.sql.lambdas._closure_per_cache_key.clear()
    names = {**globals(), "condition": condition}
    code = compile(source, "case", "eval")
    for id in (1, 2, 3):
        current_id.set(id)
        current_condition.set(only(id))
        try:
            found = ids_of(db, eval(code, names))
        except sa.exc.InvalidRequestError as error:
            found = str(error)
        assert found == [id] or "Pass it directly" in found


def test_a_lambda_that_tracks_no_closure_cannot_keep_a_condition(db):
    def select(readable):
        option = orm.with_loader_criteria(Note, lambda cls: readable(), track_closure_variables=False)
        return ids_of(db, sa.select(Note).options(option))

    stored = only(1)
    for readable in (lambda: only(1), lambda: stored):
        with pytest.raises(sa.exc.InvalidRequestError, match="Pass it directly"):
            select(readable)


@pytest.mark.parametrize("condition", [new_condition, stored_condition])
def test_a_baked_query_cannot_keep_a_condition(db, condition):
    query = baked.bakery()(lambda session: session.query(Note).filter(condition()))
    for id in (1, 2):
        current_id.set(id)
        current_condition.set(only(id))
        with pytest.raises(sa.exc.InvalidRequestError, match="Pass it directly"):
            query(db).all()


def test_an_event_can_add_criteria_to_a_baked_query(db):
    @sa.event.listens_for(db, "do_orm_execute")
    def add_criteria(state):
        state.statement = state.statement.options(orm.with_loader_criteria(Note, new_condition()))

    query = baked.bakery()(lambda session: session.query(Note))
    for id in (1, 2, 3):
        current_id.set(id)
        assert [note.id for note in query(db).all()] == [id]


@pytest.mark.parametrize("lazy", ["select", "selectin", "joined"])
@pytest.mark.parametrize("is_stored", [False, True])
def test_a_relationship_cannot_keep_a_condition(sqlite, lazy, is_stored):
    class Other(orm.DeclarativeBase):
        pass

    def new():
        return covered(Note.__table__.c.path, Where(["/note/1"]))

    stored = new()

    def join():
        return sa.and_(Parent.id == Child.folder_id, stored if is_stored else new())

    class Child(Other):
        __table__ = Note.__table__

    class Parent(Other):
        __table__ = Folder.__table__
        readable = orm.relationship(Child, primaryjoin=join, lazy=lazy, viewonly=True)

    try:
        with pytest.raises(sa.exc.InvalidRequestError, match="Pass it directly"):
            assert sqlite.get(Parent, 1).readable
    finally:
        Other.registry.dispose()


def test_a_mapping_cannot_keep_a_condition(sqlite):
    class Other(orm.DeclarativeBase):
        pass

    class Marked(Other):
        __table__ = Note.__table__
        is_readable = orm.column_property(covered(Note.__table__.c.path, Where(["/note/1"])))

    with pytest.raises(sa.exc.InvalidRequestError, match="Pass it directly"):
        ids_of(sqlite, sa.select(Marked))


@pytest.mark.parametrize("loader", [orm.selectinload, orm.subqueryload, orm.joinedload, orm.lazyload])
def test_an_event_can_add_loader_criteria(db, loader):
    @sa.event.listens_for(db, "do_orm_execute")
    def add_criteria(state):
        if not state.is_relationship_load:
            state.statement = state.statement.options(orm.with_loader_criteria(Note, new_condition()))

    for id in (1, 2, 3):
        current_id.set(id)
        db.expunge_all()
        folders = db.scalars(sa.lambda_stmt(lambda: sa.select(Folder)).options(loader(Folder.notes))).unique()
        assert [note.id for folder in folders for note in folder.notes] == [id]


@pytest.mark.parametrize("database", ["sqlite", "postgres"])
def test_filters_of_one_shape_share_a_compiled_statement(request, database):
    db, compiled = request.getfixturevalue(database), set()
    sa.event.listen(db.connection(), "before_cursor_execute", lambda *args: compiled.add(args[4].compiled))
    for id in range(1, 6):
        assert ids_of(db, sa.select(Note).where(Note.id > 0, only(id, id + 1)).where(only(id, id + 2))) == [id]
    assert len(compiled) == 1
    for ids in ([3], [4], [], [5, 6], [7, 8], [1, 2, 3], [2, *range(10, 300)], [3, *range(10, 300)], []):
        assert ids_of(db, sa.select(Note).where(only(*ids))) == [id for id in ids if id < 10]


@pytest.mark.parametrize("lazy", ["selectin", "subquery", "joined", "select", "immediate"])
def test_the_loaders_of_a_mapping_follow_a_cached_statement(sqlite, lazy):
    class Other(orm.DeclarativeBase):
        pass

    class Parent(Other):
        __table__ = Folder.__table__

    class Child(Other):
        __table__ = Note.__table__
        parent = orm.relationship(Parent, lazy=lazy, viewonly=True)

    for id in (1, 2, 3):
        sqlite.expunge_all()
        children = sqlite.scalars(sa.select(Child).where(covered(Child.path, Where([f"/note/{id}"]))).limit(5))
        assert [(child.id, child.parent.id) for child in children] == [(id, id)]


def test_a_condition_in_two_places_is_not_cached(sqlite):
    for id in (1, 2, 3):
        readable = only(id)
        inner = orm.aliased(Note, sa.select(Note).where(readable).subquery())
        assert ids_of(sqlite, sa.select(inner).join(Note, Note.id == inner.id).where(readable)) == [id]


def test_a_statement_can_run_in_two_kinds_of_database(sqlite, postgres):
    for id in (1, 2, 3):
        query = sa.select(Note).where(only(id))
        assert [ids_of(db, query) for db in (sqlite, postgres, sqlite, postgres)] == [[id]] * 4


def test_a_hybrid_property_is_read_for_each_query():
    class Clocked(Base):
        __table__ = Folder.__table__

        @hybrid_property
        def state(self):
            return sa.literal(f"tick {current_id.get()}")

    current_id.set(0)
    table = ModelTable(Clocked, "/folder/{id}", values={"state": "{state}"})
    for tick in (1, 2):
        current_id.set(tick)
        condition = table.where(ListFilter(table, FilterNode("ALWAYS")))
        assert f"tick {tick}" in [getattr(part, "value", None) for part in sa.sql.visitors.iterate(condition)]
