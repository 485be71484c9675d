"""Runs the recipes of `examples/jobs`, and the Rust recipe of `docs/jobs.md`, with real workers.

With `ONCEKEYTEST_TIER=full`, every recipe meets every fault, and the outbox keeps its real period. That needs PgQueuer
and the Rust application, which `cargo xtask test --only jobs` provides.
"""

import signal
from contextlib import ExitStack
from dataclasses import replace
from typing import Any

import pytest

from tests.support.harness import IS_FULL, is_replay, wait_until
from tests.support.jobs import AFTER_COMMIT, BEFORE_COMMIT, JOB_TIMEOUT, Recipe, Service

pytestmark = pytest.mark.ci


def outbox(driver: str) -> Recipe:
    # The setting only shortens the wait after a child's death.
    recipe = Recipe("celery", driver).followed_by("celery.conf.worker_lost_wait = 0.1\n")
    return recipe if IS_FULL else recipe.changed("add_periodic_task(5,", "add_periodic_task(0.2,")


def procrastinate(driver: str) -> Recipe:
    return Recipe("procrastinate", driver)


PROCRASTINATE = [procrastinate(driver) for driver in ("django", "psycopg", "psycopg_async", "psycopg2")]
OUTBOXES = [outbox("django"), outbox("asyncpg")]
PGQUEUER = Recipe("pgqueuer", "asyncpg")
GRAPHILE = Recipe("graphile", "sqlx")
ALL = [*OUTBOXES, *map(outbox, ["psycopg", "psycopg_async", "psycopg2"]), *PROCRASTINATE, PGQUEUER, GRAPHILE]


def recipes(*default: Recipe, full: list[Recipe]) -> Any:
    """Runs a test with the `default` recipes. The full tier adds those in `full`."""
    return pytest.mark.parametrize("recipe", list(dict.fromkeys([*default, *full])) if IS_FULL else default, ids=str)


@recipes(*OUTBOXES, procrastinate("django"), procrastinate("psycopg_async"), full=[PGQUEUER])
def test_examples_own_route_sends_one_receipt_for_a_request_and_its_retry(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker(), service.workers():
        service.migrate()  # Each deployment runs it again.
        headers = {"Idempotency-Key": "order-7", "X-Account-Id": "acc-1"}
        responses = [service.server.client.post("/example/orders", headers=headers) for _ in range(2)]
        assert [(response.status_code, response.json()) for response in responses] == [(201, {"id": 1})] * 2
        service.wait_for_jobs()
        assert service.emails() == service.orders() == [1]


@recipes(*OUTBOXES, *PROCRASTINATE, full=ALL)
def test_rollback_and_replay_queue_no_job(recipe: Recipe) -> None:
    with Service(recipe) as service:
        assert service.post("key", fails=True).status_code == 503
        assert (service.orders(), service.jobs()) == ([], 0)
        assert [is_replay(service.post("key").raise_for_status()) for _ in range(2)] == [False, True]
        with service.broker(), service.workers():
            service.wait_for_jobs()
        assert service.emails() == service.orders() == [2]


WITHOUT_CONNECTION = procrastinate("psycopg").changed(".configure(connection=raw.driver_connection)", "")


@recipes(
    WITHOUT_CONNECTION.changed("raw = db.connection().connection", "queue.open()"),
    full=[
        PGQUEUER.changed("raw.driver_connection", "await asyncpg.connect(DATABASE_URL)"),
        replace(GRAPHILE, mistake="own pool"),
    ],
)
def test_control_on_the_queues_own_pool_leaves_a_job_without_an_order(recipe: Recipe) -> None:
    with Service(recipe) as service:
        assert service.post("key", fails=True).status_code == 503
        assert (service.orders(), service.jobs()) == ([], 1)


def test_closed_pool_refuses_a_job_without_a_connection() -> None:
    with Service(WITHOUT_CONNECTION) as service:
        assert service.post("key").status_code == 500
        wait_until("the error in the log", lambda: "AppNotOpen" in service.server.log())
        assert (service.orders(), service.jobs()) == ([], 0)


@recipes(outbox("django"), full=ALL)
def test_each_order_of_a_killed_server_gets_one_email(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker():
        # graphile_worker saves a task's name with its first job. Until that commits, other orders would wait for it.
        service.order()
        assert [is_replay(retry) for retry in service.kill_server(BEFORE_COMMIT)] == [False] * 4
        assert [is_replay(retry) for retry in service.kill_server(AFTER_COMMIT)] == [True] * 4
        with service.workers():
            service.wait_for_jobs()
        assert sorted(service.emails()) == service.orders() == [1, *range(6, 14)]


@recipes(outbox("django"), full=OUTBOXES)
def test_outbox_outlasts_a_broker_that_is_down_and_restarts_empty(recipe: Recipe) -> None:
    with Service(recipe) as service, ExitStack() as workers:
        with service.broker():
            service.order()
            workers.enter_context(service.workers())
            service.wait_for_jobs()
        for _ in range(4):
            service.order()
        with service.broker():
            service.wait_for_jobs()
            service.order()
            service.wait_for_jobs()
        assert service.emails() == service.orders() == [1, 2, 3, 4, 5, 6]


SEND_AFTER_COMMIT = {
    "django": """
def queue_receipt(order_id):
    transaction.on_commit(lambda: send_receipt.delay(order_id), robust=True)
""",
    "psycopg": """
from oncekey.sqlalchemy import commit_or_flush

def queue_receipt(db, order_id):
    commit_or_flush(db, then=lambda: send_receipt.delay(order_id))
""",
}
PLAIN_TASK = """
send_receipt = celery.task(queue="outbox")(email_receipt)
celery.conf.broker_transport_options = {"max_retries": 0}  # This only shortens the wait for a broker that is down.
"""


def without_outbox(driver: str) -> Recipe:
    return outbox(driver).followed_by(PLAIN_TASK + SEND_AFTER_COMMIT[driver])


@recipes(without_outbox("django"), full=[without_outbox("psycopg")])
def test_control_without_an_outbox_loses_the_emails(recipe: Recipe) -> None:
    with Service(recipe) as service:
        for _ in range(4):
            service.order()  # The broker is down.
        with service.broker():
            service.order()  # The broker takes this message, and then restarts empty.
            assert service.queued_tasks() == ["email_receipt"]
        with service.broker():
            service.kill_server(AFTER_COMMIT)
            last = service.order()  # Any other message would be ahead of this one.
            with service.workers():
                assert wait_until("an email", service.emails) == [last] == [10]


@recipes(outbox("asyncpg"), full=ALL)
def test_failing_job_lets_the_next_one_pass_and_runs_again(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker():
        failing, healthy = service.order("raises"), service.order()
        with service.workers():
            service.wait_for_jobs(left=1)
            wait_until("the failure", service.failures)
            service.database.execute("DELETE FROM faults")
            if recipe.queue == "celery":  # The other queues retry within seconds.
                service.pass_time()
            service.wait_for_jobs()
        assert service.emails() == [healthy, failing]


@recipes(
    procrastinate("psycopg").changed(", retry=RetryStrategy(max_attempts=10, exponential_wait=3)", ""),
    full=[PGQUEUER.changed(', executor_factory=retrying, on_failure="hold"', "")],
)
def test_control_without_retries_drops_a_failing_job(recipe: Recipe) -> None:
    with Service(recipe) as service:
        service.order("raises")
        with service.workers():
            service.wait_for_jobs()
        assert (service.failures(), service.emails()) == (1, [])


@pytest.mark.parametrize("fault", ["raises", "dies"])
def test_procrastinate_keeps_a_job_as_failed_after_its_tenth_attempt(fault: str) -> None:
    with Service(procrastinate("psycopg").changed(", exponential_wait=3", "")) as service:
        service.order(fault)
        if fault == "dies":
            service.database.execute("UPDATE procrastinate_jobs SET attempts = 9")
            with service.workers():
                wait_until("the failure", service.failures)
            service.pass_time()
        with service.workers():
            service.wait_for_jobs()
        assert service.failures() == (10 if fault == "raises" else 1)
        assert service.database.count("procrastinate_jobs WHERE task_name = 'send_receipt' AND status = 'failed'") == 1


@recipes(procrastinate("psycopg"), full=ALL)
def test_job_of_a_killed_worker_runs_again(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker():
        order_id = service.order()
        service.kill_worker_in_a_job()
        assert service.emails() == []
        service.pass_time()
        with service.workers():
            service.wait_for_jobs()
        assert service.emails() == [order_id]


COUNT_INTERRUPTS = """
    import psycopg, signal as signals
    handle_interrupt = signals.getsignal(signals.SIGINT)

    def count_interrupt(*arguments):
        with psycopg.connect(DATABASE_URL) as connection:
            connection.execute("SELECT nextval('failures')")
        handle_interrupt(*arguments)

    signals.signal(signals.SIGINT, count_interrupt)
"""

if IS_FULL:

    def test_second_ctrl_c_deletes_no_job_of_pgqueuer() -> None:
        # Count each interrupt that the worker receives, and send the next only then. Two signals could otherwise merge.
        recipe = PGQUEUER.changed("    await queue.run(", f"{COUNT_INTERRUPTS}\n    await queue.run(")
        with Service(recipe) as service:
            for _ in range(40):
                service.order()
            with ExitStack() as stack:
                with service.database.gate() as wait_for_email:
                    (worker,) = stack.enter_context(service.workers())
                    wait_for_email()
                    for count in (1, 2):
                        worker.send_signal(signal.SIGINT)
                        wait_until("the interrupt", lambda count=count: service.failures() == count)
                worker.wait(JOB_TIMEOUT)
            service.pass_time()
            with service.workers():
                service.wait_for_jobs()
            assert sorted(set(service.emails())) == service.orders()

    # `examples/test_long_operations.py` has the same control for procrastinate.
    def test_control_without_recovery_leaves_the_job_of_a_killed_rust_worker() -> None:
        with Service(replace(GRAPHILE, mistake="no recovery")) as service:
            service.order()
            service.kill_worker_in_a_job()
            service.pass_time()
            # A recovery would take at most 90 seconds from here, so its job would be ahead of this one.
            later = service.order()
            postpone = "UPDATE graphile_worker._private_jobs SET run_at = now() + '2 minutes' WHERE locked_at IS NULL"
            service.database.execute(postpone)
            with service.workers():
                service.wait_for_jobs(left=1)
            assert service.emails() == [later]


@recipes(outbox("django"), full=OUTBOXES)
def test_outbox_sends_a_new_receipt_before_any_that_has_failed(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker():
        faults = ["raises", "dies", "hangs"] if IS_FULL else ["raises", "dies"]
        failing, healthy = [service.order(fault) for fault in faults], service.order()
        with service.workers():
            service.wait_for_jobs(left=len(failing))
            assert (service.emails(), service.failures()) == ([healthy], len(failing))

            # Hold the only worker in a job, until the failed rows are due and a newer row has arrived.
            with service.database.gate() as wait_for_email:
                held = service.order()
                wait_for_email()
                service.database.execute("DELETE FROM faults")
                service.pass_time()
                newest = service.order()
            service.wait_for_jobs()
        assert service.emails() == [healthy, held, newest, *failing]


@recipes(outbox("django"), full=OUTBOXES)
def test_outbox_keeps_a_job_after_its_last_attempt(recipe: Recipe) -> None:
    with Service(recipe) as service, service.broker():
        service.order("raises")
        service.database.execute(f"UPDATE {recipe.jobs} SET attempts = 9")
        with service.workers():
            wait_until("the failure", service.failures)
            assert service.database.count(f"{recipe.jobs} WHERE due_at > now() + '42 hours'") == 1
            service.database.execute(f"UPDATE {recipe.jobs} SET due_at = now()")
            for _ in range(2):  # A worker that took the row again would do so between these orders.
                service.order()
                service.wait_for_jobs(left=1)
        assert service.failures() == 1


def test_control_that_does_not_note_an_attempt_starves_the_next_job() -> None:
    with Service(outbox("django").changed("receipt.save()", "")) as service, service.broker():
        service.order("raises")
        service.order()
        with service.workers():
            wait_until("ten failures", lambda: service.failures() >= 10)
        assert service.emails() == []


@recipes(outbox("asyncpg"), full=OUTBOXES)
def test_backlog_stays_out_of_the_broker_and_is_shared_by_the_workers(recipe: Recipe) -> None:
    rows, concurrency = (10_000, 6) if IS_FULL else (200, 2)
    with Service(recipe) as service, service.broker(), ExitStack() as workers:
        insert = f"INSERT INTO {recipe.jobs} (order_id, attempts, due_at) SELECT generate_series(1, {rows}), 0, now()"
        service.database.execute(insert)
        with service.database.gate():
            workers.enter_context(service.workers(concurrency))
            wait_until("a job in each process", lambda: service.blocked() == concurrency, JOB_TIMEOUT)
            assert service.database.count(f"{recipe.jobs} WHERE attempts > 0") == concurrency
            assert set(wait_until("a waiting message", service.queued_tasks)) == {"send_due_receipts"}
        service.wait_for_jobs()
        assert sorted(service.emails()) == list(range(1, rows + 1))
