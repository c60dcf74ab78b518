"""A Django site with an authorization, for the tests of Django and of REST framework."""

from contextlib import contextmanager
from dataclasses import dataclass

import pytest
from django.db import connections, models, transaction
from django.test import Client, override_settings
from django.utils.connection import ConnectionProxy
from test_authorizer import FILES, create_database

from remit_client import Remit, testing
from remit_client.django import Authorization

ALIAS = "postgresql"
connection = ConnectionProxy(connections, ALIAS)
remit = Remit("https://unused.invalid")


@dataclass(frozen=True)
class User:
    pk: int | None
    is_active: bool = True

    @property
    def is_authenticated(self):
        return self.pk is not None


class Issue(models.Model):
    workspace_id = models.IntegerField()
    team_id = models.TextField()
    confidential = models.BooleanField(default=False)
    reporter_id = models.IntegerField(null=True)

    class Meta:
        app_label = "tracker"


def authorization(**options):
    return Authorization(
        remit, db=connection, user_subject=lambda user: f"user:{user.pk}", tenant="/ws/{ws}", **options
    )


def authentication(get_response):
    def respond(request):
        pk = request.headers.get("X-User")
        request.user = User(int(pk) if pk else None, is_active="X-Inactive" not in request.headers)
        return get_response(request)

    return respond


class Router:
    def db_for_read(self, model, **_):
        return ALIAS

    db_for_write = db_for_read


@contextmanager
def running(node, postgres_folder, urlconf):
    create_database(postgres_folder, "site")
    middleware = [f"{__name__}.authentication", "remit_client.django.AuthorizationMiddleware"]
    with (
        pytest.MonkeyPatch.context() as changes,
        override_settings(ROOT_URLCONF=urlconf, MIDDLEWARE=middleware, DATABASE_ROUTERS=[Router()]),
        testing.MappingFixture(remit, FILES / "policy.yaml", FILES / "mapping.yaml", binary=node.binary),
    ):
        changes.setitem(connection.settings_dict, "HOST", postgres_folder)
        changes.setitem(connection.settings_dict, "NAME", "site")
        with connection.schema_editor() as editor:
            editor.create_model(Issue)
        try:
            yield
        finally:
            connection.close()


@contextmanager
def rows():
    """In team a of workspace 1, user 1 reads all issues, and user 2 reads and edits those that they report."""
    with transaction.atomic(using=ALIAS):
        execute("INSERT INTO members VALUES (1, 1, 'a', 'reader'), (1, 2, 'a', 'reporter'), (2, 1, 'a', 'reader')")
        Issue.objects.create(id=101, workspace_id=1, team_id="a", reporter_id=2)
        Issue.objects.create(id=102, workspace_id=1, team_id="b")
        Issue.objects.create(id=103, workspace_id=2, team_id="a")
        yield
        transaction.set_rollback(True, using=ALIAS)


def execute(sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)


def client_of(user):
    return Client(headers={"X-User": str(user)} if user else {})
