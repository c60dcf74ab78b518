"""FastAPI with async handlers and SQLAlchemy sessions."""

import asyncio
from collections.abc import AsyncIterator
from typing import Annotated

from fastapi import Depends, FastAPI
from fastapi_site import DATABASE_URL, HAS_MAPPING, RESOURCE, Page, current_user, serve
from page_types import PAGE
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from remit_client import NO_MAPPING, AsyncAuthorizer, AsyncRemit
from remit_client.fastapi import Authorization

url = DATABASE_URL.replace("postgresql:", "postgresql+asyncpg:")
engine = create_async_engine(url, pool_size=3, max_overflow=0)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as session:
        yield session


app = FastAPI()
authz = Authorization(
    AsyncRemit(), db=get_session if HAS_MAPPING else NO_MAPPING, subject=current_user, tenant="/ws/{ws}"
)
Access = Annotated[AsyncAuthorizer, authz.authorizer()]
Db = Annotated[AsyncSession, Depends(get_session)]


@app.get("/ws/{ws}/guarded/{id}", dependencies=[authz.requires("page.read", RESOURCE)])
async def guarded(id: str, db: Db, access: Access) -> None:
    await access.require(PAGE, "page.read", await db.get_one(Page, int(id)))


@app.get("/ws/{ws}/pages/{id}")
async def page(id: int, db: Db, access: Access) -> None:
    async with db.begin():
        row = await db.get_one(Page, id)
        await asyncio.sleep(0.02)
        await access.require(PAGE, "page.read", row)


@app.get("/ws/{ws}/hidden/{id}", dependencies=[authz.requires("page.read", RESOURCE, not_found=True)])
@app.get("/ws/{ws}/public/{id}", dependencies=[authz.requires("page.read", RESOURCE, anonymous=True)])
async def empty(ws: int, id: int) -> None:
    return


@app.get("/ws/{ws}/pages")
async def pages(ws: int, db: Db, access: Access) -> list[int]:
    readable = await access.where(PAGE, "page.read", Page)
    return list(await db.scalars(select(Page.id).where(readable).order_by(Page.id)))


@app.get("/jobs/{user}/{ws}/{id}")
async def job(user: int, ws: int, id: int, db: Db) -> bool:
    return await authz.job(f"user:{user}", f"/ws/{ws}", db=db).check(PAGE, "page.read", await db.get_one(Page, id))


@app.get("/health")
async def health(db: Db) -> None:
    await db.execute(select(1))


serve(app)
