import os

from psycopg.conninfo import conninfo_to_dict

parameters = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {"ENGINE": "django_tenants.postgresql_backend", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
}
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"

SHARED_APPS = ["django_tenants", "tenants", "oncekey.django"]
TENANT_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"]
INSTALLED_APPS = SHARED_APPS + TENANT_APPS
TENANT_MODEL = "tenants.Tenant"
TENANT_DOMAIN_MODEL = "tenants.Domain"

MIDDLEWARE = [
    "django_tenants.middleware.main.TenantMainMiddleware",
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "oncekey.django.IdempotencyMiddleware",
]
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "tenants.tests"
SECRET_KEY = "test"

ONCEKEY = {
    "PATHS": ["/api/"],
    "MODE": "at_most_once",
    "SCOPE": "oncekey.django.authenticated_user",
    "SWEEP_INTERVAL": None,
}
