"""Runs the guide's consumers as they are printed. The Celery task runs in a real prefork worker."""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import Session, sessionmaker

import oncekey
from oncekey.sqlalchemy import commit_or_flush
from tests.support.consumers import GUIDE, Worker, start_worker
from tests.support.docs import DOCS, samples
from tests.support.faults import holding
from tests.support.harness import Database
from tests.support.sessions import Base

pytestmark = [
    pytest.mark.ci,
    pytest.mark.filterwarnings("ignore:The ``noload`` loader strategy"),  # In Celery's SQL transport
]


@pytest.fixture
def worker(database: Database, tmp_path: Path) -> Iterator[Worker]:
    with start_worker(database, tmp_path) as worker:
        yield worker


def pass_ten_years(database: Database) -> None:
    database.execute("UPDATE oncekey.idempotency_keys SET expires_at = expires_at - interval '10 years'")


def test_duplicate_message_gets_the_first_invoice(worker: Worker) -> None:
    results = [worker.result(worker.bill(order_id)) for order_id in (7, 7, 8)]
    assert (results, worker.invoices()) == ([1, 1, 2], [(1, 7), (2, 8)])
    pass_ten_years(worker.database)
    assert worker.result(worker.bill(7)) == 1


def test_children_do_not_share_the_installers_connection(database: Database, tmp_path: Path) -> None:
    """Runs an unprotected task in two forked children. An inherited connection would give both the same backend."""
    code = """
oncekey.install_schema(engine)
celery.conf.worker_max_tasks_per_child = 1  # Fork a new child for each task.

@celery.task
def backend_pid():
    with engine.connect() as db:
        return db.scalar(text("SELECT pg_backend_pid()"))
"""
    with start_worker(database, tmp_path, extra_code=code) as worker:
        first, second = (worker.result(worker.client.send_task("tasks.backend_pid").id) for _ in range(2))
    assert first != second


@pytest.mark.parametrize("fault", ["kill_child", "cut_connection"])
def test_fault_inside_the_transaction_leaves_one_invoice(worker: Worker, fault: str) -> None:
    invoice = worker.result(worker.interrupt_write(fault))
    assert worker.invoices() == [(invoice, 7)]


@pytest.mark.parametrize(
    ("option", "fault", "error"),
    [
        ("acks_late", "kill_child", "WorkerLostError"),
        ("reject_on_worker_lost", "kill_child", "WorkerLostError"),
        ("autoretry_for", "cut_connection", "raised unexpected: OperationalError"),
    ],
)
def test_invoice_is_lost_without_an_option(
    database: Database, tmp_path: Path, option: str, fault: str, error: str
) -> None:
    with start_worker(database, tmp_path, without=option) as worker:
        worker.interrupt_write(fault)
        worker.wait_for_log(error)
        # A redelivered message would be ahead of this one.
        invoice = worker.result(worker.bill(8))
        assert worker.invoices() == [(invoice, 8)]


def test_connection_that_ends_during_the_commit_leaves_one_invoice(worker: Worker) -> None:
    worker.database.execute(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS"
        " 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';"
        "CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON invoices INITIALLY DEFERRED"
        " FOR EACH ROW EXECUTE FUNCTION wait()"
    )
    with worker.database.gate() as wait_for_commit:
        task = worker.bill(7)
        wait_for_commit()
        worker.cut_connection()
        worker.wait_for_log(f"[{task}] retry")
    assert (worker.result(task), worker.invoices()) == (2, [(2, 7)])


def test_connection_that_ends_between_tasks_loses_no_invoice(worker: Worker) -> None:
    worker.result(worker.bill(7))
    worker.cut_connection()
    assert (worker.result(worker.bill(8)), worker.invoices()) == (2, [(1, 7), (2, 8)])


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_connection_that_ends_after_the_last_write_raises_what_the_task_retries(
    database: Database, driver: str
) -> None:
    engine = create_engine(database.url(f"postgresql+{driver}"), poolclass=NullPool)

    def end_connection(db: Any) -> None:
        database.execute("SELECT pg_terminate_backend(%s, 60000)", db.scalar(text("SELECT pg_backend_pid()")))

    with pytest.raises(OperationalError):
        oncekey.once(engine, end_connection, scope="billing", key=7)


# Makes the task use Django's connection. Celery's support for Django closes that connection around each task.
USE_DJANGO = """
from celery.signals import task_prerun
from django.conf import settings
from django.db import close_old_connections, connection

address = {"NAME": engine.url.database, "USER": engine.url.username, "HOST": engine.url.host, "PORT": engine.url.port}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **address}})
task_prerun.connect(close_old_connections)
engine = connection

def save_invoice(db, order_id, cents):
    with db.cursor() as cursor:
        cursor.execute("INSERT INTO invoices (order_id, cents) VALUES (%s, %s) RETURNING id", [order_id, cents])
        return cursor.fetchone()[0]
"""


@contextmanager
def outage(database: Database, kind: str) -> Iterator[None]:
    server, alter = Database("postgres", database.address), f"ALTER DATABASE {database.name}"
    place, begin, end = {
        "refused": (server, f"{alter} ALLOW_CONNECTIONS false", f"{alter} ALLOW_CONNECTIONS true"),
        "read-only": (server, f"{alter} SET default_transaction_read_only = on", f"{alter} RESET ALL"),
        "no schema": (database, "ALTER SCHEMA oncekey RENAME TO away", "ALTER SCHEMA away RENAME TO oncekey"),
    }[kind]
    place.execute(begin)
    yield
    place.execute(end)


@pytest.mark.parametrize("options", [{}, {"extra_code": USE_DJANGO, "errors": "django.db"}], ids=["engine", "django"])
@pytest.mark.parametrize("kind", ["refused", "read-only", "no schema"])
def test_tasks_outlast_an_outage_of_the_database(database: Database, tmp_path: Path, kind: str, options: Any) -> None:
    with start_worker(database, tmp_path, **options) as worker:
        with outage(database, kind):
            tasks = [worker.bill(order_id) for order_id in (7, 8)]
            worker.wait_for_log(f"[{tasks[-1]}] retry", times=5)  # More than Celery's default allows
        assert sorted(zip(map(worker.result, tasks), (7, 8), strict=True)) == worker.invoices()


@pytest.mark.parametrize(
    ("kind", "mistake"), [("read-only", {"without": "InternalError"}), ("refused", {"extra_code": USE_DJANGO})]
)
def test_outage_loses_the_invoice_with_other_errors_than_the_guides(
    database: Database, tmp_path: Path, kind: str, mistake: Any
) -> None:
    with start_worker(database, tmp_path, **mistake) as worker, outage(database, kind):
        worker.wait_for_log(f"[{worker.bill(7)}] raised unexpected")
    assert worker.invoices() == []


@pytest.mark.parametrize(
    ("without", "ending", "orders"), [(None, "retry", [7, 8]), ("PoolTimeoutError", "raised unexpected", [7])]
)
def test_task_outlasts_an_exhausted_pool_only_with_the_guides_errors(
    database: Database, tmp_path: Path, without: str | None, ending: str, orders: list[int]
) -> None:
    small_pool = "engine = create_engine(engine.url, pool_size=1, max_overflow=0, pool_timeout=0.1)"
    threads = ("--pool=threads", "--concurrency=2")
    with start_worker(database, tmp_path, without=without, extra_code=small_pool, pool=threads) as worker:
        with holding(database, "LOCK TABLE invoices IN SHARE MODE") as wait_for_statement:
            tasks = {7: worker.bill(7)}
            wait_for_statement()
            tasks[8] = worker.bill(8)
            worker.wait_for_log(f"[{tasks[8]}] {ending}")
        assert [(worker.result(tasks[order_id]), order_id) for order_id in orders] == worker.invoices()


@pytest.mark.parametrize(("follows_guide", "expected"), [(True, [1, 1, 1]), (False, [1, 0, 0])])
def test_records_must_be_emptied_with_the_tables(database: Database, follows_guide: bool, expected: list[int]) -> None:
    (truncate,) = re.findall(r"```sql\n(.*?)```", GUIDE.read_text(), flags=re.DOTALL)
    engine, counts = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool), []
    for _ in range(3):
        Base.metadata.create_all(engine)
        oncekey.once(engine, lambda db: db.scalar(text("INSERT INTO orders VALUES (1) RETURNING id")), scope="a", key=1)
        counts.append(database.count("orders"))
        Base.metadata.drop_all(engine)
        if follows_guide:
            database.execute(truncate)
    assert counts == expected


def test_records_of_joined_calls_are_deleted_only_by_the_guides_job(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("oncekey._once.api._next_sweep", {})  # Make a sweep due, whatever earlier tests have done.
    claims = "generate_series(1, 1001) AS n, oncekey.claim('a', n::text, sha256(''))"
    database.execute(f"SELECT oncekey.complete_text(claim, 200, '{{}}', '1') FROM {claims}")
    database.execute("UPDATE oncekey.idempotency_keys SET expires_at = now()")
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    with engine.begin() as db:
        oncekey.once(db, lambda db: 1, scope="billing", key=7, join=True)
    assert database.count("oncekey.idempotency_keys") == 1002

    names: dict[str, Any] = {"engine": engine, "text": text}
    exec(samples(DOCS / "python/production.md", "Background work")[0], names)
    names["delete_expired_records"]()
    assert database.execute("SELECT scope FROM oncekey.idempotency_keys") == [("[once] billing",)]


def test_mail_after_the_commit_is_sent_at_most_once(database: Database) -> None:
    sent = []

    def send_reminder(invoice_id: int) -> None:
        sent.append(invoice_id)
        if invoice_id == 8:
            raise TimeoutError("the email may have been accepted")

    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    names: dict[str, Any] = {"oncekey": oncekey, "engine": engine, "send_reminder": send_reminder}
    exec(samples(GUIDE, "Sending email")[0], names)
    for invoice_id in (7, 7, 8, 8):
        with suppress(TimeoutError):
            names["remind"](invoice_id)
        pass_ten_years(database)
    assert sent == [7, 8]


@pytest.mark.parametrize(("namespaces", "calls"), [(["shop-a", "shop-b"], 2), (["default", "default"], 1)])
def test_shops_that_share_a_provider_need_their_own_namespaces(namespaces: list[str], calls: int) -> None:
    keys_at_provider = set()

    def call_provider(db: object) -> None:
        keys_at_provider.add(oncekey.current_operation().derive_key("email"))

    for namespace in namespaces:
        with Database.create().connect() as connection:
            oncekey.once(connection, call_provider, scope="billing", key=7, namespace=namespace)
    assert len(keys_at_provider) == calls


def test_webhooks_retry_queues_its_task_after_an_outage_of_the_broker(database: Database) -> None:
    """The control is queued with `then`, inside the function."""
    bill, control = (Mock(delay=Mock(side_effect=[ConnectionError, None])) for _ in range(2))

    def mark_as_paid(db: Session, order_id: int) -> None:
        db.execute(text("INSERT INTO entries (tag, name) VALUES ('7', 'paid')"))
        commit_or_flush(db, then=control.delay)

    sessions = sessionmaker(create_engine(database.url("postgresql+psycopg"), poolclass=NullPool))
    names: dict[str, Any] = {"oncekey": oncekey, "engine": sessions, "mark_as_paid": mark_as_paid, "bill": bill}
    exec(samples(GUIDE, "Webhooks")[0], names)
    with pytest.raises(ConnectionError):
        names["handle_payment"](7, 1200)
    pass_ten_years(database)
    names["handle_payment"](7, 1200)
    assert (database.entries("7"), bill.delay.call_count, control.delay.call_count) == (["paid"], 2, 1)
