import os

from psycopg.conninfo import conninfo_to_dict

ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
ROOT_URLCONF = "shop.urls"
USE_TZ = True
LOGGING_CONFIG = None  # Python then prints errors to stderr.

INSTALLED_APPS = ["oncekey.django", "shop"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]

_connection = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _connection.pop("dbname"),
        "OPTIONS": _connection,
        "ATOMIC_REQUESTS": True,
        "CONN_MAX_AGE": 60,  # This is for WSGI. Under ASGI, leave it at 0 and use Django's connection pool.
        "CONN_HEALTH_CHECKS": True,
    }
}

REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": ["shop.authentication.AccountAuthentication"],
    "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
    "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
    "UNAUTHENTICATED_USER": None,
}
