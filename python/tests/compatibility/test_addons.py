"""oncekey beside servers and libraries that fork, that hook into Django and the drivers, or that generate code.

These tests need those packages, so only `-m addons` selects them. `cargo xtask test --only addons` runs them.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from fastapi import Depends, FastAPI, HTTPException, Request, Response
from fastapi.testclient import TestClient
from sqlalchemy import create_engine, text

from oncekey.fastapi import Idempotency
from tests.support.harness import (
    APPS,
    FASTAPI_DRIVERS,
    TIMEOUT,
    Database,
    Server,
    gunicorn,
    is_replay,
    unique,
    uvicorn,
    wait_until,
)
from tests.support.jobs import running
from tests.support.processes import CREATE_WALLET, run, start_site
from tests.support.transactional_route import Db, get_db

pytestmark = pytest.mark.addons

PROTECTED = ["/at-most-once", "/transactional", "/transactional/non-atomic", "/listed"]


def balance(database: Database) -> int:
    return database.execute("SELECT balance FROM wallets")[0][0]


def start_uwsgi(database: Database, *arguments: str, **environment: str) -> Server:
    database.execute(CREATE_WALLET)
    command = [f"{sys.prefix}/bin/uwsgi", "--http-socket=fd://{fd}", "--module=django_host:wsgi", "--disable-logging"]
    command += [f"--virtualenv={sys.prefix}", "--master", *arguments]
    return Server(database, command, environment, ready_path="/health")


POOLING_BACKENDS = {
    "gthread": {"ENGINE": "dj_db_conn_pool.backends.postgresql", "POOL_OPTIONS": {"POOL_SIZE": 1, "MAX_OVERFLOW": 0}},
    "gevent": {
        "ENGINE": "django_db_geventpool.backends.postgresql_psycopg3",
        "OPTIONS": {"MAX_CONNS": 1, "pool": False},
    },
}


@pytest.mark.parametrize("worker", POOLING_BACKENDS)
def test_claim_does_not_wait_for_a_backends_pool(database: Database, worker: str) -> None:
    """Under ATOMIC_REQUESTS, the request holds the pool's only connection while it claims its key."""
    with start_site(database, f"--worker-class={worker}", DATABASE=json.dumps(POOLING_BACKENDS[worker])) as server:
        for path in PROTECTED:
            responses = [server.post(path, path, "") for _ in range(2)]
            assert [(each.status_code, is_replay(each)) for each in responses] == [(200, False), (200, True)], path
    assert balance(database) == 10 * len(PROTECTED)


def test_waiter_does_not_take_a_backends_pool_for_djangos(database: Database) -> None:
    script = """
import django_host
from oncekey.django._store import get_store
django_host.connection.ensure_connection()
assert not get_store(is_in_test_case=True).is_blocking_others()
"""
    run(script, database, DATABASE=json.dumps(POOLING_BACKENDS["gevent"]))


def test_health_checks_start_nothing_under_uwsgi_with_an_agents_thread(database: Database) -> None:
    """The worker inherits the state of a thread that does not exist in it. Looking at its frames would crash."""
    with start_uwsgi(database, "--threads=4", AGENT="1") as server:
        worker = server.client.get("/health").json()["pid"]

        def check_health() -> bool:
            health = server.client.get("/health").json()
            assert (health["pid"], health["has_started"]) == (worker, False)
            return health["age"] > 12

        wait_until("late health checks", check_health)
        assert [is_replay(server.post("/at-most-once", "key", "")) for _ in range(2)] == [False, True]
        health = server.client.get("/health").json()
        assert (health["pid"], health["has_started"]) == (worker, True)


@pytest.mark.parametrize("threads", [1, 4])
@pytest.mark.parametrize("environment", [{}, {"WARM_UP": "GET"}, {"WARM_UP": "POST"}, {"AGENT": "1"}], ids=str)
def test_uwsgi_replaces_its_workers(database: Database, environment: dict[str, str], threads: int) -> None:
    arguments = [f"--threads={threads}", "--max-requests=20", "--min-worker-lifetime=1"]
    if environment.get("WARM_UP") == "POST":
        # Make uWSGI take the GIL before it forks. A protected warm-up, which the guide forbids, leaves oncekey's
        # threads running in the master. If one of them held the GIL during a fork, the worker would deadlock.
        arguments.append("--py-call-uwsgi-fork-hooks")
    with start_uwsgi(database, *arguments, **environment) as server:
        workers = set()

        def send_requests() -> bool:
            server.post("/at-most-once", unique(), "").raise_for_status()
            workers.add(server.client.get("/health").json()["pid"])
            return len(workers) > 3

        wait_until("new workers", send_requests)
        assert "NO MERCY" not in server.log()  # uWSGI logs this when it kills a worker that does not exit.
        assert "Segmentation" not in server.log()


NGINX_CONFIGURATION = """
daemon off;
master_process off;
user root root;  # The default group does not exist on Debian. Unless it runs as root, nginx ignores this line.
pid {directory}/pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path {directory};
    fastcgi_temp_path {directory};
    proxy_temp_path {directory};
    scgi_temp_path {directory};
    uwsgi_temp_path {directory};
    server {{
        listen unix:{directory}/nginx;
        location / {{
            include {nginx}/etc/nginx/uwsgi_params;
            uwsgi_pass unix:{directory}/uwsgi;
        }}
    }}
}}
"""


@pytest.fixture(scope="module")
def behind_nginx() -> Iterator[httpx.Client]:
    """A client of Django behind nginx, which speaks uWSGI's own protocol with the stock `uwsgi_params`."""
    nginx = os.environ["ONCEKEYTEST_NGINX_DIRECTORY"]
    with tempfile.TemporaryDirectory() as directory:
        configuration = Path(directory, "nginx.conf")
        configuration.write_text(NGINX_CONFIGURATION.format(directory=directory, nginx=nginx))
        transport = httpx.HTTPTransport(uds=f"{directory}/nginx")
        with (
            start_uwsgi(Database.create(), f"--socket={directory}/uwsgi"),
            running([f"{nginx}/sbin/nginx", "-e", "stderr", "-c", str(configuration)], {}),
            httpx.Client(base_url="http://shop", transport=transport, timeout=TIMEOUT) as client,
        ):
            wait_until("nginx", Path(directory, "pid").exists)  # nginx writes this file once it listens.
            yield client


@pytest.mark.parametrize(
    ("path", "encoding", "first", "retry"),
    [
        pytest.param("/form", "data", {"key": "a"}, {"key": "a"}, id="key in a form"),
        pytest.param("/listed", "json", {"a": 1, "b": 2}, {"b": 2, "a": 1}, id="reordered JSON"),
        pytest.param("/at-most-once", "files", {"a": b"1"}, {"a": b"1"}, id="new boundary"),
        pytest.param("/sign-up", "json", {"password": "a"}, {"password": "b"}, id="ignored member"),
        pytest.param("/sign-up", "data", {"password": "a"}, {"password": "b"}, id="ignored field"),
    ],
)
def test_bodies_are_parsed_behind_nginx_and_uwsgi(
    behind_nginx: httpx.Client, path: str, encoding: str, first: Any, retry: Any
) -> None:
    headers = {} if path == "/form" else {"Idempotency-Key": unique()}
    bodies = [first, retry, {**first, "other": "1"}]
    responses = [behind_nginx.post(path, headers=headers, **{encoding: body}) for body in bodies]
    assert [(each.status_code, is_replay(each)) for each in responses] == [(200, False), (200, True), (409, False)]


@pytest.mark.parametrize(("lifespan", "connects"), [("off", False), ("auto", True)])
def test_mangum_connects_for_unprotected_requests_unless_its_lifespan_is_off(
    database: Database, lifespan: str, connects: bool
) -> None:
    script = """
import logging, os
from fastapi import Depends, FastAPI
from mangum import Mangum
from sqlalchemy import create_engine, event
from oncekey.fastapi import Idempotency

engine = create_engine(os.environ["URL"])
event.listen(engine, "do_connect", lambda *_: logging.warning("new connection"))
app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
idempotency.init_app(app)
app.get("/")(lambda: None)
app.post("/", dependencies=[Depends(idempotency.at_most_once())])(lambda: None)
handler = Mangum(app, lifespan=os.environ["LIFESPAN"])

def send(method):
    http = {"method": method, "path": "/", "sourceIp": "127.0.0.1"}
    return handler({"version": "2.0", "headers": {"idempotency-key": "a"}, "requestContext": {"http": http}}, None)

assert [send("GET")["statusCode"] for _ in range(20)] == [200] * 20
logging.warning("protected requests")
assert [send("POST")["headers"].get("idempotent-replayed") for _ in range(2)] == [None, "true"]
"""
    log = run(script, database, URL=database.url("postgresql+psycopg"), LIFESPAN=lifespan)
    assert log.partition("protected requests")[0].count("new connection") == (20 if connects else 0)


@pytest.fixture
def cacheops() -> Iterator[str]:
    """Starts Redis, and yields the settings that cache every query of a wallet in it."""
    with tempfile.TemporaryDirectory() as directory:
        socket = Path(directory) / "redis"
        command = [os.environ["ONCEKEYTEST_REDIS_PROGRAM"], "--port", "0", "--unixsocket", socket]
        with subprocess.Popen(command, cwd=directory) as redis:
            try:
                wait_until("Redis", socket.exists)
                rules = {"django_host.*": {"ops": "all", "timeout": 3600}}
                settings = {"INSTALLED_APPS": ["cacheops"], "CACHEOPS_REDIS": f"unix://{socket}", "CACHEOPS": rules}
                yield json.dumps(settings)
            finally:
                redis.kill()


@pytest.mark.parametrize("path", PROTECTED)
def test_cacheops_goes_on_invalidating(database: Database, cacheops: str, path: str) -> None:
    with start_site(database, SETTINGS=cacheops) as first, start_site(database, SETTINGS=cacheops) as second:
        assert [is_replay(first.post(path, "key", "")) for _ in range(2)] == [False, True]
        first.post(f"{path}?abort", "aborted", "")
        for server in (first, second) * 2:
            server.client.post("/plain").raise_for_status()
    assert balance(database) == 50


@pytest.mark.parametrize("path", ["/transactional/non-atomic", "/listed"])
def test_cacheops_goes_on_invalidating_after_an_outage(database: Database, cacheops: str, path: str) -> None:
    admin = Database("postgres", database.address)
    with start_site(database, SETTINGS=cacheops) as first, start_site(database, SETTINGS=cacheops) as second:
        admin.execute(f"ALTER DATABASE {database.name} ALLOW_CONNECTIONS false")
        assert first.post(path, "key", "").status_code == 503
        admin.execute(f"ALTER DATABASE {database.name} ALLOW_CONNECTIONS true")
        for server in (first, second) * 2:
            server.client.post("/plain").raise_for_status()
    assert balance(database) == 40


def test_pghistory_can_add_parameters_to_statements(database: Database) -> None:
    settings = {"INSTALLED_APPS": ["pghistory", "pgtrigger"], "MIDDLEWARE": ["pghistory.middleware.HistoryMiddleware"]}
    with start_site(database, SETTINGS=json.dumps(settings)) as server:
        for path in PROTECTED:
            key = unique()
            responses = [server.post(path, key, "") for _ in range(2)]
            assert [(each.status_code, is_replay(each)) for each in responses] == [(200, False), (200, True)], path
        assert [server.post(f"{path}?abort", "key", "").status_code for path in ("/plain", "/listed")] == [200, 200]
        assert server.client.get("/health").json()["wrappers"] == ["_inject_history_context"]
    assert balance(database) == 10 * len(PROTECTED)


# ddtrace sends nothing, except traces to a closed local port.
DDTRACE = {
    "DD_TRACE_AGENT_URL": "http://127.0.0.1:1",
    "DD_INSTRUMENTATION_TELEMETRY_ENABLED": "false",
    "DD_REMOTE_CONFIGURATION_ENABLED": "false",
}


@pytest.mark.parametrize("driver", [*FASTAPI_DRIVERS, "django"])
def test_routes_work_under_ddtrace(database: Database, driver: str) -> None:
    application = gunicorn("django_app:wsgi") if driver == "django" else uvicorn("fastapi_app:app")
    command = [f"{sys.prefix}/bin/ddtrace-run", sys.executable, "-m", *application]
    with Server(database, command, {"DRIVER": driver, "OPTIONS": "{}", **DDTRACE}) as server:
        for path in ("/at-most-once", "/transactional"):
            key = unique()
            responses = [server.post(path, key, "insert a") for _ in range(2)]
            assert [(each.status_code, is_replay(each)) for each in responses] == [(201, False), (201, True)], path
        assert database.entries(key) == ["a"]


def test_once_works_under_ddtrace(database: Database) -> None:
    script = """
import ddtrace.auto
import os, oncekey, psycopg
with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
    assert type(connection) is not psycopg.Connection
    assert [oncekey.once(connection, lambda _: number, scope="a", key="b") for number in (1, 2)] == [1, 1]
"""
    run(script, database, APPS, **DDTRACE)


def test_generated_client_raises_for_a_status_that_the_application_has_not_declared(
    database: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    app, idempotency = FastAPI(), Idempotency(scope=lambda: "alice")
    idempotency.init_app(app)

    @app.post("/orders", operation_id="order", dependencies=[Depends(idempotency.at_most_once())])
    def order() -> int:
        raise HTTPException(400, "sold out")

    (tmp_path / "api.json").write_text(json.dumps(app.openapi()))
    generate = ["openapi_python_client", "generate", "--path=api.json", "--meta=none", "--output-path=shop_client"]
    subprocess.run([sys.executable, "-m", *generate], cwd=tmp_path, check=True)
    monkeypatch.syspath_prepend(tmp_path)
    from shop_client import Client, errors
    from shop_client.api.default.order import sync as place_order

    for url, status in [(database.url(), 400), ("postgresql://127.0.0.1:9/unreachable", 503)]:
        idempotency.bind(url)
        with TestClient(app) as transport:
            client = Client("", raise_on_unexpected_status=True).set_httpx_client(transport)
            with pytest.raises(errors.UnexpectedStatus, match=f"status code: {status}"):
                place_order(client=client, idempotency_key="key")


@pytest.mark.parametrize("is_transactional", [True, False])
@pytest.mark.parametrize("status", [201, 402, 409, 423])
def test_slowapis_headers_repeat_no_write(database: Database, is_transactional: bool, status: int) -> None:
    from slowapi import Limiter

    engine, key = create_engine(database.url("postgresql+psycopg")), unique()
    app, idempotency = FastAPI(), Idempotency(engine, scope=lambda: "alice")
    app.state.engine = engine
    idempotency.init_app(app)
    protection = idempotency.transactional(get_db) if is_transactional else idempotency.at_most_once()

    @app.post("/", dependencies=[Depends(protection)])
    @Limiter(key_func=lambda: "alice", headers_enabled=True).limit("100/minute")
    def order(request: Request, db: Db) -> Response:
        db.execute(text("INSERT INTO entries (tag, name) VALUES (:tag, 'a')"), {"tag": key})
        return Response(status_code=status)

    with TestClient(app) as client:
        responses = [client.post("/", headers={"Idempotency-Key": key}) for _ in range(3)]
    engine.dispose()
    assert all(each.status_code == status and "retry-after" in each.headers for each in responses)
    assert is_replay(responses[-1]) == (not is_transactional or status not in (409, 423))
    assert database.entries(key) == ([] if is_transactional and status >= 400 else ["a"])


def test_alembic_utils_drops_nothing_of_oncekeys(database: Database) -> None:
    """It runs in its own process, because importing alembic_utils changes Alembic."""
    script = """
import os, oncekey.alembic
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic_utils.replaceable_entity import register_entities
from sqlalchemy import MetaData, create_engine

register_entities([])
with create_engine(os.environ["URL"]).begin() as connection:
    def count_drops(**options):
        context = MigrationContext.configure(connection, opts={"include_schemas": True, **options})
        return sum("oncekey" in str(change) for change in compare_metadata(context, MetaData()))

    assert count_drops() > 40
    assert (drops := count_drops(include_name=oncekey.alembic.include_name)) == 0, drops
"""
    run(script, database, URL=database.url("postgresql+psycopg2"))
