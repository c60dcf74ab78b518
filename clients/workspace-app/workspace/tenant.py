"""One request's view of one workspace: it loads and saves only that workspace's rows."""

from collections.abc import Sequence
from functools import cached_property
from typing import TypeVar, overload

from fastapi import HTTPException
from sqlalchemy import func, select
from sqlalchemy.orm import Session

from .authz import ASSISTANT, Access, RemitError
from .models import Comment, Document, Folder, Member, Row, Share, TenantRow, User, Workspace
from .resource_types import CommentPermission, DocumentPermission, FolderPermission, WorkspacePermission

T = TypeVar("T", bound=TenantRow)
Permission = CommentPermission | DocumentPermission | FolderPermission | WorkspacePermission

DELIVERY_TIMEOUT = 10.0
NOT_FOUND = "This page does not exist, or you do not have access to it."


class PendingError(Exception):
    """A change is committed, but remit does not have it yet."""


class Tenant:
    def __init__(self, db: Session, workspace: Workspace, caller: User | Share) -> None:
        self.db, self.workspace, self.caller = db, workspace, caller
        self.access = Access(db, workspace, caller, DELIVERY_TIMEOUT)

    def can_enter(self) -> bool:
        """A guest can read folders, but not the root. Not any permission will do, because everyone has the plan's."""
        if "doc.read" in self.access.permissions(self.workspace)[0]:
            return True
        return bool(self.db.scalar(select(Folder.id).where(self.access.readable(Folder))))

    def enter(self) -> None:
        if not self.can_enter():
            raise HTTPException(404, NOT_FOUND)

    def begin(self) -> None:
        """Lock the workspace for a write, and wait until remit has all earlier ones.

        The lock keeps validation true until the commit. Without the wait, a removed manager could still share, and a
        document could be moved into a folder that is private only in the database.
        """
        self.db.refresh(self.workspace, with_for_update=True)
        self._wait()
        self._name_author()

    def commit(self) -> None:
        """Commit, and return only once the change is in effect."""
        self.db.commit()
        try:
            self._wait()
        except (RemitError, TimeoutError) as error:
            raise PendingError from error

    def _wait(self) -> None:
        if not self.access.refresh():
            raise TimeoutError(f"remit lacks changes of {self.access.tenant}: see remit sync status")

    def _name_author(self) -> None:
        self.db.execute(select(func.set_config("remit.on_behalf_of", self.access.principal, True)))

    def require(self, permission: Permission, row: Row, *, assistant: bool = False) -> None:
        access = Access(self.db, self.workspace, self.caller, DELIVERY_TIMEOUT, ASSISTANT) if assistant else self.access
        [held] = access.permissions(row)
        if "doc.read" not in held:  # every action also reads the row
            raise HTTPException(404, NOT_FOUND)
        if permission not in held:
            raise HTTPException(403, f"{'The assistant is' if assistant else 'You are'} not allowed to do this.")

    # With these signatures, mypy rejects a permission that the model's type does not have.
    @overload
    def load(self, model: type[Folder], row_id: int, permission: FolderPermission) -> Folder: ...
    @overload
    def load(self, model: type[Comment], row_id: int, permission: CommentPermission) -> Comment: ...
    @overload
    def load(
        self, model: type[Document], row_id: int, permission: DocumentPermission, *, assistant: bool = False
    ) -> Document: ...
    def load(self, model: type[T], row_id: int, permission: Permission, *, assistant: bool = False) -> T:
        row = self.one(model, id=row_id)
        self.require(permission, row, assistant=assistant)
        return row

    def one(self, model: type[T], **columns: object) -> T:
        if not (rows := self.all(model, **columns)):
            raise HTTPException(404, NOT_FOUND)
        return rows[0]

    def all(self, model: type[T], **columns: object) -> Sequence[T]:
        query = select(model).filter_by(workspace_id=self.workspace.id, **columns)
        return self.db.scalars(query.order_by(model.id)).all()

    @cached_property
    def folders(self) -> Sequence[Folder]:
        """The folders that the caller can read."""
        return self.db.scalars(select(Folder).where(self.access.readable(Folder)).order_by(Folder.name)).all()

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
