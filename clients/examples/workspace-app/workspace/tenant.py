"""One request's view of one workspace: it loads and saves only that workspace's rows."""

import logging
from collections.abc import Sequence
from functools import cached_property
from typing import TypeVar, overload

from fastapi import HTTPException
from sqlalchemy import func, select
from sqlalchemy.orm import Session

from .authz import ASSISTANT, TYPES, Authorizer, RemitError, Subject, authorization, name
from .models import Comment, Document, Folder, Member, Row, Share, TenantRow, User, Workspace
from .resource_types import (
    DOCUMENT,
    FOLDER,
    WORKSPACE,
    CommentPermission,
    DocumentPermission,
    FolderPermission,
    WorkspacePermission,
)

T = TypeVar("T", bound=TenantRow)
Permission = CommentPermission | DocumentPermission | FolderPermission | WorkspacePermission

logger = logging.getLogger(__name__)


class PendingError(Exception):
    """A change is committed, but remit does not have it yet."""


class Tenant:
    def __init__(
        self, db: Session, workspace: Workspace, caller: User | Share, access: Authorizer | None = None
    ) -> None:
        """`access` is the request's authorizer, if the URL names this workspace."""
        self.db = db
        self.workspace = workspace
        self.caller = caller
        self.path = f"/ws/{workspace.id}"
        self.access = access or authorization.job(name(caller), self.path, db=db)

    def can_enter(self) -> bool:
        """A guest can read folders, but not the root. Not any permission will do, because everyone has the plan's."""
        self.access.prefetch(WORKSPACE, [self.workspace])  # the page needs the other permissions too
        if self.access.check(WORKSPACE, "doc.read", self.workspace):
            return True
        return bool(self.db.scalar(select(Folder.id).where(self.access.where(FOLDER, "doc.read", Folder))))

    def enter(self) -> None:
        if not self.can_enter():
            raise HTTPException(404)

    def begin(self) -> None:
        """Lock the workspace for a write, and wait until remit has all earlier ones.

        The lock keeps validation true until the commit. Without the wait, a removed manager could still share, and a
        document could be moved into a folder that is private only in the database.
        """
        self.db.refresh(self.workspace, with_for_update=True)
        if not self.access.refresh():
            logger.error("remit lacks changes of %s: see remit sync status", self.path)
            raise HTTPException(503)
        self._name_author()

    def commit(self) -> None:
        """Commit, and return only once the change is in effect."""
        self.db.commit()
        try:
            is_delivered = self.access.refresh()
        except RemitError as error:  # 503 would say that nothing is saved
            raise PendingError(error) from error
        if not is_delivered:
            raise PendingError(f"remit lacks changes of {self.path}: see remit sync status")

    def _name_author(self) -> None:
        self.db.execute(select(func.set_config("remit.on_behalf_of", name(self.caller), True)))

    def require(self, permission: Permission, row: Row) -> None:
        kind = TYPES[type(row)]
        self.access.prefetch(kind, [row])  # one call for both checks, and for the page's buttons
        if not self.access.check(kind, "doc.read", row):  # a row that they cannot read looks like a missing one
            raise HTTPException(404)
        if not self.access.check(kind, permission, row):
            why = self.access.explain(kind, permission, row)
            logger.warning("access denied: %s", why.staff_only.message)
            raise HTTPException(403, why.public_message)

    # With these signatures, mypy rejects a permission that the model's type does not have.
    @overload
    def load(self, model: type[Folder], row_id: int, permission: FolderPermission) -> Folder: ...
    @overload
    def load(self, model: type[Comment], row_id: int, permission: CommentPermission) -> Comment: ...
    @overload
    def load(self, model: type[Document], row_id: int, permission: DocumentPermission) -> Document: ...
    def load(self, model: type[T], row_id: int, permission: Permission) -> T:
        row = self.one(model, id=row_id)
        self.require(permission, row)
        return row

    def load_for_assistant(self, document_id: int, permission: DocumentPermission) -> Document:
        """Both the user and the assistant need the permission."""
        document = self.one(Document, id=document_id)
        assistant = authorization.job(Subject(name(self.caller), actor=ASSISTANT), self.path, db=self.db)
        [held] = assistant.permissions_many(DOCUMENT, [document])
        if "doc.read" not in held:
            raise HTTPException(404)
        if permission not in held:
            raise HTTPException(403, "The assistant is not allowed to do this.")
        return document

    def one(self, model: type[T], **columns: object) -> T:
        if not (rows := self.all(model, **columns)):
            raise HTTPException(404)
        return rows[0]

    def all(self, model: type[T], **columns: object) -> Sequence[T]:
        query = select(model).filter_by(workspace_id=self.workspace.id, **columns)
        return self.db.scalars(query.order_by(model.id)).all()

    @cached_property
    def folders(self) -> Sequence[Folder]:
        """The folders that the caller can read."""
        readable = self.access.where(FOLDER, "doc.read", Folder)
        return self.db.scalars(select(Folder).where(readable).order_by(Folder.name)).all()

    def add(self, row: T) -> T:
        row.workspace_id = self.workspace.id
        self.db.add(row)
        self.db.flush()
        return row

    def delete(self, *rows: TenantRow) -> None:
        for row in rows:
            self.db.delete(row)
        self.db.flush()

    @classmethod
    def create(cls, db: Session, name: str, admin: User) -> "Tenant":
        workspace = Workspace(name=name)
        db.add(workspace)
        db.flush()
        tenant = cls(db, workspace, admin)
        tenant._name_author()
        tenant.add(Member(user=admin, admin=True))
        return tenant
