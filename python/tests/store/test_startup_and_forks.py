"""Loading an application leaves no connection or thread, so workers that are forked from it share none.

`compatibility/test_addons.py` has the tests that need other servers and libraries.
"""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.support.docs import samples
from tests.support.harness import (
    PACKAGE,
    ROOT,
    Database,
    Server,
    gunicorn,
    in_background,
    is_replay,
    needs_pool,
    wait_until,
)
from tests.support.processes import POOL, run, start_site

pytestmark = pytest.mark.ci

# What the READMEs assume that the reader has.
FASTAPI_CONTEXT = """
import os
from typing import Annotated
from fastapi import Depends, FastAPI
from sqlalchemy import create_engine
from sqlalchemy.orm import Session
app, engine = FastAPI(), create_engine(os.environ["DATABASE_URL"].replace(":", "+psycopg:", 1))
NewOrder = dict
def get_db(): ...
def current_account_id(): ...
"""
DJANGO_WARM_UP = """
from wsgiref.util import setup_testing_defaults
from shop.wsgi import application
environ = {"PATH_INFO": "/health"}
setup_testing_defaults(environ)
application(environ, lambda *_: None).close()
"""
NOTHING_IS_LEFT = """
import os, stat, threading
assert threading.enumerate() == [threading.main_thread()], threading.enumerate()
files = [int(name) for name in os.listdir("/dev/fd") if int(name) > 2 and os.path.exists(f"/dev/fd/{name}")]
assert not [file for file in files if stat.S_ISSOCK(os.fstat(file).st_mode)], "a connection is open"
"""


def fastapi_sample(page: str, database: Database) -> str:
    url = "postgresql+psycopg://tutorial:secret@127.0.0.1:5432/tutorial"
    return FASTAPI_CONTEXT + samples(ROOT / page)[0].replace(url, database.url("postgresql+psycopg"))


@pytest.mark.parametrize("page", ["README.md", "python/README.md", "docs/python/fastapi-tutorial.md"])
def test_loading_fastapi_leaves_no_connection_or_thread(page: str) -> None:
    database = Database.create(install=False)
    run(fastapi_sample(page, database) + NOTHING_IS_LEFT, database)


@pytest.mark.parametrize("page", ["README", "tutorial"])
def test_loading_django_leaves_no_connection_or_thread(database: Database, page: str, tmp_path: Path) -> None:
    subprocess.run([sys.executable, "-m", "django", "startproject", "shop", tmp_path], check=True)
    models, urls, settings = samples(ROOT / "docs/python/django-tutorial.md")
    if page == "README":
        settings = settings.partition("INSTALLED_APPS")[0] + samples(PACKAGE / "README.md", "Django")[0]
    else:
        (tmp_path / "shop/models.py").write_text(models)
        (tmp_path / "shop/urls.py").write_text(urls)
    address = {"NAME": database.name, "USER": "postgres", "PORT": database.address.partition(":")[2]}
    with (tmp_path / "shop/settings.py").open("a") as file:
        file.write(f"{settings}DATABASES['default'] |= {address}")
    assert "Not Found: /health" in run(DJANGO_WARM_UP + NOTHING_IS_LEFT, database, tmp_path)


def assert_workers_share_no_connection(server: Server) -> None:
    """Asks an unprotected route for the user, the PostgreSQL process and the worker, until three have answered."""
    rows: list[Any] = []

    def ask() -> bool:
        requests = [in_background(server.client.get, f"/backend?user={user}") for user in range(20)]
        rows.extend(request.result().raise_for_status().json() for request in requests)
        assert [user for user, _, _ in rows[-20:]] == [str(user) for user in range(20)]
        return len({worker for _, _, worker in rows}) >= 3

    wait_until("all workers", ask)
    assert len({(backend, worker) for _, backend, worker in rows}) == len({backend for _, backend, _ in rows})


@needs_pool
def test_forked_django_workers_share_no_connection(database: Database) -> None:
    with start_site(database, "--preload", "--workers=3", DATABASE=POOL, WARM_UP="GET") as server:
        assert_workers_share_no_connection(server)
        assert [is_replay(server.post("/at-most-once", "key", "")) for _ in range(2)] == [False, True]


def test_forked_workers_do_not_share_the_installers_connection(database: Database, tmp_path: Path) -> None:
    application = """
import json
def wsgi(environ, start_response):
    with engine.connect() as db:
        user = environ["QUERY_STRING"].removeprefix("user=")
        row = db.exec_driver_sql("SELECT %s::text, pg_backend_pid()", (user,)).one()
    start_response("200 OK", [])
    return [json.dumps([*row, os.getpid()]).encode()]
"""
    (tmp_path / "shop.py").write_text(fastapi_sample("README.md", database) + application)
    command = [*gunicorn("shop:wsgi"), "--threads=1", "--preload", "--workers=3", f"--chdir={tmp_path}"]
    with Server(database, command, {}) as server:
        assert_workers_share_no_connection(server)
