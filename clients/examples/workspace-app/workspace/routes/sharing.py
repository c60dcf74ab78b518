"""The share dialog. Every route here is for the folder's managers."""

import secrets
from datetime import UTC, datetime, timedelta
from typing import Annotated

from fastapi import APIRouter, Depends, Form, Request, Response

from .. import authz
from ..fields import Flag, FormId, Id, Name
from ..models import Folder, Member, Role, Share, Shortcut, Team, User, Workspace
from ..resource_types import FOLDER
from ..tenant import Tenant
from ..validation import MAX_SHORTCUTS, ensure, ensure_no_cycle, user_by_email
from ..web import CurrentTenant, render, saved, url
from .folders import Search, contents

STANDARD_ROLES = ["viewer", "commenter", "editor", "manager"]

router = APIRouter(prefix="/folders/{folder_id}")


def managed_folder(tenant: CurrentTenant, folder_id: Id) -> Folder:
    return tenant.load(Folder, folder_id, "folder.manage")


def expiry(seconds: Annotated[int, Form(ge=0, le=366 * 86_400)] = 0) -> datetime | None:
    return datetime.now(UTC) + timedelta(seconds=seconds) if seconds else None


Managed = Annotated[Folder, Depends(managed_folder)]
Expiry = Annotated[datetime | None, Depends(expiry)]
RoleChoice = Annotated[str, Form(pattern=f"^({'|'.join(STANDARD_ROLES)}|[0-9]{{1,9}})$")]


@router.get("/share")
def show_dialog(request: Request, tenant: CurrentTenant, folder: Managed) -> Response:
    # Only empty teams have exceptions for stops, because the others are expanded.
    token = tenant.access.token()
    mapping = tenant.access.fresh_mapping()
    holders = FOLDER.who(authz.remit, "doc.read", folder, accept_stops=True, token=token, fresh_mapping=mapping)
    dialog = {
        "holders": holders,
        "labels": labels(tenant),
        "shares": tenant.all(Share, folder=folder),
        "shortcuts": tenant.all(Shortcut, folder=folder),
        "members": tenant.all(Member),
        "teams": tenant.all(Team),
        "standard_roles": STANDARD_ROLES,
        "custom_roles": tenant.all(Role),
    }
    return render(request, "share.html", 200, **dialog, **contents(tenant, folder, Search()))


@router.post("/shares")
def share(
    request: Request, tenant: CurrentTenant, folder: Managed, to: Name, role: RoleChoice, until: Expiry
) -> Response:
    ensure(not until or role != "manager", "A manager's access cannot expire, because they could extend it.")
    user = user_by_email(tenant, to) if "@" in to else None
    teams = [] if user else tenant.all(Team, name=to)
    ensure(user or teams, f"There is no team called {to}. Enter a team or an email address.")
    ensure(teams or until or tenant.all(Member, user=user), f"{to} is a guest. Choose when their access expires.")
    grantee = {"user": user} if user else {"team": teams[0]}
    granted = {"standard_role": role} if role in STANDARD_ROLES else {"role": tenant.one(Role, id=int(role))}
    tenant.delete(*tenant.all(Share, folder=folder, **grantee))
    tenant.add(Share(folder=folder, until=until, **grantee, **granted))
    return saved(request, tenant, f"Shared with {to}.", url(folder, "/share"))


@router.post("/links")
def create_link(request: Request, tenant: CurrentTenant, folder: Managed, until: Expiry) -> Response:
    secret = secrets.token_urlsafe()
    tenant.add(Share(folder=folder, secret=secret, creator_id=tenant.caller.id, standard_role="viewer", until=until))
    return saved(request, tenant, "Link created.", url(folder, "/share"))


@router.post("/unshare")
def unshare(request: Request, tenant: CurrentTenant, folder: Managed, id: FormId) -> Response:
    shares = tenant.all(Share, id=id, folder=folder)  # none if the request is repeated
    is_leaving = any(share.user is tenant.caller for share in shares)
    tenant.delete(*shares)
    return saved(request, tenant, "Share removed.", "/" if is_leaving else url(folder, "/share"))


@router.post("/shortcuts")
def add_shortcut(request: Request, tenant: CurrentTenant, folder: Managed, parent_id: FormId) -> Response:
    parent = tenant.load(Folder, parent_id, "folder.create")
    ensure(parent is not folder.parent, f"{folder.name} is already in {parent.name}.")
    count = len(tenant.all(Shortcut, folder=folder))
    ensure(count < MAX_SHORTCUTS, f"A folder can be shared into {MAX_SHORTCUTS} others. Remove one first.")
    ensure_no_cycle(tenant, folder, parent)
    tenant.add(Shortcut(folder=folder, parent=parent))
    return saved(request, tenant, f"Shared into {parent.name}.", url(folder, "/share"))


@router.post("/shortcuts/remove")
def remove_shortcut(request: Request, tenant: CurrentTenant, folder: Managed, id: FormId) -> Response:
    tenant.delete(*tenant.all(Shortcut, id=id, folder=folder))
    return saved(request, tenant, "Share removed.", url(folder, "/share"))


@router.post("/privacy")
def set_privacy(request: Request, tenant: CurrentTenant, folder: Managed, private: Flag) -> Response:
    if private != folder.private:
        folder.private = private
        if private:  # the manager's own access may have been inherited
            tenant.delete(*tenant.all(Share, folder=folder, user=tenant.caller))
            tenant.add(Share(folder=folder, user=tenant.caller, standard_role="manager"))
    notice = "The folder is private." if private else "The folder inherits access."
    return saved(request, tenant, notice, url(folder, "/share"))


def labels(tenant: Tenant) -> dict[str, str]:
    """Map remit's names to those that people know. Folders that the caller cannot read stay unnamed."""
    rows: list[Workspace | Folder | Team | Role | User | Share] = [tenant.workspace, *tenant.folders]
    rows += [*tenant.all(Team), *tenant.all(Role)]
    rows += [member.user for member in tenant.all(Member)]
    rows += [share.user or share for share in tenant.all(Share)]
    fixed = {authz.ASSISTANT: "Assistant (acts for a user)", tenant.path: f"all of {tenant.workspace.name}"}
    return {authz.name(row): row.name for row in rows} | fixed
