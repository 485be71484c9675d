//! Connections are closed by `pg_terminate_backend`, as in a failover: just before a claim
//! or outcome commits.
//!
//! The gateway must retry the interrupted write, so that each key executes once and its outcome is
//! recorded.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::wait_until;

use crate::faults::fixture::Fixture;
use crate::faults::history::Stats;
use crate::server::database;

/// Returns a fixture and its database name.
async fn new_fixture() -> (Fixture, String) {
    let database = database().await;
    let fixture = Fixture::on_store(POSTGRES_15.url(&database)).await;
    (fixture, database)
}

/// Locks the table, terminates the first blocked writer and unlocks. The pattern excludes background
/// writes (replay counts and sweeps): if one of them blocked first, it would be terminated instead of
/// the write under test.
const TERMINATE_BLOCKED_WRITER: &str = "BEGIN; LOCK TABLE oncekey.idempotency_keys IN SHARE MODE; DO $$ BEGIN \
    WHILE NOT EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) \
        WHERE relation = 'oncekey.idempotency_keys'::regclass AND NOT granted AND datname = current_database() \
        AND CASE WHEN query ~ 'SET replays = k.replays|FROM lapsed|USING expired' THEN FALSE ELSE pg_terminate_backend(pid) END) \
    LOOP PERFORM pg_sleep(0.005); PERFORM pg_stat_clear_snapshot(); END LOOP; END $$; COMMIT";

/// Waits until `TERMINATE_BLOCKED_WRITER` holds its lock.
const WAIT_FOR_LOCK: &str = "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks \
    WHERE relation = 'oncekey.idempotency_keys'::regclass \
    AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
    AND mode = 'ShareLock' AND granted) LOOP PERFORM pg_sleep(0.005); END LOOP; END $$";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Write {
    Claim,
    Outcome,
}

/// Terminates the connection before `write` commits.
async fn terminate_before_commit(write: Write) -> Result<Stats, String> {
    let (fixture, database) = new_fixture().await;
    let builder = fixture.gateway().set("node_lease", "1m").set("record_timeout", "1s");
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    // Make the gateway prepare its statements with another key. If it lost the connection while
    // preparing, it would know that nothing was written, and this test needs it to be unsure.
    for _ in 0..2 {
        fixture.send(gateway_a.address, "warm-up", &[]).await;
    }
    let terminate =
        async { POSTGRES_15.execute(&database, TERMINATE_BLOCKED_WRITER).await.expect("terminate connection") };
    let locked = async { POSTGRES_15.execute(&database, WAIT_FOR_LOCK).await.expect("table should be locked") };
    // The upstream holds its response until this gate opens, which delays the outcome write.
    let script = [("x-test-gate", "response")];
    if write == Write::Claim {
        fixture.upstream.open_gate("response");
        let claim = async {
            locked.await;
            // A lock timeout results in 503, so retry.
            let retry = async || {
                fixture.send(gateway_a.address, "key", &script).await.filter(|response| response.status != 503)
            };
            wait_until("the claim to succeed", retry).await;
        };
        tokio::join!(terminate, claim);
    } else {
        let record = async {
            // The first execution was `warm-up`. The second shows that the claim of `key` has committed.
            fixture.upstream.wait_for_requests(2).await;
            tokio::join!(terminate, async {
                locked.await;
                fixture.upstream.open_gate("response");
            });
        };
        tokio::join!(fixture.send(gateway_a.address, "key", &script), record);
    }
    join_all((0..2).map(|_| fixture.send(gateway_b.address, "key", &[]))).await;
    fixture.check(&fixture.records())?.all_completed()
}

#[tokio::test]
async fn terminated_write_is_retried() {
    for write in [Write::Claim, Write::Outcome] {
        let stats = terminate_before_commit(write).await.expect("history should be consistent");
        assert_eq!((stats.executions, stats.completed), (2, 2), "{write:?}");
    }
}
