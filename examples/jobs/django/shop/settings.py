import os

from psycopg.conninfo import conninfo_to_dict

QUEUE = os.environ["QUEUE"]  # celery or procrastinate

ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
ROOT_URLCONF = "shop.urls"
LOGGING_CONFIG = None  # Python then prints errors to stderr.

INSTALLED_APPS = ["oncekey.django", "shop"]
if QUEUE == "celery":
    INSTALLED_APPS += ["with_celery"]
else:
    INSTALLED_APPS += ["procrastinate.contrib.django", "with_procrastinate"]

MIDDLEWARE = [
    "django.middleware.common.CommonMiddleware",
    "oncekey.django.IdempotencyMiddleware",
]

_connection = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _connection.pop("dbname"),
        "OPTIONS": _connection,
    }
}
