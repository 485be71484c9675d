"""oncekey has no models. This empty module exists because Django sends `pre_migrate` only to apps that have it."""
