"""All calls to remit: what rows are called there, and how requests are checked. mapping.yaml says what they grant."""

from typing import Any

import remit_client as rc
from remit_client import RemitError as RemitError
from remit_client.sqlalchemy import ModelTable
from remit_client.typed import Permissions, ResourceType
from sqlalchemy import ColumnElement, orm

from . import models as m
from .resource_types import COMMENT, DOCUMENT, FOLDER, WORKSPACE

ASSISTANT = "agent:assistant"
TYPES: dict[type, ResourceType[Any, Any, Any]]
TYPES = {m.Workspace: WORKSPACE, m.Folder: FOLDER, m.Document: DOCUMENT, m.Comment: COMMENT}
# Only IDs, so that no user input reaches a path or a principal.
NAMES = {m.User: "user:{0}", m.Share: "link:{0}", m.Team: "group:{0}@/ws/{1}", m.Role: "role:{0}@/ws/{1}"}
remit = rc.Remit()


def name(row: m.Row) -> str:
    kind = TYPES.get(type(row))
    return kind.path(row) if kind else NAMES[type(row)].format(row.id, getattr(row, "workspace_id", None))


class Access(rc.Authorizer):
    def __init__(self, db: orm.Session, ws: m.Workspace, caller: m.Row, wait: float, actor: str | None = None) -> None:
        self.principal, self.tenant = name(caller), f"/ws/{ws.id}"
        super().__init__(remit, db, rc.Subject(self.principal, actor=actor), self.tenant, wait=wait)

    def permissions(self, *rows: m.Row) -> list[Permissions[str]]:  # of one model
        return self.permissions_many(TYPES[type(rows[0])], rows) if rows else []

    def readable(self, model: type[m.Folder | m.Document]) -> ColumnElement[bool]:
        return ModelTable.of(TYPES[model], model).where(self.list_filter(TYPES[model], "doc.read"))

    def who(self, folder: m.Folder) -> list[rc.Holder]:  # only empty teams have exceptions, as the others are expanded
        return FOLDER.who(remit, "doc.read", folder, accept_stops=True, token=self.token())
