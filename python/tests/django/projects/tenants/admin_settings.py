"""The project with an admin in every schema, each with its own superusers."""

from tenants.settings import *  # noqa: F403
from tenants.settings import DATABASES, MIDDLEWARE, ONCEKEY, SHARED_APPS, TENANT_APPS

TENANT_APPS = [*TENANT_APPS, "django.contrib.admin", "django.contrib.messages"]
INSTALLED_APPS = SHARED_APPS = SHARED_APPS + TENANT_APPS
MIDDLEWARE = [*MIDDLEWARE[:-1], "django.contrib.messages.middleware.MessageMiddleware", MIDDLEWARE[-1]]
ROOT_URLCONF = "tenants.admin_tests"
STATIC_URL = "/static/"

CONTEXT_PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": CONTEXT_PROCESSORS},
    }
]

# This connection stays in the public schema during a tenant's request, so the page must not go by it.
DATABASES = {**DATABASES, "records": {**DATABASES["default"]}}
ONCEKEY = {**ONCEKEY, "DATABASE": "records"}
