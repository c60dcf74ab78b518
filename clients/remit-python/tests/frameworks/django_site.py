"""What the Django applications of scripts/tests/frameworks share: settings, the model and the authorization."""

import os
from typing import Any

import django
from django.conf import settings
from django.db import connection, models
from django.http import HttpRequest, HttpResponse
from psycopg.conninfo import conninfo_to_dict

from remit_client import NO_MAPPING, Remit
from remit_client.django import Authorization

options: dict[str, Any] = conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(
    SECRET_KEY="for tests",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=os.environ["URLCONF"],
    MIDDLEWARE=["remit_client.django.AuthorizationMiddleware"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": options.pop("dbname"),
            "OPTIONS": {**options, "pool": {"min_size": 3, "max_size": 3}},
        }
    },
    REST_FRAMEWORK={
        "UNAUTHENTICATED_USER": None,
        "DEFAULT_AUTHENTICATION_CLASSES": ["rest_views.HeaderAuthentication"],
        "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
    },
)
django.setup()


class Page(models.Model):
    workspace_id = models.IntegerField()

    class Meta:
        app_label = "site"
        db_table = "pages"


def current_user(request: HttpRequest) -> str | None:
    user = request.headers.get("X-User")
    return f"user:{user}" if user else None


def health(request: HttpRequest) -> HttpResponse:
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1")
    return HttpResponse()


database = NO_MAPPING if os.environ.get("NO_MAPPING") else connection
authz = Authorization(Remit(), db=database, subject=current_user, tenant="/ws/{ws}")
