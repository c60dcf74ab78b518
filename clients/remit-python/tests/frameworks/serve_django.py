"""Serves the views in the module `URLCONF`, with ASGI if they are async."""

import os

import django_site  # noqa: F401 (it configures Django)
import uvicorn
from django.core.asgi import get_asgi_application
from django.core.servers.basehttp import ThreadedWSGIServer, run
from django.core.wsgi import get_wsgi_application

port = int(os.environ["PORT"])
if "async" in os.environ["URLCONF"]:
    uvicorn.run(get_asgi_application(), port=port, lifespan="off", log_level="warning")
else:
    ThreadedWSGIServer.request_queue_size = 128  # for a burst
    run("127.0.0.1", port, get_wsgi_application(), threading=True)
