"""FastAPI with synchronous handlers and SQLAlchemy sessions."""

import time
from collections.abc import Iterator
from typing import Annotated

from fastapi import Depends, FastAPI, Response
from fastapi.responses import JSONResponse
from fastapi_site import DATABASE_URL, HAS_MAPPING, RESOURCE, Page, current_user, serve
from page_types import PAGE
from sqlalchemy import create_engine, select
from sqlalchemy.orm import Session

from remit_client import NO_MAPPING, Authorizer, Remit
from remit_client.fastapi import Authorization

engine = create_engine(DATABASE_URL.replace("postgresql:", "postgresql+psycopg:"), pool_size=3, max_overflow=0)


def get_session() -> Iterator[Session]:
    with Session(engine) as session:
        yield session


app = FastAPI()
authz = Authorization(Remit(), db=get_session if HAS_MAPPING else NO_MAPPING, subject=current_user, tenant="/ws/{ws}")
Access = Annotated[Authorizer, authz.authorizer()]
Db = Annotated[Session, Depends(get_session)]


# Handlers return a Response, because FastAPI needs another thread to serialize any other value. A request would hold
# its connection meanwhile, and in a burst all threads can be waiting for one.
@app.get("/ws/{ws}/guarded/{id}", dependencies=[authz.requires("page.read", RESOURCE)])
def guarded(id: str, db: Db, access: Access) -> Response:
    access.require(PAGE, "page.read", db.get_one(Page, int(id)))
    return Response()


@app.get("/ws/{ws}/pages/{id}")
def page(id: int, db: Db, access: Access) -> Response:
    with db.begin():
        row = db.get_one(Page, id)
        time.sleep(0.02)
        access.require(PAGE, "page.read", row)
    return Response()


@app.get("/ws/{ws}/hidden/{id}", dependencies=[authz.requires("page.read", RESOURCE, not_found=True)])
@app.get("/ws/{ws}/public/{id}", dependencies=[authz.requires("page.read", RESOURCE, anonymous=True)])
def empty(ws: int, id: int) -> Response:
    return Response()


@app.get("/ws/{ws}/pages")
def pages(ws: int, db: Db, access: Access) -> Response:
    readable = access.where(PAGE, "page.read", Page)
    return JSONResponse(db.scalars(select(Page.id).where(readable).order_by(Page.id)).all())


@app.get("/jobs/{user}/{ws}/{id}")
def job(user: int, ws: int, id: int, db: Db) -> Response:
    return JSONResponse(authz.job(f"user:{user}", f"/ws/{ws}", db=db).check(PAGE, "page.read", db.get_one(Page, id)))


@app.get("/health")
def health(db: Db) -> Response:
    return JSONResponse(db.scalar(select(1)))


serve(app)
