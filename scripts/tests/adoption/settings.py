SECRET_KEY, ALLOWED_HOSTS, STATIC_URL, ROOT_URLCONF = "for tests", ["*"], "/static/", "urls"
INSTALLED_APPS = [
    f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes", "sessions", "messages", "staticfiles")
]
INSTALLED_APPS += ["easy_thumbnails", "filer"]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
    "remit_client.django.AuthorizationMiddleware",
]
PROCESSORS = ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth"]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": PROCESSORS},
    }
]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}}
# The application's own cache is not cleared when a group or a folder changes.
CACHES = {"default": {"BACKEND": "django.core.cache.backends.dummy.DummyCache"}}
FILER_ENABLE_PERMISSIONS = FILER_ALLOW_REGULAR_USERS_TO_ADD_ROOT_FOLDERS = True
