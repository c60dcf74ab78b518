"""What the FastAPI applications of scripts/tests/frameworks share."""

import os
from typing import Annotated

import uvicorn
from fastapi import FastAPI, Header
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

RESOURCE = "/ws/{ws}/page/{id}"
HAS_MAPPING = not os.environ.get("NO_MAPPING")
DATABASE_URL = os.environ["DATABASE_URL"]


class Base(DeclarativeBase):
    pass


class Page(Base):
    __tablename__ = "pages"
    id: Mapped[int] = mapped_column(primary_key=True)
    workspace_id: Mapped[int]


async def current_user(x_user: Annotated[str | None, Header()] = None) -> str | None:
    return f"user:{x_user}" if x_user else None


def serve(app: FastAPI) -> None:
    uvicorn.run(app, port=int(os.environ["PORT"]), log_level="warning")
