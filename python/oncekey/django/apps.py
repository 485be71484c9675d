from django.apps import AppConfig
from django.conf import settings
from django.core import checks
from django.db import connections

from oncekey._drivers.django import check_database
from oncekey._errors import ConfigurationError
from oncekey.django import _configuration

_MIDDLEWARE = "oncekey.django.IdempotencyMiddleware"


class OncekeyConfig(AppConfig):
    name = "oncekey.django"
    label = "oncekey"


@checks.register
def _check(**_: object) -> list[checks.CheckMessage]:
    try:
        check_database(connections[_configuration()[0]])
    except ConfigurationError as error:
        return [checks.Error(str(error), id="oncekey.E001")]
    if _MIDDLEWARE in settings.MIDDLEWARE[:-1]:
        message = f"{_MIDDLEWARE} is not last in MIDDLEWARE, so the middleware after it is part of every operation."
        return [checks.Warning(message, hint="Move it to the end.", id="oncekey.W001")]
    return []
