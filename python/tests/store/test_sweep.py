"""Deleting expired records. The tests in the repository's `sql` folder check which rows a sweep deletes."""

from tests.support.harness import Server, unique, wait_until


def test_expired_records_are_swept_without_traffic(tuned: Server) -> None:
    key = unique()
    tuned.post("/transactional", key, "insert order")
    tuned.database.pass_time(key, "49 hours")
    tuned.database.wait_for_record(key, None)
    wait_until("the counter", lambda: tuned.metric("oncekey_records_deleted_total") >= 1)
    wait_until("the gauges", lambda: tuned.metric("oncekey_store_size_bytes") and tuned.metric("oncekey_store_up"))
    assert tuned.metric("oncekey_build_info") == 1
