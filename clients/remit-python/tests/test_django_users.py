"""What needs Django's own users, and so a process with other settings."""

import subprocess
import sys

SITE = """
import django
from django.conf import settings

settings.configure(
    SECRET_KEY="a",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF="__main__",
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    AUTHENTICATION_BACKENDS=["__main__.Backend", "django.contrib.auth.backends.ModelBackend"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "remit_client.django.AuthorizationMiddleware",
    ],
)
django.setup()

from django.contrib.auth.models import Group, User
from django.core.management import call_command
from django.http import HttpResponse
from django.test import Client
from django.urls import path

from remit_client import NO_MAPPING, Grant, testing, typed
from remit_client.django import Authorization

GROUP = typed.ResourceType("group", path="/group/{id:int}", permissions=["group.read"])
remit = testing.fake(Grant("anna", "/group/1", permissions=["group.read"]))
authz = Authorization(remit, db=NO_MAPPING, user_subject=User.get_username, sign_in=True)
Backend = authz.backend({Group: GROUP})
urlpatterns = [path("<int:id>", authz.requires("group.read", "/group/{id}")(lambda request, id: HttpResponse()))]

call_command("migrate", verbosity=0)
anna, root = User.objects.create_user("anna"), User.objects.create_superuser("root")
assert [anna.has_perm("group.read", Group(id=id)) for id in (1, 2)] == [True, False]
assert root.has_perm("group.read", Group(id=1))

client = Client()
assert client.get("/1").url == "/accounts/login/?next=/1"
client.force_login(anna)
assert [client.get(f"/{id}").status_code for id in (1, 2)] == [200, 403]
client.force_login(root)
assert client.get("/1").status_code == 403
"""


def test_signing_in_and_superusers():
    subprocess.run([sys.executable, "-c", SITE], check=True, timeout=300)
