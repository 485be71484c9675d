"""Django's and REST Framework's views, under gunicorn and uvicorn. `projects` has many more tests of views."""

import socket
import sys

import httpx
import pytest

from oncekey.django._messages import update_headers
from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique, wait_until
from tests.support.processes import CREATE_WALLET, run, start_site

SEES_TENANT = "sql INSERT INTO entries (tag) SELECT 'a' WHERE current_setting('app.tenant') <> 'acme'"


@pytest.mark.parametrize("query", ["", "?charge", "?tenant"])
def test_atomic_requests_keeps_what_it_would_without_oncekey(django_server: Server, mode: str, query: str) -> None:
    """With a query, the permission check writes or sets something in the view's transaction before the claim."""
    database, route = django_server.database, Route(django_server, f"/{mode}/atomic")
    for steps in [
        "insert a, nested b, insert c",
        # REST Framework calls `set_rollback` for an exception, but not for a returned error.
        "insert a, raise 402",
        "insert a, return 402",
        "insert a, violate, raise 409",
        "insert a, discard, return 409",
        # These responses query the database while they are rendered.
        "insert a, discard, lazy 200",
        "insert a, violate, lazy 409",
        "insert a, violate-orm, lazy 409",
        "insert a, task",
        *([f"insert a, {SEES_TENANT}"] if query == "?tenant" else []),
    ]:
        key, plain_key = unique(), unique()
        plain = django_server.post(f"/plain/atomic{query}", plain_key, steps)
        first = route.post(key, steps, query)
        assert first.status_code == plain.status_code < 500, steps
        assert database.entries(key) == database.entries(plain_key), steps
        retry = route.post(key, steps, query)
        assert (retry.status_code, retry.content, is_replay(retry)) == (first.status_code, first.content, True), steps
        assert database.entries(key) == database.entries(plain_key), steps


@pytest.mark.parametrize("query", ["", "?charge"])
def test_claim_is_committed_outside_the_transaction_of_atomic_requests(django_server: Server, query: str) -> None:
    database, key = django_server.database, unique()
    with database.gate() as wait_for_handler:
        request = in_background(django_server.post, f"/at-most-once/atomic{query}", key, "insert a, wait, crash")
        wait_for_handler()
        assert (database.record(key), database.entries(key)) == ("processing", [])
    assert request.result().status_code == 500
    assert (database.record(key), database.entries(key)) == ("completed", [])


@pytest.mark.parametrize("query", ["", "?charge"])
def test_waiter_under_atomic_requests_writes_nothing(django_server: Server, mode: str, query: str) -> None:
    route, key, steps = Route(django_server, f"/{mode}/atomic"), unique(), "insert a, wait"
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, steps, query)
        wait_for_handler()
        second = in_background(route.post, key, steps, query)
        wait_until("the waiter", lambda: django_server.metric("oncekey_waiters") == 1)
    assert (second.result().content, is_replay(second.result())) == (first.result().content, True)
    assert route.database.entries(key) == (["credit used", "a"] if query else ["a"])


@pytest.mark.parametrize("path", ["/transactional", "/transactional/atomic"])
@pytest.mark.parametrize("ending", ["return 201", "lazy 201"])
def test_success_after_a_caught_error_of_the_orm_fails(django_server: Server, path: str, ending: str) -> None:
    key = unique()
    assert django_server.post(path, key, f"insert a, violate-orm, {ending}").status_code == 500
    assert (django_server.database.entries(key), django_server.database.record(key)) == ([], None)


def test_failed_commit_of_atomic_requests_is_never_a_success(django_server: Server, mode: str) -> None:
    route, key = Route(django_server, f"/{mode}/atomic"), unique()
    assert [route.post(key, "insert a, orphan").status_code for _ in range(2)] == [500, 500]
    assert route.database.entries(key) == []


@pytest.mark.parametrize("view", ["function", "async"])
def test_only_a_transactional_function_rolls_back_after_an_error(django_server: Server, mode: str, view: str) -> None:
    route, key, failed = Route(django_server, f"/{mode}/{view}"), unique(), unique()
    assert [is_replay(route.post(key, "insert a, derive charge")) for _ in range(2)] == [False, True]
    assert route.database.entries(key) == ["a"]
    assert [route.post(failed, "insert a, crash").status_code for _ in range(2)] == [500, 500]
    assert route.database.entries(failed) == (["a"] if mode == "at-most-once" else [])


def test_at_most_once_view_can_close_its_connection(django_server: Server) -> None:
    route, key = Route(django_server, "/at-most-once/function"), unique()
    assert [is_replay(route.post(key, "insert a, close, violate, insert b")) for _ in range(2)] == [False, True]
    assert route.database.entries(key) == ["a", "b"]


def test_action_with_its_own_decorator_uses_its_own_scope(django_server: Server) -> None:
    key = unique()
    responses = [django_server.post("/personal", key, "insert a", x_user=user) for user in "aba"]
    assert [is_replay(response) for response in responses] == [False, False, True]


@pytest.mark.parametrize("django_server", ["uvicorn"], indirect=True)
def test_record_and_hooks_do_not_wait_for_outer_middleware(django_server: Server, mode: str) -> None:
    route, key = Route(django_server, f"/{mode}"), unique()
    with route.send(key, "insert a, task", "X-Stall: 1\r\n"):
        route.database.wait_for_record(key, "completed")
    wait_until("the hook", lambda: route.database.entries(key) == ["a", "task saw 1"])


def test_reads_on_a_viewset_keep_atomic_requests(django_server: Server, mode: str) -> None:
    assert django_server.client.get(f"/{mode}/atomic").json() == {"in_atomic_block": True}


def test_forms_are_compared_by_their_fields(django_server: Server) -> None:
    headers = {"X-Account": "alice", "Idempotency-Key": unique()}
    first, retry, other = (
        django_server.client.post(
            "/at-most-once/function",
            headers=headers,
            data={"tag": tag, "steps": "insert a"},
            files={"f": bytes(200_000)},
        )
        for tag in "aab"
    )
    assert (first.status_code, is_replay(retry), problem(other)) == (201, True, (409, "key-reused"))


def test_chunked_body_reaches_the_view_and_is_compared(django_server: Server) -> None:
    def upload(mode: str, key: str, size: int) -> httpx.Response:
        headers = {"X-Account": "alice", "Idempotency-Key": key, "Content-Type": "multipart/form-data; boundary=a"}
        return django_server.client.post(f"/{mode}/upload", headers=headers, content=iter([bytes(size)]))

    key = unique()
    assert upload("plain", key, 101_000).text == "101000"
    first, retry, other = (upload("at-most-once", key, size) for size in (10, 10, 11))
    assert (first.text, is_replay(retry), problem(other)) == ("10", True, (409, "key-reused"))
    assert problem(upload("at-most-once", unique(), 1001)) == (413, "body-too-large")


@pytest.mark.parametrize("django_server", ["gunicorn"], indirect=True)
def test_truncated_upload_leaves_the_key_free(django_server: Server) -> None:
    """Django does not keep the bytes of an upload this large."""
    headers = {"X-Account": "alice", "Idempotency-Key": unique(), "Accept-Encoding": "identity"}
    form = {"data": {"tag": "upload", "steps": "insert a"}, "files": {"f": bytes(200_000)}}
    request = django_server.client.build_request("POST", "/at-most-once/function", headers=headers, **form)
    head = "".join(f"{name}: {value}\r\n" for name, value in request.headers.items())
    with socket.create_connection(django_server.address) as client:
        client.sendall(f"POST /at-most-once/function HTTP/1.1\r\n{head}\r\n".encode() + request.read()[:150_000])
        client.shutdown(socket.SHUT_WR)
        assert b'"retry":"same-key"' in client.makefile("rb").read()
    assert django_server.client.send(request).status_code == 201


def test_execute_wrapper_that_is_added_during_a_request_stays(database: Database) -> None:
    with start_site(database) as server:
        assert server.post("/listed?other", "key", "").status_code == 200
        assert server.client.get("/health").json()["wrappers"] == ["trace"]


def test_request_does_not_visit_unused_databases(database: Database) -> None:
    script = """
import django_host
from django.db import connections
from django.test import Client

for path in ("/transactional", "/listed"):
    assert Client().post(path, headers={"Idempotency-Key": path}).status_code == 200
assert [each.alias for each in connections.all(initialized_only=True)] == ["default"]
"""
    database.execute(CREATE_WALLET)
    run(script, database)


@pytest.mark.parametrize("opened", ["before startup", "before the request", "in the view"])
def test_write_to_another_database_is_noticed_whenever_it_connected(database: Database, opened: str) -> None:
    script = """
import os, django
from django.conf import settings
from django.db import OperationalError, connection, connections
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

def connect_if(moment):
    if os.environ["OPENED"] == moment:
        connections["other"].ensure_connection()

options = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["oncekey.django"],
    MIDDLEWARE=["oncekey.django.IdempotencyMiddleware"],
    DATABASES={"default": {**database, "ATOMIC_REQUESTS": True}, "other": database},
    ONCEKEY={"PATHS": ["/"], "MODE": "atomic_requests", "SCOPE": lambda request: "alice"},
)
connect_if("before startup")
django.setup()

def view(request):
    connections["other"].cursor().execute("INSERT INTO entries (tag, name) VALUES ('key', 'a')")
    try:
        connection.cursor().execute("DO $$ BEGIN RAISE deadlock_detected; END $$")
    except OperationalError:
        return HttpResponse(status=409)

urlpatterns = [path("", view)]
connect_if("before the request")
for _ in range(2):
    assert Client().post("/", headers={"Idempotency-Key": "key"}).status_code == 409
assert connections["other"].execute_wrappers == []
"""
    run(script, database, OPENED=opened)
    assert database.entries("key") == ["a"]


def test_headers_of_a_response_are_not_compared_in_pairs() -> None:
    comparisons = 0

    class Line(tuple):
        __hash__ = tuple.__hash__

        def __eq__(self, other: object) -> bool:
            nonlocal comparisons
            comparisons += 1
            return super().__eq__(other)

    before, after = ([Line((b"x-%d" % number, b"")) for number in range(first, first + 100)] for first in (0, 1))
    response = {name.decode(): "" for name, _ in before}
    update_headers(response, before, after)
    assert list(response) == [name.decode() for name, _ in after]
    assert comparisons <= len(before) + len(after)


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


def test_view_that_is_called_without_the_middleware_has_a_transaction_only_if_it_is_transactional(
    database: Database,
) -> None:
    """A job calls each view with a request of its own, without a key. Only the transactional view is rolled back."""
    script = """
import contextlib, django_app
from django.test import RequestFactory
from oncekey.django import idempotent

def view(request, name):
    django_app.execute(f"INSERT INTO entries (tag, name) VALUES ('job', '{name}')")
    raise LookupError

views = {mode: idempotent(mode=mode, require_key=False)(view) for mode in ("at_most_once", "transactional")}
for name, each in {"plain": view, **views}.items():
    with contextlib.suppress(LookupError):
        each(RequestFactory().post("/"), name)
"""
    run(script, database)
    assert database.entries("job") == ["plain", "at_most_once"]
