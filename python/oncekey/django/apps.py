from importlib import import_module

from django.apps import AppConfig, apps


class OncekeyConfig(AppConfig):
    name = "oncekey.django"
    label = "oncekey"

    def ready(self) -> None:
        import_module("oncekey.django._checks")
        if apps.is_installed("drf_spectacular"):
            import_module("oncekey.django._spectacular")
