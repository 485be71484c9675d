//! Claims with a lease, which are committed first and finished in a later transaction.

use std::sync::Arc;

use http::HeaderMap;
use oncekey_core::{OperationId, RecordedResponse};
use oncekey_store::encryption::PlaintextPolicy;
use oncekey_store::{ActionResult, Cause, Filter, Resolution, State, StoreHandle};
use oncekey_testkit::store::{Actions as _, samples};
use tokio_postgres::error::SqlState;

use super::{ISOLATION_LEVELS, Shop, TARGETS, claim_call, complete};
use crate::fixture::{OLD_KEY, SqlClient, Target, keys, open_with_server_clock};

pub(super) const FIRST: &str = "'11111111-1111-4111-8111-111111111111'";
pub(super) const SECOND: &str = "'22222222-2222-4222-8222-222222222222'";
const NOT_CURRENT: &SqlState = &SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE;

/// Lets a test use a token again.
const FORGET_ABANDONED: &str = "DELETE FROM oncekey.idempotency_abandoned";

pub(super) fn operation_id(key: &str) -> String {
    format!("oncekey._operation_id('default', 'acc-1', '{key}')")
}

pub(super) fn lease_call(key: &str, request: &str, token: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('{request}'), lease => '1 hour', token => {token})")
}

pub(super) fn resumable_call(key: &str, token: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('order'), lease => '1 hour', token => {token}, resumable => true)")
}

/// `arguments` follow the lease, starting with the token.
pub(super) fn resume_call(key: &str, arguments: &str) -> String {
    format!("oncekey._resume({}, sha256('order'), '1 hour', {arguments})", operation_id(key))
}

fn lookup_call(key: &str, request: &str) -> String {
    format!("oncekey._lookup({}, sha256('{request}'))", operation_id(key))
}

fn abandon_call(key: &str, token: &str) -> String {
    format!("oncekey._abandon({}, {token})", operation_id(key))
}

impl SqlClient {
    /// Asserts that a call grants a claim, and returns the claim as an SQL literal.
    pub(super) async fn granted(&self, call: &str) -> String {
        let row = self.row(&format!("SELECT result, quote_literal(claim) FROM {call}")).await;
        assert_eq!(row.get::<_, &str>(0), "claimed", "{call}");
        row.get(1)
    }

    pub(super) async fn lease(&self, key: &str) -> String {
        self.granted(&lease_call(key, "order", FIRST)).await
    }

    pub(super) async fn assert_result(&self, call: &str, expected: &str) {
        assert_eq!(self.row(&format!("SELECT result FROM {call}")).await.get::<_, &str>(0), expected, "{call}");
    }

    pub(super) async fn assert_record(&self, key: &str, condition: &str) {
        self.assert(&format!("{condition} FROM oncekey.idempotency_keys WHERE idempotency_key = '{key}'")).await;
    }

    /// Moves a record into the past, as if `time` had passed.
    pub(super) async fn pass(&self, key: &str, time: &str) {
        let columns = ["created_at", "started_at", "deadline", "completed_at", "expires_at"];
        let changes = columns.map(|column| format!("{column} = {column} - interval '{time}'")).join(", ");
        self.execute(&format!("UPDATE oncekey.idempotency_keys SET {changes} WHERE idempotency_key = '{key}'")).await;
    }

    /// Makes a claim whose lease has passed.
    pub(super) async fn lose(&self, key: &str) -> String {
        let claim = self.lease(key).await;
        self.pass(key, "1 hour").await;
        claim
    }

    /// Like `lose`, for a resumable operation. Its first token is `FIRST`.
    pub(super) async fn lose_resumable(&self, key: &str) -> String {
        let claim = self.granted(&resumable_call(key, FIRST)).await;
        self.pass(key, "1 hour").await;
        claim
    }
}

#[tokio::test]
async fn only_the_holder_finishes_a_committed_claim() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (holder, other) = (shop.connect().await, shop.connect().await);
        for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
            holder.begin(isolation).await;
            let claim = holder.lease(key).await;
            holder.execute("COMMIT").await;

            let other_token = format!("'lease:' || {} || ':' || {SECOND}", operation_id(key));
            for forged in [&other_token, &format!("'sql:' || {}", operation_id(key))] {
                other.assert_error(&complete(forged), NOT_CURRENT).await;
                other.assert_error(&format!("SELECT oncekey.release({forged})"), NOT_CURRENT).await;
            }
            other.assert(&format!("NOT oncekey.finish({other_token}, 'failed')")).await;
            assert_eq!(other.claim(key).await, "in_progress");

            holder.begin(isolation).await;
            holder.execute(&format!("SELECT oncekey.release({claim}); COMMIT")).await;
            let claim = other.granted(&lease_call(key, "another order", SECOND)).await;
            other.begin(isolation).await;
            other.execute(&format!("{}; COMMIT", complete(&claim))).await;
            other.assert_error(&format!("SELECT oncekey.release({claim})"), NOT_CURRENT).await;
            holder.assert(&format!("body = 'order' FROM {}", claim_call(key, "another order"))).await;
        }
    }
}

#[tokio::test]
async fn unacknowledged_calls_can_be_repeated() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let claim = db.granted(&resumable_call("k", FIRST)).await;
    assert_eq!(db.lease("k").await, claim);
    db.assert_result(&lease_call("k", "order", SECOND), "in_progress").await;
    db.assert_result(&lease_call("k", "another order", FIRST), "key_reused").await;
    db.pass("k", "1 hour").await;
    db.assert_result(&lease_call("k", "order", FIRST), "unknown").await;

    let resumed = db.granted(&resume_call("k", SECOND)).await;
    assert_eq!(db.granted(&resume_call("k", SECOND)).await, resumed);
    db.assert_record("k", "attempts = 2").await;
    db.assert(&format!("oncekey.finish({resumed}, 'unknown')")).await;
    db.assert_result(&resume_call("k", SECOND), "unknown").await;

    for body in ["first", "second"] {
        db.assert(&format!("oncekey.finish({resumed}, 'completed', 201, '{{}}', '{body}')")).await;
    }
    db.assert(&format!("body = 'first' FROM {}", claim_call("k", "order"))).await;
}

#[tokio::test]
async fn every_caller_honors_all_four_states() {
    // The arguments of `finish`, and the results for the same request and for another one.
    let states = [
        (None, "in_progress", "key_reused"),
        (Some("'completed', 201, '{}', 'order'"), "completed", "key_reused"),
        (Some("'failed'"), "claimed", "key_reused"),
        (Some("'unknown'"), "unknown", "key_reused"),
        (Some("'released'"), "claimed", "claimed"),
    ];
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let db = shop.connect().await;
        for (index, (outcome, same, other)) in states.into_iter().enumerate() {
            let key = index.to_string();
            let claim = db.lease(&key).await;
            if let Some(outcome) = outcome {
                db.assert(&format!("oncekey.finish({claim}, {outcome})")).await;
            }
            for (request, expected) in [("order", same), ("another order", other)] {
                db.assert_result(&lookup_call(&key, request), &expected.replace("claimed", "free")).await;
                for isolation in ISOLATION_LEVELS {
                    for call in [claim_call(&key, request), lease_call(&key, request, SECOND)] {
                        db.begin(isolation).await;
                        db.assert_result(&call, expected).await;
                        db.execute("ROLLBACK").await;
                    }
                }
            }
        }
    }
}

#[tokio::test]
async fn open_transaction_blocks_both_kinds_of_claim() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    for call in [claim_call("k", "order"), lease_call("k", "order", FIRST)] {
        first.begin("READ COMMITTED").await;
        first.granted(&call).await;
        for call in [claim_call("k", "order"), lease_call("k", "order", FIRST), lookup_call("k", "order")] {
            second.assert_result(&call, "in_progress").await;
        }
        first.execute("ROLLBACK").await;
        second.assert_result(&lookup_call("k", "order"), "free").await;
    }
}

#[tokio::test]
async fn duplicate_learns_the_age_and_the_rest_of_a_committed_lease() {
    const NO_TIMES: &str = "claim_age_seconds IS NULL AND lease_left_seconds IS NULL";
    let shop = Shop::open(Target::Postgres15).await;
    let (db, open) = (shop.connect().await, shop.connect().await);
    db.lose_resumable("resumed").await;
    db.granted(&resume_call("resumed", SECOND)).await;
    db.assert(&format!("{NO_TIMES} FROM {}", lease_call("first", "order", FIRST))).await;
    for key in ["first", "resumed"] {
        db.pass(key, "10 minutes").await;
        let times = "claim_age_seconds BETWEEN 600 AND 900 AND round(claim_age_seconds + lease_left_seconds) = 3600";
        for call in [claim_call, lookup_call] {
            db.assert(&format!("{times} FROM {}", call(key, "order"))).await;
            db.assert(&format!("{NO_TIMES} FROM {}", call(key, "another order"))).await;
        }
    }

    db.lose("lost").await;
    db.assert(&format!("oncekey.finish({}, 'failed')", db.lease("replaced").await)).await;
    open.begin("READ COMMITTED").await;
    open.place_order("open").await;
    open.place_order("replaced").await;
    for (key, result) in [("lost", "unknown"), ("open", "in_progress"), ("replaced", "in_progress")] {
        for call in [claim_call, lookup_call] {
            db.assert(&format!("result = '{result}' AND {NO_TIMES} FROM {}", call(key, "order"))).await;
        }
    }
}

#[tokio::test]
async fn finish_records_cookies_and_responses_without_a_body() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let claim = db.lease("k").await;
    db.assert(&format!(r#"oncekey.finish({claim}, 'completed', 201, '{{"Set-Cookie": "a", "Date": "b"}}')"#)).await;
    for call in [claim_call("k", "order"), lookup_call("k", "order")] {
        let replay = r#"(result, status, headers) = ('completed', 201, '{"set-cookie": "a"}') AND body IS NULL"#;
        db.assert(&format!("{replay} FROM {call}")).await;
    }
}

#[tokio::test]
async fn late_completion_is_accepted_until_the_claim_is_replaced() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (key, meanwhile, is_accepted) in [
        ("lapsed", "SELECT".to_owned(), true),
        ("swept", "SELECT oncekey.sweep()".to_owned(), true),
        ("resumed", format!("SELECT {}", resume_call("resumed", SECOND)), false),
    ] {
        let claim = if is_accepted { db.lose(key).await } else { db.lose_resumable(key).await };
        db.execute(&meanwhile).await;
        db.assert(&format!("oncekey.finish({claim}, 'completed', 201, '{{}}', 'late') = {is_accepted}")).await;
        assert_eq!(db.claim(key).await, if is_accepted { "completed" } else { "in_progress" }, "{key}");
    }
}

#[tokio::test]
async fn resume_needs_an_unknown_record_within_the_window() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (db, rival) = (shop.connect().await, shop.connect().await);
        for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
            let call = resume_call(key, SECOND);
            db.assert_result(&call, "in_progress").await;
            db.granted(&resumable_call(key, FIRST)).await;
            db.assert_result(&call, "in_progress").await;
            db.pass(key, "22 hours").await;
            db.assert_result(&call.replace("'order'", "'another order'"), "in_progress").await;
            db.assert_result(&resume_call(key, "retry_window => '21 hours'"), "unknown").await;

            db.begin(isolation).await;
            db.granted(&call).await;
            rival.assert_result(&resume_call(key, "gen_random_uuid()"), "in_progress").await;
            db.execute("COMMIT").await;
            rival.assert_result(&resume_call(key, "gen_random_uuid()"), "in_progress").await;
            db.assert_record(key, "(attempts, cause) = (2, 'owner lost')").await;

            // The window starts with the first attempt, not with the latest.
            db.pass(key, "1 hour").await;
            db.assert_result(&resume_call(key, "gen_random_uuid()"), "unknown").await;
            db.granted(&resume_call(key, "retry_window => '24 hours'")).await;
        }
    }
}

#[tokio::test]
async fn stale_snapshot_never_resumes_a_completed_operation() {
    let shop = Shop::open(Target::Postgres15).await;
    let (holder, late) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        let claim = holder.lose_resumable(key).await;
        late.begin(isolation).await;
        assert_eq!(late.claim(key).await, "unknown");
        holder.execute(&complete(&claim)).await;
        let call = resume_call(key, SECOND);
        if isolation == "READ COMMITTED" {
            late.assert_result(&call, "in_progress").await;
        } else {
            late.assert_error(&format!("SELECT {call}"), &SqlState::T_R_SERIALIZATION_FAILURE).await;
        }
        late.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn abandon_fails_while_the_claim_may_still_commit() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (lost, db) = (shop.connect().await, shop.connect().await);
        lost.begin("READ COMMITTED").await;
        lost.lease("k").await;
        db.assert(&format!("NOT {}", abandon_call("k", FIRST))).await;
        lost.execute("COMMIT").await;

        db.assert(&abandon_call("k", SECOND)).await;
        assert_eq!(db.claim("k").await, "in_progress", "another token changes nothing");
        db.assert(&abandon_call("k", FIRST)).await;
        db.assert_rows(0, 0).await;
    }
}

#[tokio::test]
async fn abandon_never_forgets_an_earlier_attempt() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.lose("k").await;
    db.execute(&format!("SELECT oncekey.sweep(); SELECT {}", abandon_call("k", FIRST))).await;
    db.assert_rows(0, 0).await;

    db.execute(FORGET_ABANDONED).await;
    db.lose_resumable("k").await;
    let resumed = db.granted(&resume_call("k", SECOND)).await;
    for _ in 0..2 {
        db.assert(&abandon_call("k", SECOND)).await;
        db.assert_record("k", "(state, attempts) = ('unknown', 1)").await;
    }
    db.assert_error(&complete(&resumed), NOT_CURRENT).await;

    db.execute(FORGET_ABANDONED).await;
    db.granted(&resume_call("k", SECOND)).await;
    db.pass("k", "1 hour").await;
    db.execute(&format!("SELECT oncekey.sweep(); SELECT {}", abandon_call("k", SECOND))).await;
    assert_eq!(db.claim("k").await, "unknown");
}

/// Under autocommit, the client cannot hold the commit back, so a claim that it gave up on may still arrive.
#[tokio::test]
async fn claim_that_arrives_after_its_abandonment_is_not_granted() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let late = shop.connect().await;
    for isolation in ISOLATION_LEVELS {
        db.execute(FORGET_ABANDONED).await;
        late.begin(isolation).await;
        late.execute("SELECT FROM orders").await;
        db.assert(&abandon_call("k", SECOND)).await;
        late.assert(&format!("result = 'in_progress' FROM {}", lease_call("k", "order", SECOND))).await;
        late.execute("COMMIT").await;
    }
    db.assert_rows(0, 0).await;
    db.lose_resumable("k").await;
    db.assert(&format!("result = 'in_progress' FROM {}", resume_call("k", SECOND))).await;

    db.execute("UPDATE oncekey.idempotency_abandoned SET expires_at = now()").await;
    db.assert(&abandon_call("other", FIRST)).await;
    db.assert("count(*) = 1 FROM oncekey.idempotency_abandoned").await;
}

#[tokio::test]
async fn sweep_and_stats_follow_the_lease() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let db = shop.connect().await;
        db.lease("live").await;
        db.pass("live", "10 minutes").await;
        db.lose("lost").await;
        db.assert(&format!("oncekey.finish({}, 'failed')", db.lease("failed").await)).await;
        let figures = "(open_claims, unknown_records, failed_records)";
        for _ in ["before a sweep", "after it"] {
            let age = "oldest_claim_age_seconds BETWEEN 600 AND 900";
            db.assert(&format!("{figures} = (1, 1, 1) AND {age} FROM oncekey._stats()")).await;
            db.assert(&format!("{figures} = (0, 0, 0) FROM oncekey._stats('other')")).await;
            db.assert("oncekey.sweep() = 0").await;
        }
        db.assert_record("live", "state = 'processing'").await;
        db.assert_record("lost", "(state, cause) = ('unknown', 'owner lost')").await;

        // An unknown record expires, whether or not a sweep has marked it.
        for key in ["live", "lost"] {
            db.pass(key, "31 days").await;
            db.assert_result(&lookup_call(key, "another order"), "free").await;
        }
        db.assert("oncekey.sweep() = 2").await;
    }
}

/// Returns the ID of the only record in the store.
pub(super) async fn only_id(store: &StoreHandle) -> OperationId {
    store.list(&Filter::default(), None, 1).await.expect("list").records[0].record.identity.id()
}

#[tokio::test]
async fn store_treats_a_claim_as_live_until_its_deadline() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, store) = (shop.connect().await, open_with_server_clock(&shop.url).await);
    db.lease("k").await;
    let id = only_id(&store).await;
    let has_leases = async || store.backend().transfer().unwrap().copy_status().await.unwrap().has_leases;
    let counts = async || {
        let records = store.stats().await.unwrap().stats.records;
        (records["processing"], records["unknown"])
    };
    let sweep = async || store.sweep(store.now().await.unwrap(), 10).await.unwrap().marked_unknown;

    assert_eq!((counts().await, has_leases().await, sweep().await), ((1, 0), true, 0));
    assert_eq!(store.purge(id).await.unwrap(), ActionResult::Live);
    assert_eq!(store.resolve(id, Resolution::Failed).await.unwrap(), ActionResult::NotUnknown(State::Processing));
    // A record that cannot be decoded is protected only by the statement's own condition.
    db.execute("UPDATE oncekey.idempotency_keys SET recipe = 'corrupt'").await;
    assert_eq!(store.purge(id).await.unwrap(), ActionResult::Live);
    db.execute("UPDATE oncekey.idempotency_keys SET recipe = 'v3'").await;

    db.pass("k", "1 hour").await;
    assert_eq!((counts().await, has_leases().await, sweep().await), ((0, 1), false, 1));
    assert_eq!(store.get(id).await.unwrap().expect("record").record.cause, Some(Cause::OwnerLost));
}

#[tokio::test]
async fn resolved_response_is_replayed_without_encryption_or_trailers() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, store) = (shop.connect().await, open_with_server_clock(&shop.url).await);
    let store = store.with_encryption(keys(&[OLD_KEY]), PlaintextPolicy::Allow);
    let trailers = HeaderMap::from_iter([("x-checksum".parse().unwrap(), "1".parse().unwrap())]);
    let claim = db.lose("k").await;
    let response = Arc::new(RecordedResponse { trailers, ..(*samples::response("resolved")).clone() });
    let resolution = Resolution::Completed { response, token: samples::token() };
    assert_eq!(store.resolve(only_id(&store).await, resolution).await.unwrap(), ActionResult::Done);

    db.assert_error(&complete(&claim), NOT_CURRENT).await;
    for call in [claim_call("k", "order"), lookup_call("k", "order")] {
        let replay = r#"('completed', 201, '{"content-type": "text/plain"}', 'resolved')"#;
        db.assert(&format!("(result, status, headers, body) = {replay} FROM {call}")).await;
    }
}
