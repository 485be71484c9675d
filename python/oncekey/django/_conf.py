"""Reads the `ONCEKEY` setting."""

from functools import cache

from django.conf import settings as django_settings
from django.core.signals import setting_changed
from django.db import DEFAULT_DB_ALIAS
from django.dispatch import receiver

from oncekey._options import Settings


@cache
def load() -> tuple[str, Settings]:
    """Returns the database's alias and the settings. Raises `ConfigurationError`."""
    options = {name.lower(): value for name, value in getattr(django_settings, "ONCEKEY", {}).items()}
    return options.pop("database", DEFAULT_DB_ALIAS), Settings().update(options)


@receiver(setting_changed)
def _reload(setting: str, **_: object) -> None:
    if setting == "ONCEKEY":
        load.cache_clear()
