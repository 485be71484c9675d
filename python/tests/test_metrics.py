"""The figures that alerts rely on."""

import os
import re
from pathlib import Path

import pytest

from tests.support.faults import holding, kill
from tests.support.harness import PACKAGE, Database, Server, in_background, is_replay, unique, wait_until
from tests.support.processes import run

ORDER = {"items": [{"sku": "book", "qty": 1}], "amount": "12.00", "currency": "EUR"}


def test_counters_of_alerts_start_at_zero(server: Server) -> None:
    server.post("/at-most-once", unique(), "return 201")
    assert 'oncekey_problems_total{code="key-reused",route="/at-most-once"}' in server.client.get("/metrics").text


def test_example_counts_all_workers_and_forgets_a_killed_one(database: Database, tmp_path: Path) -> None:
    command = ["uvicorn", "main:app", "--fd", "{fd}", "--workers", "2"]
    path = os.pathsep.join(map(str, [PACKAGE, PACKAGE.parent / "examples/fastapi"]))
    with Server(database, command, {"PYTHONPATH": path, "PROMETHEUS_MULTIPROC_DIR": str(tmp_path)}) as server:

        def place_order() -> int:
            headers = {"X-Account-Id": "alice", "Idempotency-Key": unique()}
            return server.client.post("/orders", json=ORDER, headers=headers).status_code

        wait_until("both workers", lambda: server.log().count("Application startup complete") == 2)
        assert [place_order() for _ in range(10)] == [201] * 10
        assert {server.metric("oncekey_requests_total", outcome="executed") for _ in range(10)} == {10}

        with holding(database, "LOCK TABLE orders IN SHARE MODE") as wait_for_statement:
            in_background(place_order)
            wait_for_statement()
            assert server.metric("oncekey_executions_in_flight") == 1
            for worker in re.findall(r"Started server process \[(\d+)\]", server.log()):
                kill(int(worker))
        wait_until("the gauge", lambda: server.metric("oncekey_executions_in_flight") == 0)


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
