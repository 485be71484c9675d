"""oncekey leaves the rest of its process alone.

`compatibility/test_addons.py` has the tests that need other servers and libraries.
"""

import asyncio
import json
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import pytest
import wrapt
from sqlalchemy import NullPool, StaticPool, create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from oncekey.django._threads import DaemonThreads
from tests.support.docs import samples
from tests.support.harness import (
    PACKAGE,
    ROOT,
    TIMEOUT,
    Database,
    Server,
    gunicorn,
    in_background,
    is_replay,
    needs_pool,
    wait_until,
)
from tests.support.processes import CREATE_WALLET, run, start_site

CONNECTIONS = (
    "pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' "
    "AND application_name <> 'test'"
)
POOL = json.dumps({"OPTIONS": {"pool": {"min_size": 2}}})

# What the READMEs assume that the reader has.
FASTAPI_CONTEXT = """
import os
from typing import Annotated, Any
from fastapi import Depends, FastAPI
from sqlalchemy import create_engine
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


@needs_pool
def test_background_work_does_not_open_djangos_pool(database: Database) -> None:
    script = """
import time, django_host
from prometheus_client import REGISTRY
from oncekey.django._store import get_store
get_store(is_in_test_case=False)
while not REGISTRY.get_sample_value("oncekey_store_up"):
    time.sleep(0.01)
assert django_host.connection.pool.closed
"""
    run(script, database, DATABASE=POOL)


def test_django_serves_requests_after_the_main_thread_has_ended(database: Database) -> None:
    script = """
import threading, django_host
from django.test import Client

def serve():
    threading.main_thread().join()
    Client().post("/at-most-once", headers={"Idempotency-Key": "late"})

Client().post("/at-most-once", headers={"Idempotency-Key": "early"})
threading.Thread(target=serve).start()
"""
    database.execute(CREATE_WALLET)
    run(script, database)
    assert database.record("late") == "completed"


def test_djangos_threads_are_limited_and_end_when_idle() -> None:
    threads, barrier = DaemonThreads(limit=2, idle_seconds=0.01), threading.Barrier(2)

    def meet() -> threading.Thread:
        barrier.wait(TIMEOUT)
        return threading.current_thread()

    for call in [in_background(threads.call, meet, TIMEOUT) for _ in range(2)]:
        call.result().join(TIMEOUT)
        assert not call.result().is_alive()

    may_end, late_calls = threading.Event(), []
    for _ in range(2):
        in_background(threads.call, lambda: (meet(), may_end.wait(TIMEOUT)), TIMEOUT)
        meet()
    with pytest.raises(TimeoutError):
        threads.call(lambda: late_calls.append(1), 0.1)
    may_end.set()
    assert threads.call(late_calls.copy, TIMEOUT) == []


def test_forked_child_leaves_pending_writes_to_its_parent(database: Database) -> None:
    script = """
import os, django_host
from oncekey._store.base import Write
from oncekey.django._store import DjangoStore, get_store

async def insert(connection):
    await connection.execute("INSERT INTO entries (tag, name) VALUES ('exit', 'written')")
    return True

DjangoStore._maintain = lambda _: None  # Otherwise it could make the write first.
store = get_store(is_in_test_case=False)
store._maintenance.join()
store.write_later(Write("operation", insert))
if os.fork():
    os.wait()
"""
    run(script, database)
    assert database.entries("exit") == ["written"]


def test_execute_wrapper_that_is_added_during_a_request_stays(database: Database) -> None:
    with start_site(database) as server:
        assert server.post("/listed?other", "key", "").status_code == 200
        assert server.client.get("/health").json()["wrappers"] == ["trace"]


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_installer_leaves_nothing_in_an_engines_pool(driver: str) -> None:
    database = Database.create(install=False)
    engine = create_engine(database.url(f"postgresql+{driver}"), pool_size=1, max_overflow=0)
    with Session(engine) as session:
        for source in (engine, engine.execution_options(isolation_level="AUTOCOMMIT"), sessionmaker(engine), session):
            oncekey.install_schema(source)
            wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
        database.execute(f"CREATE ROLE {database.name}; CREATE SCHEMA refused AUTHORIZATION {database.name}")
        with pytest.raises(oncekey.ConfigurationError):
            oncekey.install_schema(engine, schema="refused")
        wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
        assert oncekey.once(session, lambda _: 1, scope="a", key="b") == 1
    engine.dispose()


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
def test_installer_leaves_nothing_in_an_asynchronous_engines_pool(driver: str) -> None:
    database = Database.create(install=False)
    engine = create_async_engine(database.url(f"postgresql+{driver}"), pool_size=1, max_overflow=0)
    for source in (engine, async_sessionmaker(engine), async_sessionmaker(engine)()):
        asyncio.run(oncekey.ainstall_schema(source))
        wait_until("no connection", lambda: database.count(CONNECTIONS) == 0)
    assert database.count("oncekey.idempotency_keys") == 0


def test_installer_closes_no_connection_of_the_application(database: Database) -> None:
    url, backend = database.url("postgresql+psycopg"), text("SELECT pg_backend_pid()")
    engine, shared = create_engine(url), create_engine(url, poolclass=StaticPool)
    with engine.connect() as connection:
        first = connection.scalar(backend)
        connection.commit()
        for source in (connection, Session(connection), sessionmaker(connection)):
            oncekey.install_schema(source)
    with Session(engine) as session, session.begin():
        oncekey.install_schema(session)
    with engine.connect() as connection:
        assert connection.scalar(backend) == first
    with shared.connect() as connection:
        oncekey.install_schema(shared)
        assert connection.scalar(backend)
    engine.dispose()
    shared.dispose()


def test_database_objects_can_be_proxies(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    with database.connect() as connection, Session(engine) as session:
        for key, source in enumerate([connection, engine, session, sessionmaker(engine)]):
            proxy = wrapt.ObjectProxy(source) if not callable(source) else wrapt.CallableObjectProxy(source)
            assert oncekey.once(proxy, lambda _: "first", scope="a", key=key) == "first"
            assert oncekey.once(proxy, lambda _: "second", scope="a", key=key) == "first"


@pytest.mark.parametrize("kind", ["gunicorn", "sqlalchemy+asyncpg"])
def test_missing_directory_for_metrics_loses_only_metrics(
    database: Database, kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    directory = tmp_path / "metrics"
    monkeypatch.setenv("PROMETHEUS_MULTIPROC_DIR", str(directory))
    assert run("import oncekey", database) == ""
    with Server.start(database, kind, sweep_interval=0.1) as server:
        assert [is_replay(server.post("/transactional", "key", "insert a")) for _ in range(2)] == [False, True]
        assert "metrics are being lost" in server.log()
        directory.mkdir()
        server.post("/transactional", "other", "insert a")
        assert server.metric("oncekey_requests_total", outcome="executed") == 1
        wait_until("the version", lambda: server.metric("oncekey_build_info"))


def test_savepoints_reuse_their_names(database: Database) -> None:
    """Before PostgreSQL 17, `pg_stat_statements` has an entry for each different statement that this collects."""
    script = """
import uuid, django_host, oncekey
from django.db import connection, transaction
from django.test import Client

def post(path):
    assert Client().post(path, headers={"Idempotency-Key": uuid.uuid4().hex}).status_code == 200

def consume(scope):
    oncekey.once(connection, transaction.atomic(lambda db: None), scope=scope, key=uuid.uuid4())

def collect(execute, sql, *arguments):
    if "SAVEPOINT" in sql:
        statements.add(sql)
    return execute(sql, *arguments)

for operation, name in [(post, "/listed"), (post, "/transactional"), (consume, "billing")]:
    statements, counts = set(), []
    with connection.execute_wrapper(collect):
        for _ in range(5):
            operation(name)
            counts.append(len(statements))
    assert 0 < counts[0] == counts[-1], (name, counts)
"""
    database.execute(CREATE_WALLET)
    run(script, database)


@pytest.mark.parametrize("annotation", ["OnlyForTypeCheckers", "django_host.OnlyInStubs", "HttpResponse[int]"])
def test_annotation_of_a_view_need_not_be_valid_at_run_time(database: Database, annotation: str) -> None:
    script = f"""
import django_host
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from oncekey.django import idempotent

@idempotent(mode="transactional")
def view(request: {annotation if sys.version_info >= (3, 14) else repr(annotation)}):
    return HttpResponse(status=201)

django_host.urlpatterns.append(path("orders", view))
assert Client().post("/orders", HTTP_IDEMPOTENCY_KEY="key").status_code == 201
"""
    run(script, database)
