//! The results of `oncekey.claim`, at each isolation level.

use tokio::task::JoinSet;
use tokio_postgres::error::SqlState;

use crate::calls::{FIRST, SECOND, claim_call, complete, lease_call, lookup_call};
use crate::fixture::{ISOLATION_LEVELS, Shop, Target, test_each_target};
use crate::records::State;

const NO_RESPONSE: &str = "num_nonnulls(status, headers, body) = 0";

test_each_target!(result_depends_on_the_record_and_the_fingerprint);
async fn result_depends_on_the_record_and_the_fingerprint(target: Target) {
    let shop = Shop::open(target).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        let expect = async |request, condition: &str| {
            second.begin(isolation).await;
            let call = claim_call(key, request);
            second.assert(&format!("{condition} AND claim IS NULL AND operation_id IS NOT NULL FROM {call}")).await;
            second.execute("COMMIT").await;
        };
        first.begin(isolation).await;
        let claim = first.place_order(key).await;
        assert_eq!(first.claim(key).await, "in_progress", "a transaction gets its own claim only once");
        for step in ["", &complete(&claim)] {
            first.execute(step).await;
            for request in ["order", "another order"] {
                expect(request, &format!("result = 'in_progress' AND {NO_RESPONSE}")).await;
            }
        }
        first.execute("COMMIT").await;
        let replay = r#"('completed', 201, '{"content-type": "text/plain"}', 'order')"#;
        expect("order", &format!("(result, status, headers, body) = {replay}")).await;
        expect("another order", &format!("result = 'key_reused' AND {NO_RESPONSE}")).await;
    }
    first.assert_rows(3, 3).await;
}

test_each_target!(scopes_and_namespaces_have_their_own_keys);
async fn scopes_and_namespaces_have_their_own_keys(target: Target) {
    let shop = Shop::open(target).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.begin("READ COMMITTED").await;
    first.place_order("k").await;
    second.begin("READ COMMITTED").await;
    for arguments in [
        "'acc-2', 'k', sha256('order')",
        "'acc-1', 'K', sha256('order')",
        "'acc-', '1k', sha256('order')",
        "'acc-1', 'k', sha256('order'), namespace => 'other'",
    ] {
        second.assert(&format!("result = 'claimed' AND {NO_RESPONSE} FROM oncekey.claim({arguments})")).await;
    }
}

test_each_target!(replay_takes_no_lock_and_writes_nothing);
async fn replay_takes_no_lock_and_writes_nothing(target: Target) {
    let shop = Shop::open(target).await;
    let (db, other) = (shop.connect().await, shop.connect().await);
    db.commit_order("k").await;
    // A replay does not wait for the record's row lock either.
    other.execute("BEGIN; SELECT FROM oncekey.idempotency_keys FOR UPDATE").await;
    let is_reader = "pg_current_xact_id_if_assigned() IS NULL AND NOT EXISTS (SELECT FROM pg_locks \
        WHERE pid = pg_backend_pid() AND locktype <> 'virtualxid' AND mode NOT IN ('AccessShareLock', 'SIReadLock'))";
    for isolation in ISOLATION_LEVELS {
        db.begin(isolation).await;
        assert_eq!(db.claim("k").await, "completed");
        db.assert(is_reader).await;
        db.place_order("control").await;
        db.assert(&format!("NOT ({is_reader})")).await;
        db.execute("ROLLBACK").await;
    }
}

test_each_target!(expired_record_counts_as_absent);
async fn expired_record_counts_as_absent(target: Target) {
    let shop = Shop::open(target).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.commit_order("k").await;
    for isolation in ISOLATION_LEVELS {
        first.expire("k").await;
        first.begin(isolation).await;
        let call = claim_call("k", isolation);
        let claim: String = first.row(&format!("SELECT quote_literal(claim) FROM {call}")).await.get(0);
        second.begin(isolation).await;
        second.assert(&format!("result = 'in_progress' AND {NO_RESPONSE} FROM {}", claim_call("k", "order"))).await;
        second.execute("COMMIT").await;
        first.execute(&format!("SELECT oncekey.complete_text({claim}, 200, '{{}}', '{isolation}'); COMMIT")).await;
        second.assert(&format!("result = 'completed' AND body = '{isolation}' FROM {call}")).await;
    }
}

#[tokio::test]
async fn record_lasts_for_its_ttl_after_slow_work() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (key, ttl) in [("within-the-margin", "48 hours"), ("beyond-it", "1 second")] {
        let call = format!("oncekey.claim('acc-1', '{key}', sha256(''), '{ttl}')");
        let work = format!("{call} AS claimed, pg_sleep(0.01 * length(claimed.result) / 7)");
        db.execute(&format!("{} FROM {work}", complete("claim"))).await;
        let lifetime = format!("expires_at - completed_at - '{ttl}' BETWEEN '0' AND '1 second'");
        db.assert(&format!("{lifetime} FROM oncekey.idempotency_keys WHERE idempotency_key = '{key}'")).await;
    }
}

test_each_target!(claim_and_sweep_do_not_wait_for_each_other);
async fn claim_and_sweep_do_not_wait_for_each_other(target: Target) {
    let shop = Shop::open(target).await;
    let (db, sweeper) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        db.commit_order(key).await;
        db.expire(key).await;
        db.begin(isolation).await;
        db.place_order(key).await;
        sweeper.begin(isolation).await;
        sweeper.assert("oncekey.sweep() = 0").await;
        db.execute("ROLLBACK").await;

        sweeper.assert("oncekey.sweep() = 1").await;
        db.begin(isolation).await;
        assert_eq!(db.claim(key).await, "in_progress", "{isolation}");
        db.execute("COMMIT").await;
        sweeper.execute("COMMIT").await;
        db.commit_order(key).await;
    }
}

test_each_target!(stale_snapshot_never_claims_a_completed_key);
async fn stale_snapshot_never_claims_a_completed_key(target: Target) {
    let shop = Shop::open(target).await;
    let (first, late) = (shop.connect().await, shop.connect().await);
    for (isolation, expected) in ISOLATION_LEVELS.into_iter().zip(["completed", "in_progress", "in_progress"]) {
        let key = isolation.replace(' ', "-");
        // The old snapshot has no record the first time, and an expired one the second time.
        for _ in 0..2 {
            late.begin(isolation).await;
            late.execute("SELECT FROM orders").await;
            first.commit_order(&key).await;
            assert_eq!(late.claim(&key).await, expected, "{isolation}");
            // The transaction is still usable, and the next one sees the record.
            late.execute("SELECT 1; COMMIT").await;
            assert_eq!(late.claim(&key).await, "completed");
            first.expire(&key).await;
        }
    }
}

test_each_target!(concurrent_duplicates_commit_once);
async fn concurrent_duplicates_commit_once(target: Target) {
    const KEYS: u32 = 20;
    for isolation in ISOLATION_LEVELS {
        let shop = Shop::open(target).await;
        let mut clients = JoinSet::new();
        for _ in 0..4 {
            let db = shop.connect().await;
            clients.spawn(async move {
                for key in 0..KEYS {
                    // Each client repeats the transaction until the key has a record.
                    let transaction = format!(
                        "BEGIN ISOLATION LEVEL {isolation}; \
                         WITH claimed AS (SELECT claim FROM {call} WHERE result = 'claimed'), \
                             placed AS (INSERT INTO orders SELECT '{key}' FROM claimed) \
                         {complete} FROM claimed; COMMIT",
                        call = claim_call(&key.to_string(), "order"),
                        complete = complete("claim")
                    );
                    let is_recorded = format!("SELECT FROM oncekey.idempotency_keys WHERE idempotency_key = '{key}'");
                    loop {
                        if let Err(error) = db.client.batch_execute(&transaction).await {
                            let conflict = (isolation, error.code());
                            assert_eq!(conflict, ("SERIALIZABLE", Some(&SqlState::T_R_SERIALIZATION_FAILURE)));
                            db.execute("ROLLBACK").await;
                        }
                        if db.row(&format!("SELECT EXISTS ({is_recorded})")).await.get(0) {
                            break;
                        }
                    }
                }
            });
        }
        clients.join_all().await;
        shop.connect().await.assert_rows(KEYS, KEYS).await;
    }
}

#[tokio::test]
async fn transaction_does_not_mistake_its_own_claim_for_a_lease() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    db.granted(&format!("oncekey.claim('acc-1', 'k', sha256('order'), token => {FIRST})")).await;
    for age in ["0", "3 days"] {
        db.pass("k", age).await;
        for call in [lease_call("k", "order", FIRST), claim_call("k", "another order"), lookup_call("k", "order")] {
            db.assert(&format!("result = 'in_progress' AND lease_left_seconds IS NULL FROM {call}")).await;
        }
    }
}

#[tokio::test]
async fn key_is_taken_until_its_record_expires() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, almost, before, after) in [
        (State::Running, "55 minutes", "in_progress", "unknown"),
        (State::Completed, "47 hours 55 minutes", "completed", "claimed"),
        (State::Lapsed, "719 hours 55 minutes", "unknown", "claimed"),
        (State::Swept, "719 hours 55 minutes", "unknown", "claimed"),
        (State::Unknown, "719 hours 55 minutes", "unknown", "claimed"),
    ] {
        // Stay in one transaction, whose start the functions must not take for the current time.
        db.execute("BEGIN").await;
        db.reset(state).await;
        for (time, expected) in [(almost, before), ("5 minutes", after)] {
            db.pass("k", time).await;
            db.assert_result(&lookup_call("k", "order"), &expected.replace("claimed", "free")).await;
            assert_eq!(db.claim("k").await, expected, "{state:?}");
        }
        db.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn only_a_failed_record_passes_on_its_age_and_attempts() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, age, history) in [
        (State::Failed, "1 hour", "attempts = 2 AND created_at < started_at - interval '1 hour'"),
        (State::Failed, "48 hours", "attempts = 1 AND created_at = started_at"),
        (State::Completed, "48 hours", "attempts = 1 AND created_at = started_at"),
    ] {
        db.reset(state).await;
        db.pass("k", age).await;
        db.granted(&lease_call("k", "order", SECOND)).await;
        db.assert_columns("k", &[history, "response_body IS NULL"]).await;
    }
}

/// A transaction with more than 64 subtransactions slows every session of the server.
#[tokio::test]
async fn claim_needs_no_subtransaction_at_read_committed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.begin("READ COMMITTED").await;
    db.place_order("k").await;
    db.assert_record("k", "xmin = pg_current_xact_id()::xid").await;
}

/// A response that arrives within the margin then changes no indexed column.
#[tokio::test]
async fn claim_sets_its_expiry_in_advance_with_a_margin() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    for (key, ttl, margin) in [("long", "48 hours", "1 second"), ("short", "10 seconds", "10 ms")] {
        db.granted(&format!("oncekey.claim('acc-1', '{key}', sha256(''), '{ttl}')")).await;
        db.assert_record(key, &format!("expires_at - started_at - '{ttl}' = '{margin}'")).await;
    }
}
