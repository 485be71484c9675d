"""Runs the example applications."""

import os

from tests.support.harness import PACKAGE, ROOT, Database, Server, gunicorn

EXAMPLES = ROOT / "examples"
TESTKIT_APPS = ROOT / "testkit/apps"


def start_example(framework: str, **environment: str) -> Server:
    """gunicorn replaces a killed worker quickly, and keeps the listening socket open meanwhile."""
    if framework == "fastapi":
        command = [*gunicorn("fastapi_example:app"), "--worker-class", "uvicorn.workers.UvicornWorker"]
    else:
        command = gunicorn("django_example:application")
    environment["PYTHONPATH"] = os.pathsep.join([str(PACKAGE), str(EXAMPLES / framework), str(TESTKIT_APPS)])
    return Server(Database.create(install=False), [*command, "--preload"], environment)


def worker_id(server: Server) -> int:
    return server.client.get("/pid").raise_for_status().json()
