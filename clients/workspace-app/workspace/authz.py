"""All calls to remit: what rows are called there, and how requests are checked. mapping.yaml says what they grant."""

from typing import Any, TypeVar

import remit_client as rc
from remit_client import RemitError as RemitError
from remit_client import typed
from remit_client.sqlalchemy import ModelTable
from sqlalchemy import ColumnElement, orm, text

from . import models as m
from .resource_types import COMMENT, DOCUMENT, FOLDER, WORKSPACE

ASSISTANT = "agent:assistant"
R = TypeVar("R")
For = typed.ResourceType[R, Any, Any]  # mypy rejects For[model] unless the model has the type's columns
ALL: tuple[For[m.Workspace], For[m.Folder], For[m.Document], For[m.Comment]] = WORKSPACE, FOLDER, DOCUMENT, COMMENT
TYPES: dict[type, For[Any]] = dict(zip((m.Workspace, m.Folder, m.Document, m.Comment), ALL, strict=True))
# Only IDs, so that no user input reaches a path or a principal.
NAMES = {m.User: "user:{0}", m.Share: "link:{0}", m.Team: "group:{0}@/ws/{1}", m.Role: "role:{0}@/ws/{1}"}
remit = rc.Remit()


def name(row: m.Row) -> str:
    kind = TYPES.get(type(row))
    return kind.path(row) if kind else NAMES[type(row)].format(row.id, getattr(row, "workspace_id", None))


class Access:
    def __init__(self, db: orm.Session, workspace: m.Workspace, caller: m.User | m.Share) -> None:
        self.db, self.principal, self.tenant, self.root = db, name(caller), f"/ws/{workspace.id}", name(workspace)

    def freshness(self) -> tuple[str | None, bool]:  # on another connection, because a page's snapshot can be old
        with self.db.get_bind().engine.connect().execution_options(isolation_level="READ COMMITTED") as db:
            row = db.execute(text("SELECT * FROM remit_sync.freshness(:tenant)"), {"tenant": self.tenant}).one()
            return row.token, row.pending

    def token(self) -> str | None:  # read for each call, so that it is never older than the rows that it protects
        return self.freshness()[0]

    def permissions(self, *rows: m.Row, assistant: bool = False) -> list[typed.Permissions[str]]:  # of one model
        subject = rc.Subject(self.principal, actor=ASSISTANT if assistant else None)
        return TYPES[type(rows[0])].permissions_many(remit, subject, rows, token=self.token()) if rows else []

    def readable(self, model: type[m.Folder | m.Document]) -> ColumnElement[bool]:
        allowed = TYPES[model].list_filter(remit, self.principal, "doc.read", below=self.tenant, token=self.token())
        return ModelTable.of(TYPES[model], model).where(allowed)

    def who(self, folder: m.Folder) -> list[rc.Holder]:  # only empty teams have exceptions, as the others are expanded
        return FOLDER.who(remit, "doc.read", folder, accept_stops=True, token=self.token())
