//! `_claim_or_replay`, `_reserve` and `_record`, with which the libraries claim most keys.

use tokio_postgres::error::SqlState;

use crate::calls::{
    FIRST, GRANTED, NO_OUTCOME, STALE_CLAIM, claim_call, claim_or_replay_call, lease_call, lookup_call, operation_id,
    record_call, reserve_call,
};
use crate::fixture::{Shop, Target, test_each_target};
use crate::records::{Effect, State, is_time_of_call};

/// Returns each fast way to claim the key `k`.
fn fast_calls(request: &str) -> [String; 3] {
    [
        claim_or_replay_call("k", request, "NULL"),
        claim_or_replay_call("k", request, "'1 hour'"),
        reserve_call("k", request),
    ]
}

test_each_target!(only_a_stored_response_to_the_same_request_is_replayed);
async fn only_a_stored_response_to_the_same_request_is_replayed(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    for state in State::ALL.into_iter().filter(|state| *state != State::Absent) {
        db.reset(state).await;
        let replay = match state {
            State::Completed => "1 201 stored\n\nk".to_owned(),
            State::Value => format!("1 202 stored\noncekey-value:{}\n\nk", FIRST.trim_matches('\'')),
            _ => String::new(),
        };
        for (request, expected) in [("order", replay.as_str()), ("another order", "")] {
            for call in fast_calls(request) {
                let Effect { answer, changes } = db.effect(&format!("convert_from({call}, 'UTF8')")).await;
                assert_eq!((&*answer, &*changes), (expected, ""), "{state:?}: {call}");
            }
        }
    }
}

#[tokio::test]
async fn every_way_to_claim_a_key_excludes_every_other() {
    let shop = Shop::open(Target::Postgres15).await;
    let (holder, other) = (shop.connect().await, shop.connect().await);
    let mut claims = fast_calls("order").map(|call| format!("{call} = {GRANTED}")).to_vec();
    claims.push(format!("result = 'claimed' FROM {}", claim_call("k", "order")));
    for held in &claims {
        holder.begin("READ COMMITTED").await;
        holder.assert(held).await;
        for claim in &claims {
            assert_eq!(other.effect(claim).await.answer, "false", "{held}: {claim}");
        }
        other.assert_result(&lookup_call("k", "order"), "in_progress").await;
        let unrelated = format!("{} = {GRANTED}", reserve_call("unrelated", "order"));
        assert_eq!(other.effect(&unrelated).await.answer, "true", "{held}");
        holder.execute("ROLLBACK").await;
        assert_eq!(other.effect(held).await.answer, "true", "{held}");
    }
}

#[tokio::test]
async fn concurrent_retries_all_get_the_replay() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.commit_order("k").await;
    for db in [&first, &second] {
        db.begin("READ COMMITTED").await;
        for call in fast_calls("order") {
            db.assert(&format!("{call} LIKE '%order'")).await;
        }
        // The first retry's `_reserve` still holds the key's lock.
        for call in [claim_call("k", "order"), lookup_call("k", "order")] {
            db.assert_result(&call, "completed").await;
        }
    }
}

#[tokio::test]
async fn stale_snapshot_is_left_to_claim() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, late) = (shop.connect().await, shop.connect().await);
    for isolation in ["REPEATABLE READ", "SERIALIZABLE"] {
        first.reset(State::Absent).await;
        late.begin(isolation).await;
        late.execute("SELECT FROM orders").await;
        first.commit_order("k").await;
        for call in fast_calls("order") {
            late.assert(&format!("{call} = ''")).await;
        }
        late.execute("COMMIT").await;
    }
}

/// The handler would run, for example on a standby, although its response could never be recorded.
#[tokio::test]
async fn read_only_transaction_gets_no_reservation() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN READ ONLY").await;
    db.assert(&format!("{} = ''", reserve_call("k", "order"))).await;
}

test_each_target!(writes_commit_only_with_the_record);
async fn writes_commit_only_with_the_record(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    let complete = format!("oncekey._complete_raw({}, NULL, 201, '', 'order')", operation_id("claimed"));
    for (key, claim, record) in [
        ("claimed", claim_or_replay_call("claimed", "order", "NULL"), complete),
        ("reserved", reserve_call("reserved", "order"), format!("{} = {GRANTED}", record_call("reserved"))),
    ] {
        let work = format!("BEGIN; SELECT {claim}; INSERT INTO orders VALUES ('{key}')");
        for commit in ["COMMIT", "COMMIT AND CHAIN"] {
            db.execute(&work).await;
            db.assert_error(commit, NO_OUTCOME).await;
            db.execute("ROLLBACK").await;
        }
        db.execute(&work).await;
        db.assert(&record).await;
        db.execute("COMMIT").await;
        db.assert(&format!("body = 'order' FROM {}", claim_call(key, "order"))).await;
    }
    db.assert_rows(2, 2).await;
}

/// The caller may already have sent `COMMIT`, so only an error keeps its writes from committing.
#[tokio::test]
async fn record_that_cannot_be_inserted_is_an_error() {
    const SKIP_ROWS: &str = "
        CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
        CREATE TRIGGER skip BEFORE INSERT ON oncekey.idempotency_keys FOR EACH ROW EXECUTE FUNCTION skip()";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (mistake, code) in [
        ("ROLLBACK; BEGIN", &SqlState::INVALID_CURSOR_NAME),
        (&format!("SELECT {}", lease_call("k", "order", FIRST)), &SqlState::UNIQUE_VIOLATION),
        (SKIP_ROWS, STALE_CLAIM),
    ] {
        db.execute(&format!("BEGIN; SELECT {}; {mistake}", reserve_call("k", "order"))).await;
        db.assert_error(&format!("SELECT {}", record_call("k")), code).await;
        db.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn every_path_leaves_the_same_record() {
    const ID: &str = "oncekey._operation_id('shop', 'acc-1', 'k')";
    const REQUEST: &str = "scope => 'acc-1', key => 'k', fingerprint => sha256('order'), ttl => '3 hours', \
        namespace => 'shop', route => '/orders/*', method => 'PUT', path => '/orders/7', recipe => 'v3 ignore=/at'";
    const OPTIONS: &str = "idle_timeout => '1h', lease => NULL, token => gen_random_uuid(), unknown_ttl => '30 days'";
    const RESPONSE: &str = r"402, E'link:/a\n', 'declined'";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let complete = format!("_complete_raw({ID}, NULL, {RESPONSE})");
    let record = format!("_record({ID}, {RESPONSE}, {REQUEST})");
    for (number, isolation, claim, end) in [
        (1, "READ COMMITTED", format!("claim({REQUEST})"), &complete),
        (2, "SERIALIZABLE", format!("claim({REQUEST})"), &complete),
        (3, "READ COMMITTED", format!("_claim_or_replay({REQUEST}, {OPTIONS})"), &complete),
        (4, "READ COMMITTED", format!("_reserve({ID}, sha256('order'), 'shop', '1h')"), &record),
    ] {
        db.begin(isolation).await;
        db.execute(&format!("SELECT oncekey.{claim}")).await;
        db.execute(&format!("SELECT oncekey.{end}")).await;
        let columns = [
            &format!("(id, claim_no) = ({ID}, {number})"),
            "(namespace, scope_source, scope) = ('shop', 'sql', 'acc-1')",
            "(fingerprint, oncekey._recipe(id)) = (sha256('order'), 'v3 ignore=/at')",
            "(route, method, path) = ('/orders/*', 'PUT', '/orders/7')",
            "(state, attempts, transactional) = ('completed', 1, true)",
            "length(token) = 16 AND owner = decode(repeat('00', 16), 'hex')",
            "(claim_ttl_micros, ttl_micros, unknown_ttl_micros) = (0, 3 * 3600e6, 30 * 24 * 3600e6)",
            "created_at = started_at AND deadline = started_at AND started_at BETWEEN now() AND completed_at",
            &is_time_of_call("completed_at"),
            "expires_at - completed_at BETWEEN '3 hours' AND '3 hours 1 second'",
            r"(response_status, response_head, response_body) = (402, E'1 402 stored\nlink:/a\n\n', 'declined')",
            "num_nonnulls(cause, first_token, reported, replays) = 0",
        ];
        db.assert_columns("k", &columns).await;
        db.execute("ROLLBACK").await;
    }
}
