"""Runs the adoption guide's files and commands in a new Django project."""

import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psycopg

DOCS = Path(__file__).parents[4] / "docs/getting-started"
GUIDE = (DOCS / "adopt.md").read_text()
PROJECT = {
    "manage.py": "import django.core.management as m\nif __name__ == '__main__': m.execute_from_command_line()",
    "settings.py": """
import os
SECRET_KEY, ALLOWED_HOSTS, ROOT_URLCONF, DEFAULT_AUTO_FIELD = "a", ["*"], "urls", "django.db.models.AutoField"
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "wiki"]
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware"]
MIDDLEWARE += ["django.contrib.auth.middleware.AuthenticationMiddleware"]
MIDDLEWARE += ["remit_client.django.AuthorizationMiddleware"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "ATOMIC_REQUESTS": True}}
DATABASES["default"]["NAME"] = os.environ["PGDATABASE"]
""",
    "urls.py": "import django.urls as u, wiki.views\nurlpatterns = [u.path('ws/<int:ws>/pages', wiki.views.pages)]",
    "wiki/__init__.py": "",
    "wiki/tests/test_parallel.py": "from . import test_pages\nclass OtherTests(test_pages.PageTests): pass",
    "traffic.py": """
from unittest.mock import patch
import django, remit_client
django.setup()
from django.contrib.auth.models import User
from django.test import Client
from wiki.models import Member, Page

remit_client._client.SHADOW_TIMEOUT = remit_client.Authorizer.__init__.__kwdefaults__["wait"] = 60  # for a busy machine
anna, client = User.objects.create_user("anna"), Client(REMOTE_ADDR="10.0.0.1:50000")
client.force_login(anna)
assert client.post("/ws/2/pages").status_code == 403
Member.objects.create(workspace_id=1, user=anna, role="editor")
assert client.get("/ws/1/pages").json() == {"pages": []}
page = client.post("/ws/1/pages").json()
assert page["can_edit"] and client.get("/ws/1/pages").json() == {"pages": [page]}
Member.objects.all().delete()
assert client.get("/ws/1/pages").json() == {"pages": []}
Page.objects.get().shared_with.add(anna)
assert client.get("/ws/1/pages").json() == {"pages": [page | {"can_edit": False}]}
with patch.object(remit_client.Remit, "list_filter", side_effect=remit_client.UnavailableError("NO_ANSWER", "down")):
    assert client.get("/ws/1/pages").status_code == 503
anna.delete()
""",
}


def test_steps(project, postgres_folder, tmp_path):
    for name, text in (PROJECT | dict(re.findall(r"(?s)```\w+\n# (\S+)\n(.*?)```", GUIDE))).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    with psycopg.connect(host=postgres_folder, user="postgres", autocommit=True) as db:
        db.execute("CREATE USER owner CREATEDB")
        db.execute("CREATE DATABASE wiki OWNER owner")
        db.execute("CREATE DATABASE production OWNER owner")
    develop, tests, deploy, relay, mismatches = re.findall(r"(?s)```sh\n(.*?)```", GUIDE)
    dev, server = develop.strip().split(" -- ")
    assert server == "python manage.py runserver"
    # Without a terminal, remit dev cannot ask. It must ignore the variables for production.
    script = f"""
        {dev} --port 0 --yes -- sh -ec 'python manage.py makemigrations wiki; python manage.py migrate'
        {dev} --port 0 -- sh -ec 'python traffic.py; AUTHZ=enforce python traffic.py; remit mismatches'
        (. .remit/env; {tests.strip()} --parallel 2)

        export PGDATABASE=production
        python manage.py migrate
        remit role delete editor --yes  # the fixture's, which the guide's new project does not have
        {deploy}
        REMIT_KEY=$(remit key create relay --admin-role editor) {relay.strip()} &
        key=$(remit key create wiki --admin-role viewer)
        REMIT_KEY=$key python traffic.py
        REMIT_KEY=$key AUTHZ=enforce python traffic.py
        {mismatches}"""
    path = os.pathsep.join([os.path.dirname(sys.executable), os.path.dirname(project.binary), os.environ["PATH"]])
    env = dict(project.env, PATH=path, PGHOST=postgres_folder, PGUSER="owner", PGDATABASE="wiki")
    env |= {"DATABASE_URL": "postgres:///wiki", "REMIT_DATABASE": "postgres:///production"}
    env["DJANGO_SETTINGS_MODULE"] = "settings"
    with subprocess.Popen(["sh", "-exc", script], cwd=tmp_path, env=env, start_new_session=True) as shell:
        try:
            assert shell.wait(600) == 0
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
