"""Compares the SDK's CPU time with that of hand-written code: pytest -s tests/node/measure_costs.py

The hand-written sides make one freshness query, and one call with http.client. They validate nothing, and never wait
or retry. Requests go straight to the ASGI or WSGI application, so a server's time is on neither side.
"""

import asyncio
import http.client
import io
import json
import time
from statistics import median
from types import SimpleNamespace
from typing import Annotated

import httpx
import pytest
import sqlalchemy as sa
from django.core.handlers.wsgi import WSGIHandler
from django.db import connections, models
from django.http import JsonResponse
from django.test import override_settings
from django.urls import path
from fastapi import Depends, FastAPI, Header
from fastapi.responses import JSONResponse
from rest_framework import generics, permissions, serializers
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column
from test_authorizer import system  # noqa: F401
from tracker_site import ALIAS, Router, connection

from remit_client import NO_MAPPING, Authorizer, django, fastapi
from remit_client.rest_framework import ViewPermissions
from remit_client.typed import ResourceType

ROUNDS = 15
USER, READ = "user:1", "issue.read"
PERMISSIONS = [READ, "issue.edit", "team.manage", "comment.edit", "class.read"]
TEMPLATES = {"path": "/ws/{ws:int}/issue/{id:int}", "parents": ["/ws/{ws:int}/team/{team:escaped}"]}
ISSUE = ResourceType("issue", **TEMPLATES, values={"confidential": "{confidential:bool}"}, permissions=PERMISSIONS)
FRESHNESS = "SELECT token, revoking FROM remit_sync.freshness(%s, %s, '')"


class Base(DeclarativeBase):
    pass


class Issue(Base):
    __tablename__ = "issues"
    id: Mapped[int] = mapped_column(primary_key=True)
    ws: Mapped[int]
    team: Mapped[str]
    confidential: Mapped[bool]


class DjangoIssue(models.Model):
    ws = models.IntegerField()
    team = models.TextField()
    confidential = models.BooleanField()

    class Meta:
        app_label = "measure"
        db_table = "issues"


class ByHand:
    def __init__(self, node):
        url = httpx.URL(node.url)
        self.connection = http.client.HTTPConnection(url.host, url.port)
        self.headers = {"Authorization": f"Bearer {node.key}", "Content-Type": "application/json"}
        self.project = node.project

    def call(self, name, **fields):
        body = json.dumps({"project_name": self.project, **fields}).encode()
        self.connection.request("POST", f"/access-service/v1/{name}", body, self.headers)
        return json.loads(self.connection.getresponse().read())

    def check(self, user, rows, permissions, token=""):
        checks = []
        for row in rows:
            about = {
                "principal_id": user,
                "resource_uri": f"/ws/{row.ws}/issue/{row.id}",
                "parents": [{"parent_uri": f"/ws/{row.ws}/team/{row.team}"}],
                "values": {"confidential": "true" if row.confidential else "false"},
            }
            checks += [{**about, "permission": permission} for permission in permissions]
        return [result["allowed"] for result in self.call("batch-check", checks=checks, token=token)["results"]]

    def teams(self, user, ws, token):
        """Pick the teams out of a filter of the one shape that this data has."""
        tree = self.call(
            "list-filter",
            principal_id=user,
            permission=READ,
            resource_template=TEMPLATES["path"],
            parent_templates=[{"parent_uri": TEMPLATES["parents"][0]}],
            value_templates=ISSUE.table.values,
            below=f"/ws/{ws}",
            token=token,
        )["filter"]
        return next(node["values"] for node in tree["operands"] if node["columns"][0]["name"] == "team")


def token_of(row):
    token, is_revoking = row
    assert not is_revoking
    return token


def compare(name, calls, by_hand, **sides):
    """Print the median of each side's ratios to the hand-written code in the same round."""
    sides = {"by hand": by_hand, **sides}
    expected = by_hand()
    assert expected
    for side in sides.values():
        assert side() == expected
    times = {side: [] for side in sides}
    for i in range(ROUNDS):
        for side in reversed(sides) if i % 2 else sides:
            sides[side]()
            began = time.process_time()
            for _ in range(calls):
                sides[side]()
            times[side].append((time.process_time() - began) / calls)
    raw = times.pop("by hand")
    for side, own in times.items():
        ratio = median(a / b for a, b in zip(own, raw, strict=True))
        print(f"\n{name}, {side}: {ratio:.2f} times {1000 * median(raw):.2f} ms", end="", flush=True)


@pytest.fixture(scope="module")
def s(system):  # noqa: F811
    system.db.execute("""
        CREATE TABLE issues (id int PRIMARY KEY, ws int, team text, confidential bool);
        INSERT INTO issues SELECT i, 1, chr(97 + i % 5), false FROM generate_series(1, 100) AS i;
        INSERT INTO members VALUES (1, 1)""")
    assert Authorizer(system.remit, system.db, USER, wait=60).refresh()
    return system


def test_five_permissions_on_100_rows(s):
    raw = ByHand(s.node)
    rows = [SimpleNamespace(ws=1, id=i, team="abcde"[i % 5], confidential=False) for i in range(100)]

    def by_hand():
        results = iter(raw.check(USER, rows, PERMISSIONS))
        return [{permission for permission in PERMISSIONS if next(results)} for _ in rows]

    def prefetch():
        access = Authorizer(s.remit, NO_MAPPING, USER, "/ws/1")
        access.prefetch(ISSUE, rows)
        return [{permission for permission in PERMISSIONS if access.check(ISSUE, permission, row)} for row in rows]

    compare(
        "Five permissions on 100 rows",
        2,
        by_hand,
        type=lambda: ISSUE.permissions_many(s.remit, USER, rows),
        authorizer=lambda: Authorizer(s.remit, s.db, USER, "/ws/1").permissions_many(ISSUE, rows),
        prefetch=prefetch,
    )


def fastapi_application(s):
    raw, app = ByHand(s.node), FastAPI()
    engine = sa.create_engine(s.url.replace("postgresql:", "postgresql+psycopg:"))

    def get_session():
        with Session(engine) as session:
            yield session

    async def current_user(x_user: Annotated[str, Header()]):
        return x_user

    authz = fastapi.Authorization(s.remit, db=get_session, subject=current_user, tenant="/ws/{ws}")
    session = Annotated[Session, Depends(get_session)]

    def load(id: int, db: session):
        return db.get(Issue, id)

    def fresh_token(db, ws, user):
        return token_of(db.connection().exec_driver_sql(FRESHNESS, (f"/ws/{ws}", user)).one())

    def page(db, *conditions):
        rows = db.scalars(sa.select(Issue).where(*conditions).order_by(Issue.id).limit(20))
        return JSONResponse([row.id for row in rows])

    @app.get("/ws/{ws}/hand/{id}")
    def row_by_hand(ws: int, id: int, db: session, user: Annotated[str, Depends(current_user)]):
        row = load(id, db)
        assert raw.check(user, [row], [READ], fresh_token(db, ws, user)) == [True]
        return JSONResponse(row.id)

    @app.get("/ws/{ws}/row/{id}")
    def row(ws: int, id: int, db: session, access: Annotated[Authorizer, authz.authorizer()]):
        row = load(id, db)
        access.require(ISSUE, READ, row)
        return JSONResponse(row.id)

    @app.get("/ws/{ws}/guard/{id}")
    async def guard(ws: int, row: Annotated[Issue, authz.requires(READ, ISSUE, row=load)]):
        return JSONResponse(row.id)

    @app.get("/ws/{ws}/hand")
    def list_by_hand(ws: int, db: session, user: Annotated[str, Depends(current_user)]):
        teams = raw.teams(user, ws, fresh_token(db, ws, user))
        return page(db, Issue.ws == ws, Issue.team.in_(teams), ~Issue.confidential)

    @app.get("/ws/{ws}/list")
    def rows(ws: int, db: session, access: Annotated[Authorizer, authz.authorizer()]):
        return page(db, access.where(ISSUE, READ, Issue))

    return app


def test_fastapi(s):
    app, loop = fastapi_application(s), asyncio.new_event_loop()

    def get(path):
        sent = []

        async def send(message):
            sent.append(message)

        headers = [(b"x-user", USER.encode())]
        scope = {"type": "http", "method": "GET", "path": path, "query_string": b"", "headers": headers}
        loop.run_until_complete(app(scope, None, send))
        assert sent[0]["status"] == 200
        return sent[1]["body"]

    compare_routes("FastAPI", get)
    loop.close()


def compare_routes(framework, get, prefix="/ws/1", has_guard=True):
    guard = {"guard": lambda: get(f"{prefix}/guard/5")} if has_guard else {}
    compare(f"{framework} row", 8, lambda: get(f"{prefix}/hand/5"), check=lambda: get(f"{prefix}/row/5"), **guard)
    compare(f"{framework} list", 8, lambda: get(f"{prefix}/hand"), filter=lambda: get(f"{prefix}/list"))


def django_routes(s):
    raw = ByHand(s.node)
    authz = django.Authorization(s.remit, db=connection, subject=lambda request: USER, tenant="/ws/{ws}")
    issues = DjangoIssue.objects.order_by("id")

    def fresh_token(ws):
        with connection.cursor() as cursor:
            cursor.execute(FRESHNESS, (f"/ws/{ws}", USER))
            return token_of(cursor.fetchone())

    def allows(ws, row):
        return raw.check(USER, [row], [READ], fresh_token(ws)) == [True]

    def readable(ws):
        return issues.filter(ws=ws, team__in=raw.teams(USER, ws, fresh_token(ws)), confidential=False)

    def page(rows):
        return JsonResponse([row.id for row in rows[:20]], safe=False)

    def row_by_hand(request, ws, id):
        assert allows(ws, issues.get(id=id))
        return JsonResponse(id, safe=False)

    def row(request, ws, id):
        authz.authorizer(request).require(ISSUE, READ, issues.get(id=id))
        return JsonResponse(id, safe=False)

    @authz.requires(READ, ISSUE, row=lambda request, ws, id: issues.get(id=id))
    def guard(request, ws, id):
        return JsonResponse(id, safe=False)

    def rows(request, ws):
        return page(issues.filter(authz.authorizer(request).where(ISSUE, READ, DjangoIssue)))

    class Serializer(serializers.ModelSerializer):
        class Meta:
            model = DjangoIssue
            fields = ("id", "team")

    class PermissionByHand(permissions.BasePermission):
        def has_object_permission(self, request, view, obj):
            return allows(view.kwargs["ws"], obj)

    class FilterByHand:
        def filter_queryset(self, request, queryset, view):
            return readable(view.kwargs["ws"])

    def api(view, **options):
        return view.as_view(queryset=issues, serializer_class=Serializer, **options)

    rules = ViewPermissions(authz, ISSUE, read=READ)
    checked = {"permission_classes": [rules.permission_class]}
    return (
        path("ws/<int:ws>/hand/<int:id>", row_by_hand),
        path("ws/<int:ws>/row/<int:id>", row),
        path("ws/<int:ws>/guard/<int:id>", guard),
        path("ws/<int:ws>/hand", lambda request, ws: page(readable(ws))),
        path("ws/<int:ws>/list", rows),
        path("api/<int:ws>/hand/<int:pk>", api(generics.RetrieveAPIView, permission_classes=[PermissionByHand])),
        path("api/<int:ws>/row/<int:pk>", api(generics.RetrieveAPIView, **checked)),
        path("api/<int:ws>/hand", api(generics.ListAPIView, filter_backends=[FilterByHand])),
        path("api/<int:ws>/list", api(generics.ListAPIView, **checked, filter_backends=[rules.filter_backend])),
    )


def test_django(s, postgres_folder):
    connections[ALIAS].settings_dict.update(NAME="tracker", HOST=postgres_folder, CONN_MAX_AGE=None)
    with override_settings(ROOT_URLCONF=django_routes(s), DATABASE_ROUTERS=[Router()]):
        app = WSGIHandler()

        def get(path):
            environ = {"REQUEST_METHOD": "GET", "PATH_INFO": path, "wsgi.input": io.BytesIO()}
            response = app(environ, lambda *_: None)
            assert response.status_code == 200
            return response.content

        compare_routes("Django", get)
        compare_routes("REST framework", get, "/api/1", has_guard=False)
    connections[ALIAS].close()
