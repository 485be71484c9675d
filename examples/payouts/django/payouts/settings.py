import os

from psycopg.conninfo import conninfo_to_dict

ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
ROOT_URLCONF = "payouts.urls"
LOGGING_CONFIG = None  # Python then prints errors to stderr.

INSTALLED_APPS = [
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "oncekey.django",
    "procrastinate.contrib.django",
    "payouts",
]
MIDDLEWARE = [
    "django.middleware.common.CommonMiddleware",
    "payouts.authentication.authenticate",
    "oncekey.django.IdempotencyMiddleware",
]

_connection = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _connection.pop("dbname"),
        "OPTIONS": _connection,
        "CONN_MAX_AGE": 60,  # This is for WSGI. Under ASGI, leave it at 0 and use Django's connection pool.
        "CONN_HEALTH_CHECKS": True,
    }
}
