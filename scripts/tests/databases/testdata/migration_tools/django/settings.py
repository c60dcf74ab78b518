import os

INSTALLED_APPS = ["app"]
# libpq takes the host, the port and the user from the environment.
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}
