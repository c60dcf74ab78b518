"""The same models in both ORMs, for the tests of list filters."""

from typing import Any
from uuid import UUID

import sqlalchemy as sa
from django.db import models
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship

from remit_client import FilterColumn, FilterNode


def leaf(operator: str, columns: str, *values: Any) -> FilterNode:
    typed = tuple(FilterColumn(*column.split(":")) for column in columns.split())
    return FilterNode(operator, (), typed, tuple(map(str, values)))


class Base(DeclarativeBase):
    __table_args__ = ({"prefixes": ["TEMPORARY"]},)


class Folder(Base):
    __tablename__ = "folders"
    id: Mapped[UUID] = mapped_column(primary_key=True)
    owner: Mapped[str] = mapped_column(sa.String(20))
    notes: Mapped[list["Note"]] = relationship(back_populates="folder")


class Note(Base):
    __tablename__ = "notes"
    id: Mapped[int] = mapped_column(primary_key=True)
    uid: Mapped[UUID] = mapped_column(sa.Uuid(native_uuid=False), unique=True)
    slug: Mapped[str] = mapped_column("short name", sa.String(20), unique=True)
    score: Mapped[float] = mapped_column(sa.Float(24))
    folder_id: Mapped[UUID | None] = mapped_column(sa.ForeignKey(Folder.id))
    folder: Mapped[Folder | None] = relationship(back_populates="notes")


class DjangoFolder(models.Model):
    id = models.UUIDField(primary_key=True)
    owner = models.CharField(max_length=20)

    class Meta:
        app_label = "tests"


class DjangoNote(models.Model):
    uid = models.UUIDField(unique=True)
    slug = models.CharField(max_length=20, unique=True, db_column="short name")
    score = models.FloatField()
    folder = models.ForeignKey(DjangoFolder, models.CASCADE, null=True, db_constraint=False)

    class Meta:
        app_label = "tests"
