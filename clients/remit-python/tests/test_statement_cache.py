"""SQLAlchemy's loaders reuse parts of a cached statement with their values, so a condition must never be cacheable."""

import pytest
import sqlalchemy as sa
from sqlalchemy import orm

from remit_client import Where
from remit_client.sqlalchemy import covered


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
