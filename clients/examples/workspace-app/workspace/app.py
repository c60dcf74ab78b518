"""Assembles the application."""

import logging
from collections.abc import Awaitable, Callable

from fastapi import Depends, FastAPI, Request, Response
from fastapi.exceptions import RequestValidationError
from fastapi.staticfiles import StaticFiles
from sqlalchemy import Engine
from sqlalchemy.exc import IntegrityError, OperationalError
from starlette.exceptions import HTTPException
from starlette.middleware.sessions import SessionMiddleware
from starlette.middleware.trustedhost import TrustedHostMiddleware

from .routes import documents, folders, home, settings, sharing
from .tenant import PendingError
from .web import render, verify_csrf

MAX_BODY_BYTES = 1 << 20
HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'self'; script-src 'none'; form-action 'self'; frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",  # the URL of a link is a secret
    "X-Content-Type-Options": "nosniff",
}
# For errors that have only the phrase of their status, such as those of an authorizer.
MESSAGES = {
    "Not Found": "This page does not exist, or you do not have access to it.",
    "Service Unavailable": "The workspace is temporarily unavailable. Try again in a moment.",
}

logger = logging.getLogger(__name__)


def create_app(engine: Engine, session_secret: str) -> FastAPI:
    app = FastAPI(openapi_url=None, dependencies=[Depends(verify_csrf)])
    app.state.engine = engine
    app.mount("/static", StaticFiles(packages=[("workspace", "static")]))
    app.include_router(home.router)
    for router in folders.router, sharing.router, documents.router, settings.router:
        app.include_router(router, prefix="/w/{workspace_id}")
    for kind in HTTPException, RequestValidationError, IntegrityError, PendingError, OperationalError:
        app.add_exception_handler(kind, error_page)
    app.add_middleware(SessionMiddleware, secret_key=session_secret, session_cookie="workspace")
    app.add_middleware(TrustedHostMiddleware, allowed_hosts=["127.0.0.1", "localhost"])
    app.middleware("http")(protect)
    return app


async def protect(request: Request, call_next: Callable[[Request], Awaitable[Response]]) -> Response:
    if "transfer-encoding" in request.headers or int(request.headers.get("content-length", 0)) > MAX_BODY_BYTES:
        return Response(f"Send a Content-Length of at most {MAX_BODY_BYTES} bytes.", 413)
    response = await call_next(request)
    response.headers.update(HEADERS)
    return response


def error_page(request: Request, error: Exception) -> Response:
    match error:
        case HTTPException(status_code=303):
            return Response(status_code=303, headers=error.headers)
        case HTTPException():
            status, message = error.status_code, MESSAGES.get(error.detail, error.detail)
        case RequestValidationError():
            status, message = 400, f"The field “{error.errors()[0]['loc'][-1]}” is missing, too long or invalid."
        case IntegrityError():
            status, message = 409, "That already exists."
        case PendingError():
            logger.warning("change not delivered: %s", error)
            status, message = 202, "Your change is saved, but is not in effect yet."
        case _:
            logger.error("request failed: %s", error)
            status, message = 503, MESSAGES["Service Unavailable"]
    return render(request, "error.html", status, message=message, pending=status == 202)
