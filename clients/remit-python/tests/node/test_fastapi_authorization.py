"""FastAPI's authorization, on the rows that a test's session sees."""

import asyncio
import inspect
from typing import Annotated

import httpx
import pytest
import sqlalchemy as sa
from drivers import engine
from fastapi import Depends, FastAPI, Header
from fastapi.testclient import TestClient
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column
from test_authorizer import FILES, create_database, issue

from remit_client import EVERYONE, NO_MAPPING, Authorizer, Grant, Remit, testing
from remit_client.fastapi import Authorization, translate_errors
from remit_client.typed import AccessDeniedError
from resource_types import ISSUE

remit = Remit("https://unused.invalid")


class Base(DeclarativeBase):
    pass


class Issue(Base):
    __tablename__ = "issues"
    id: Mapped[int] = mapped_column(primary_key=True)
    workspace_id: Mapped[int]
    team_id: Mapped[str]
    confidential: Mapped[bool] = mapped_column(default=False)
    reporter_id: Mapped[int | None]


def current_user(x_user: Annotated[str | None, Header()] = None):
    return x_user and f"user:{x_user}"


@pytest.fixture(scope="module")
def url(node, postgres_folder):
    url = create_database(postgres_folder, "fastapi")
    Base.metadata.create_all(engine(url))
    with testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary):
        yield url


@pytest.fixture
def db(url):
    """User 1 is in team a of both workspaces."""
    with Session(engine(url)) as db:
        db.execute(sa.text("INSERT INTO members VALUES (1, 1), (2, 1)"))
        db.add_all(
            Issue(id=id, workspace_id=ws, team_id=team) for id, ws, team in [(1, 1, "a"), (2, 1, "b"), (3, 2, "a")]
        )
        db.flush()
        yield db


def application(db, **options):
    app = FastAPI()
    authz = Authorization(remit, db=lambda: db, subject=current_user, tenant="/ws/{ws}", **options)

    def load(id: int):
        return db.get(Issue, id)

    @app.get("/guarded/{id}")
    def guarded(row: Annotated[Issue, authz.requires("issue.read", ISSUE, row=load)]):
        return row.id

    @app.get("/public/{id}", dependencies=[authz.requires("issue.read", ISSUE, row=load, anonymous=True)])
    def public(row: Annotated[Issue, Depends(load)], access: Annotated[Authorizer, authz.authorizer()]):
        access.require(ISSUE, "issue.read", row)

    @app.get("/checked/{id}")
    def checked(id: int, access: Annotated[Authorizer, authz.authorizer()]):
        access.require(ISSUE, "issue.read", load(id))

    @app.get("/own/{id}")
    def own(id: int, _: Annotated[Authorizer, authz.authorizer()]):
        Authorizer(remit, db, "user:9").require(ISSUE, "issue.read", load(id))

    @app.get("/issues")
    @app.get("/ws/{ws}/issues")
    def issues(access: Annotated[Authorizer, authz.authorizer()]):
        return db.scalars(sa.select(Issue.id).where(access.where(ISSUE, "issue.read", Issue))).all()

    return TestClient(app, headers={"X-User": "1"})


ANONYMOUS = {"X-User": ""}


@pytest.mark.parametrize("route", ["guarded", "checked"])
@pytest.mark.parametrize(("not_found", "denial"), [(False, 403), (True, 404)])
def test_statuses(db, route, not_found, denial):
    client = application(db, not_found=not_found)
    assert client.get(f"/{route}/1").status_code == 200
    assert client.get(f"/{route}/2").status_code == denial
    assert client.get(f"/{route}/1", headers=ANONYMOUS).status_code == 401
    db.execute(sa.text("DELETE FROM members"))
    assert client.get(f"/{route}/1").status_code == denial


def test_a_guard_returns_its_row_and_hides_missing_ones_from_anonymous_users(db):
    client = application(db)
    assert client.get("/guarded/3").json() == 3
    assert client.get("/guarded/9").status_code == 404
    assert [client.get(f"/public/{id}", headers=ANONYMOUS).status_code for id in (1, 9)] == [401, 401]


def test_a_public_route_checks_anonymous_users_as_everyone(db):
    client = application(db)
    remit.grant(EVERYONE, "/ws/2", roles=["reader"])
    try:
        assert client.get("/public/3", headers=ANONYMOUS).status_code == 200
        assert client.get("/guarded/3", headers=ANONYMOUS).status_code == 401
    finally:
        remit.revoke(EVERYONE, "/ws/2", roles=["reader"])


def test_a_list_is_limited_to_its_tenant_and_needs_one(db):
    client = application(db)
    assert [client.get(f"/ws/{ws}/issues").json() for ws in (1, 2, 3)] == [[1], [3], []]
    with pytest.raises(LookupError, match="cannot list without a tenant"):
        client.get("/issues")


def test_errors_of_other_authorizers_stay_errors(db):
    with pytest.raises(AccessDeniedError):
        application(db).get("/own/1")


def test_jobs(db):
    authz = Authorization(remit, db=lambda: db, subject=current_user)
    assert [authz.job(user, db=db).check(ISSUE, "issue.read", issue()) for user in ("user:1", "user:2")] == [
        True,
        False,
    ]
    with pytest.raises(ValueError, match="a job needs a principal"):
        authz.job("", db=db)
    with pytest.raises(TypeError, match="pass the mapped database"):
        authz.job("user:1")
    with pytest.raises(TypeError, match="can deadlock a pool"):
        authz.job("user:1", db=db.get_bind())


def test_a_route_can_translate_the_errors_of_a_job(db):
    authz = Authorization(remit, db=lambda: db, subject=current_user)
    app = FastAPI(dependencies=[Depends(translate_errors)])
    app.get("/{user}")(lambda user: authz.job(f"user:{user}", db=db).require(ISSUE, "issue.read", issue()))
    assert [TestClient(app).get(f"/{user}").status_code for user in (1, 2)] == [200, 403]


def test_the_client_cannot_be_replaced():
    with pytest.raises(AttributeError):
        Authorization(remit, db=NO_MAPPING, subject=current_user).client = remit


@pytest.mark.skipif("max_concurrency" not in inspect.signature(Depends).parameters, reason="this release has no limit")
def test_a_limit_on_sessions_keeps_a_burst_from_taking_all_threads(url):
    pool = sa.create_engine(url.replace("postgresql:", "postgresql+psycopg:"), pool_size=3, max_overflow=0)

    def get_session():
        with Session(pool) as db:
            yield db

    session = Depends(get_session, max_concurrency=3)

    def load(db: Annotated[Session, session]):
        db.execute(sa.select(1))
        return issue()

    app = FastAPI()
    authz = Authorization(remit, db=session, subject=current_user)
    app.get("/", dependencies=[authz.requires("issue.read", ISSUE, row=load)])(lambda: None)

    async def burst():
        client = httpx.AsyncClient(transport=httpx.ASGITransport(app), headers={"X-User": "1"})
        return await asyncio.gather(*(client.get("http://app/") for _ in range(50)))

    assert {response.status_code for response in asyncio.run(burst())} == {403}
    pool.dispose()


def test_no_mapping_works_with_the_fake():
    client = testing.fake(Grant("user:1", "/ws/1", permissions=["issue.read"]))
    authz = Authorization(client, db=NO_MAPPING, subject=current_user)
    app = FastAPI()
    app.get("/{ws}", dependencies=[authz.requires("issue.read", "/ws/{ws}")])(lambda: None)
    anna = TestClient(app, headers={"X-User": "1"})
    assert [anna.get(f"/{ws}").status_code for ws in (1, 2)] == [200, 403]
    assert authz.job("user:1").check_path("issue.read", "/ws/1")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"db": None}, "or NO_MAPPING"),
        ({"not_found": "false"}, "invalid not_found"),
        ({"wait": -1}, "invalid wait"),
        ({"wiat": 1}, "wiat"),
    ],
)
def test_mistakes_fail_at_start_up(options, message):
    with pytest.raises((TypeError, ValueError), match=message):
        Authorization(remit, **{"db": NO_MAPPING, "subject": current_user, **options})


@pytest.mark.parametrize(("acts_as", "status"), [("user:1", 200), ("user:9", 403)])
def test_guards_follow_a_subject_that_is_not_cached(db, acts_as, status):
    users = ["user:1"]
    authz = Authorization(remit, db=lambda: db, subject=Depends(lambda: users[-1], use_cache=False))
    first, second = (authz.requires("issue.read", ISSUE, row=lambda: db.get(Issue, 1)) for _ in range(2))
    app = FastAPI()
    app.get("/", dependencies=[first, Depends(lambda: users.append(acts_as)), second])(lambda: None)
    assert TestClient(app).get("/").status_code == status
