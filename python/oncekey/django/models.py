"""oncekey has no models. This module exists because Django sends `pre_migrate` only to an app that has one."""
