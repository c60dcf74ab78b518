"""FastAPI with async handlers and a pool of psycopg. Only the list's SQL comes from SQLAlchemy."""

import asyncio
from collections.abc import AsyncIterator
from typing import Annotated, Any

from fastapi import Depends, FastAPI
from fastapi_site import DATABASE_URL, HAS_MAPPING, RESOURCE, Page, current_user, serve
from page_types import PAGE
from psycopg import AsyncConnection
from psycopg.rows import namedtuple_row
from psycopg_pool import AsyncConnectionPool
from sqlalchemy import select
from sqlalchemy.dialects.postgresql.psycopg import dialect

from remit_client import NO_MAPPING, AsyncAuthorizer, AsyncRemit
from remit_client.fastapi import Authorization

pool = AsyncConnectionPool(DATABASE_URL, min_size=3, max_size=3, open=False, kwargs={"row_factory": namedtuple_row})


async def get_connection() -> AsyncIterator[AsyncConnection[Any]]:
    await pool.open()
    async with pool.connection() as connection:
        yield connection


app = FastAPI()
database = get_connection if HAS_MAPPING else NO_MAPPING
authz = Authorization(AsyncRemit(), db=database, subject=current_user, tenant="/ws/{ws}")
Access = Annotated[AsyncAuthorizer, authz.authorizer()]
Db = Annotated[AsyncConnection[Any], Depends(get_connection)]


async def load(db: AsyncConnection[Any], id: int) -> Any:
    cursor = await db.execute("SELECT id, workspace_id FROM pages WHERE id = %s", [id])
    return await cursor.fetchone()


@app.get("/ws/{ws}/guarded/{id}", dependencies=[authz.requires("page.read", RESOURCE)])
async def guarded(id: str, db: Db, access: Access) -> None:
    await access.require(PAGE, "page.read", await load(db, int(id)))


@app.get("/ws/{ws}/pages/{id}")
async def page(id: int, db: Db, access: Access) -> None:
    async with db.transaction():
        row = await load(db, id)
        await asyncio.sleep(0.02)
        await access.require(PAGE, "page.read", row)


@app.get("/ws/{ws}/hidden/{id}", dependencies=[authz.requires("page.read", RESOURCE, not_found=True)])
@app.get("/ws/{ws}/public/{id}", dependencies=[authz.requires("page.read", RESOURCE, anonymous=True)])
async def empty(ws: int, id: int) -> None:
    return


@app.get("/ws/{ws}/pages")
async def pages(ws: int, db: Db, access: Access) -> list[int]:
    readable = await access.where(PAGE, "page.read", Page)
    query = select(Page.id).where(readable).order_by(Page.id).compile(dialect=dialect())
    cursor = await db.execute(str(query), query.params)
    return [row.id async for row in cursor]


@app.get("/jobs/{user}/{ws}/{id}")
async def job(user: int, ws: int, id: int, db: Db) -> bool:
    return await authz.job(f"user:{user}", f"/ws/{ws}", db=db).check(PAGE, "page.read", await load(db, id))


@app.get("/health")
async def health(db: Db) -> None:
    await db.execute("SELECT 1")


serve(app)
