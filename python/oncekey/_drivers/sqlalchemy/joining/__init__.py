"""Lets a `JoiningSession` work in oncekey's transaction. `pyproject.toml` lists who may import these modules."""
