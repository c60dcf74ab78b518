"""Prints the CPU time of a Django page for a user who reaches 50,000 linked folders, up to its SQL."""

import sys
import time
from statistics import median
from uuid import uuid4

import django
from django.conf import settings
from django.db import models

from remit_client import CreatePermission, Grant, LinkResource
from remit_client.django import ModelTable
from remit_client.testing import start_node

ENGINES = {"default": "postgresql", "sqlite": "sqlite3"}
settings.configure(DATABASES={name: {"ENGINE": f"django.db.backends.{engine}"} for name, engine in ENGINES.items()})
django.setup()


class Document(models.Model):
    folder_id = models.IntegerField()
    folder_uuid = models.UUIDField()

    class Meta:
        app_label = "measure"


with start_node() as node:
    remit = node.client
    remit.apply([CreatePermission("read")])
    for column, ids in {"folder_id": range(50_001), "folder_uuid": [uuid4() for _ in range(50_001)]}.items():
        folders = [f"/{column}/{folder}" for folder in ids]
        for first in range(1, len(folders), 1000):
            remit.apply([LinkResource(folders[i], folders[(i - 1) // 10]) for i in range(first, first + 1000)])
        remit.apply([Grant(column, folders[0], permissions="read")])
        table = ModelTable(Document, "/doc/{id}", parents=[f"/{column}/{{{column}}}"])
        for database, engine in ENGINES.items():
            times = []
            for _ in range(11):
                began = time.process_time()
                page = Document.objects.filter(table.where(remit.list_filter(column, "read", table))).order_by("id")[
                    :50
                ]
                page.query.get_compiler(database).as_sql()
                times.append(time.process_time() - began)
            sys.stdout.write(f"{engine}, {column}: {1000 * median(times):.1f} ms\n")
