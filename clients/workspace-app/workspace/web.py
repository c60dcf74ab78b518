"""What all routes share: the transaction, the caller, the workspace and the templates."""

import secrets
from collections.abc import Iterator
from functools import partial
from typing import Annotated
from urllib.parse import urlencode

from fastapi import Depends, HTTPException, Query, Request, Response
from fastapi.responses import HTMLResponse, RedirectResponse
from jinja2 import Environment, PackageLoader
from sqlalchemy import select
from sqlalchemy.orm import Session

from .models import Row, Share, TenantRow, User, Workspace
from .tenant import NOT_FOUND, Tenant
from .validation import WITHOUT_NUL, Id

templates = Environment(loader=PackageLoader("workspace"), autoescape=True, trim_blocks=True, lstrip_blocks=True)


def database(request: Request) -> Iterator[Session]:
    # A page reads its rows from one snapshot, and its token later, so a list filter is never older than the rows.
    isolation = "REPEATABLE READ" if request.method == "GET" else "READ COMMITTED"
    with Session(request.app.state.engine.execution_options(isolation_level=isolation), expire_on_commit=False) as db:
        yield db


Database = Annotated[Session, Depends(database)]


def current_user(request: Request, db: Database) -> User:
    """Replace this and the sign-in routes with real authentication."""
    if not (user := db.get(User, request.session.get("user", 0))):
        raise HTTPException(303, headers={"Location": "/sign-in"})
    return user


def current_tenant(
    request: Request, db: Database, workspace_id: Id, link: Annotated[str, Query(pattern=WITHOUT_NUL)] = ""
) -> Tenant:
    caller: User | Share | None
    if link and request.method == "GET":
        caller = db.scalar(select(Share).filter_by(workspace_id=workspace_id, secret=link))
    else:
        caller = current_user(request, db)
    workspace = db.get(Workspace, workspace_id)
    if not caller or not workspace:
        raise HTTPException(404, NOT_FOUND)
    tenant = Tenant(db, workspace, caller)
    if request.method != "GET":
        tenant.enter()  # or an outsider could take the workspace's lock
        tenant.begin()
    return tenant


CurrentUser = Annotated[User, Depends(current_user)]
CurrentTenant = Annotated[Tenant, Depends(current_tenant)]


async def verify_csrf(request: Request) -> None:
    if request.method != "GET":
        sent, expected = str((await request.form()).get("csrf")), request.session.get("csrf", "")
        if not expected or not secrets.compare_digest(sent.encode(), expected.encode()):
            raise HTTPException(403, "This form has expired. Reload the page and try again.")


def url(row: Row, action: str = "", **query: object) -> str:
    path = f"/w/{row.workspace_id}/{row.__tablename__}/{row.id}" if isinstance(row, TenantRow) else f"/w/{row.id}"
    return f"{path}{action}?{urlencode({name: value for name, value in query.items() if value})}".rstrip("?")


def render(request: Request, template: str, status: int = 200, **context: object) -> Response:
    link = request.query_params.get("link")
    csrf = request.session.setdefault("csrf", secrets.token_urlsafe())
    shared = {"request": request, "csrf": csrf, "link": link, "url": partial(url, link=link)}
    html = templates.get_template(template).render(shared | context, notice=request.session.pop("notice", ""))
    return HTMLResponse(html, status)


def saved(request: Request, tenant: Tenant, notice: str, location: str) -> Response:
    """Commit, and acknowledge the change once it is in effect."""
    tenant.commit()
    request.session["notice"] = notice
    return RedirectResponse(location, 303)
