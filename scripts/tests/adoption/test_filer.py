"""Compares remit with django-filer's own permission code, after random operations in its admin."""

import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest.mock import patch

import django
import psycopg
import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.core.management import call_command
from django.db import connection, transaction
from django.test import Client, RequestFactory
from remit_client import Authorizer
from remit_client.testing import MappingFixture, start_node

HERE = Path(__file__).parent
POLICY, MAPPING = HERE / "integration/policy.yaml", HERE / "integration/mapping.yaml"
ACTIONS = "read", "edit", "add_children"
OPERATIONS = 150 * int(os.environ.get("REMIT_NIGHTLY", "1"))


@pytest.fixture(scope="module")
def authz():
    with tempfile.TemporaryDirectory() as host, tempfile.TemporaryDirectory() as work:
        os.environ.update(PGHOST=host, PGUSER="postgres", DJANGO_SETTINGS_MODULE="settings")
        os.chdir(work)  # for uploads
        sys.path.append(work)
        subprocess.run([os.environ["REMIT_BINARY"], "generate", "-f", POLICY, "resource_types.py"], check=True)
        with running([HERE / "../../framework/postgres", "serve", host, "-F"]) as server:
            while psycopg.pq.PGconn.ping(b"") != psycopg.pq.Ping.OK:
                assert server.poll() is None
                time.sleep(0.05)
            django.setup()
            call_command("migrate", verbosity=0)
            from integration import authz

            with patch.dict(Authorizer.__init__.__kwdefaults__, wait=60):  # for a busy machine
                yield authz
            connection.close()
        os.chdir(HERE)


@contextmanager
def running(command, **options):
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)


@contextmanager
def installed(authz):
    with ExitStack() as originals:
        for model in authz.File, authz.BaseImage, authz.Folder:
            originals.enter_context(patch.object(model, "has_generic_permission"))
        originals.enter_context(patch.object(type(authz.FolderPermission.objects), "get_read_id_list"))
        authz.install()
        yield


class Site:
    def __init__(self, authz, seed):
        from django.contrib.auth.models import Group, Permission, User
        from filer.models import File, Folder, FolderPermission

        self.authz, self.random, self.clients, self.counts = authz, random.Random(seed), {}, Counter()
        self.models = {"user": User, "group": Group, "file": File, "folder": Folder, "entry": FolderPermission}
        for name in "root", "anna", "ben", "carla":
            user = User.objects.create_user(name, is_staff=True, is_superuser=name == "root")
            user.user_permissions.set(Permission.objects.filter(content_type__app_label="filer"))
            self.clients[name] = Client()
            self.clients[name].force_login(user)

    def rows(self, kind):
        return list(self.models[kind].objects.order_by("id"))

    def any(self, kind):
        return self.random.choice([row.id for row in self.rows(kind)] or [""])

    def operate(self, step):
        choose, folder = self.random.choice, self.any("folder")
        kind, who = choose([0, 1, 1, 1, 2, 2, 2, 2]), choose(["user", "user", "group", "group", "everybody"])
        entry = {"type": kind, "folder": folder if kind else "", who: "on" if who == "everybody" else self.any(who)}
        entry |= {f"can_{action}": choose(["", "", "", 1, 1, 1, 0]) for action in ACTIONS}
        selected = {
            "post": "yes",
            "_selected_action": choose([f"file-{self.any('file') or 0}", f"folder-{folder or 0}"]),
        }
        user = choose(self.rows("user")[1:])
        account = {
            "username": user.username,
            "is_active": "on",
            "is_staff": "on",
            "date_joined_0": "2020-01-01",
            "date_joined_1": "0:00",
        }
        account["user_permissions"] = list(user.user_permissions.values_list("id", flat=True))
        account["groups"] = [group.id for group in self.rows("group") if choose([True, False])]
        account["is_superuser"] = choose(["on", "", "", "", "", ""])
        operations = {
            "create": (
                5,
                f"filer/folder/make_folder/?parent_id={choose([folder, folder, folder, ''])}",
                {"name": f"n{step}"},
            ),
            "upload": (
                2,
                f"filer/clipboard/operations/upload/{folder or 'no_folder'}/",
                {"file": SimpleUploadedFile("n.txt", b"a")},
            ),
            "move": (
                5,
                "filer/folder/?q=n",
                selected | {"action": "move_files_and_folders", "destination": self.any("folder") or 0},
            ),
            "delete": (2, "filer/folder/?q=n", selected | {"action": "delete_files_or_folders"}),
            "give away": (2, f"filer/folder/{folder or 0}/change/", {"name": f"n{step}", "owner": self.any("user")}),
            "share": (5, "filer/folderpermission/add/", entry),
            "reshare": (2, f"filer/folderpermission/{self.any('entry') or 0}/change/", entry),
            "unshare": (2, f"filer/folderpermission/{self.any('entry') or 0}/delete/", {"post": "yes"}),
            "add group": (2, "auth/group/add/", {"name": f"n{step}"}),
            "delete group": (1, f"auth/group/{self.any('group') or 0}/delete/", {"post": "yes"}),
            "edit user": (3, f"auth/user/{user.id}/change/", account),
        }
        name = choose([name for name, (weight, *_) in operations.items() for _ in range(weight)])
        _, url, form = operations[name]
        before = self.tables()
        with installed(self.authz):
            self.clients["root" if url.startswith("auth") else choose(["root", user.username])].post(
                f"/admin/{url}", form
            )
        self.counts[name] += self.tables() != before

    def tables(self):
        return [
            list(model.objects.order_by("id").values())
            for model in (*self.models.values(), self.models["user"].groups.through)
        ]

    def decisions(self, visitor):
        checks, lists = {}, {}
        for user in self.rows("user"):
            request = RequestFactory().get("/")
            request.user = user
            for item in self.rows("folder") + self.rows("file"):
                for action in ACTIONS:
                    checks[user.username, repr(item), item.id, action] = item.has_generic_permission(request, action)
            ids = self.models["entry"].objects.get_read_id_list(user)
            lists[user.username] = {folder.id for folder in self.rows("folder")} if ids == "All" else ids
        page = self.clients[visitor].get("/admin/filer/folder/?q=n").context_data["paginated_items"]
        return checks, lists, {(type(item), item.id) for item in page}

    def run(self):
        for step in range(OPERATIONS):
            self.operate(step)
            own = self.decisions(visitor := self.random.choice(list(self.clients)))
            with installed(self.authz):
                assert self.decisions(visitor) == own, f"after step {step}"
            self.counts.update("allowed" if allowed else "denied" for allowed in own[0].values())
        print(dict(self.counts))
        assert len(+self.counts) == 13, "an operation has never changed anything, or an outcome is missing"


def test_size():
    lines = [line for file in (HERE / "integration").glob("*.*") for line in file.read_text().splitlines()]
    assert len(lines) <= 120
    assert max(map(len, lines)) <= 120


def test_with_the_fixture(authz):
    with MappingFixture(authz.remit, POLICY, MAPPING), transaction.atomic():
        Site(authz, seed=1).run()
        transaction.set_rollback(True)


def test_with_a_relay(authz):
    # The authorization keeps the client that it was given, so that one must act as the node's.
    with start_node(POLICY) as node, patch.dict(vars(authz.remit), vars(node.client)):
        node.env["REMIT_DATABASE"] = "postgres:///postgres"
        node.cli("sync", "validate", "--mapping", MAPPING, "--policy", POLICY)
        node.cli("sync", "init", "--mapping", MAPPING)
        with running([node.binary, "sync"], env=node.env):
            Site(authz, seed=2).run()
            node.cli("sync", "status", "--check")
