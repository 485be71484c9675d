//! The `oncekey.complete` function, and how the store treats the rows that it locks.
//!
//! On a transactional gateway route, the application receives the claim in a header and passes it to
//! this SQL function, which records the response in the application's own transaction. Here `db`
//! plays the application, and `store` plays the gateway.

use std::assert_matches;
use std::sync::Arc;

use http::{HeaderMap, HeaderName, HeaderValue};
use oncekey_core::RecordedResponse;
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::strip_reserved;
use oncekey_store::{
    ActionResult, ClaimRequest, Event, Outcome, State, StoreError, StoreHandle, SystemClock, claim_header,
};
use oncekey_testkit::TEST_TIMEOUT;
use oncekey_testkit::store::{Actions as _, existing_record, fenced, granted, samples, written};
use oncekey_testkit::with;

use crate::fixture::{SqlClient, StoreExt, Target, migrated, open_with_lock_timeout, retry_of};

// The SQLSTATE codes with which a call to `oncekey.complete` can fail.
const STALE_CLAIM: &str = "55000";
const SERIALIZATION_FAILURE: &str = "40001";
const INVALID_PARAMETER_VALUE: &str = "22023";

/// Opens the store and a connection that plays the application. The lock timeout is very long, so a
/// store write that wrongly waits for a lock fails the test instead of timing out unnoticed.
async fn setup(target: Target) -> (StoreHandle, SqlClient) {
    let url = &target.url(&migrated(target.server()).await);
    (open_with_lock_timeout(url, Arc::new(SystemClock), 10 * TEST_TIMEOUT).await, SqlClient::connect_to(url).await)
}

/// Grants a transactional claim. Its owner has no lease, so another claim can replace it at once.
async fn grant_transactional(store: &StoreHandle, key: &str) -> ClaimRequest {
    let claim = ClaimRequest { transactional: true, ..samples::claim_for(key) };
    granted(&store.claim(claim.clone()).await);
    claim
}

fn policy() -> RecordingPolicy {
    with!(RecordingPolicy::default(), max_response_size = 8, drop_headers = vec![HeaderName::from_static("x-secret")])
}

/// Returns the claim's header value as an SQL literal.
fn claim_literal(claim: &ClaimRequest) -> String {
    format!("'{}'", claim_header::encode(claim.identity.id(), claim.token, &policy()).to_str().expect("ASCII"))
}

/// Calls `oncekey.complete` and returns the SQLSTATE if it fails. The arguments are the claim, status,
/// headers and body, and optionally whether to allow a transaction that has written nothing.
async fn call(db: &SqlClient, arguments: &str) -> Result<(), String> {
    let result = db.client.batch_execute(&format!("SELECT oncekey.complete({arguments})")).await;
    result.map_err(|error| error.code().expect("server error").code().to_owned())
}

async fn complete(db: &SqlClient, claim: &ClaimRequest) -> Result<(), String> {
    call(db, &format!(r#"{}, 201, '{{"Content-Type": "text/plain"}}', 'order', true"#, claim_literal(claim))).await
}

#[tokio::test]
#[ignore = "needs PostgreSQL 18"]
async fn either_the_application_or_the_gateway_ends_an_attempt() {
    let (store, db) = setup(Target::Postgres18).await;
    let release = Outcome { event: Event::Release, response: None };
    for isolation in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] {
        // `SELECT 1` takes the transaction's snapshot before the gateway writes.
        let begin = format!("BEGIN ISOLATION LEVEL {isolation}; SELECT 1");
        for outcome in [samples::completed("other"), samples::failed(), samples::unknown(), release.clone()] {
            let key = format!("{isolation}-{:?}", outcome.event).replace(' ', "-");
            // The application finishes first, so the gateway's outcome is rejected.
            let committed = grant_transactional(&store, &key).await;
            db.execute(&begin).await;
            complete(&db, &committed).await.unwrap();
            db.execute("COMMIT").await;
            let found = fenced(store.end(&committed, outcome.clone()).await).expect("record");
            assert_eq!(found.response, Some(samples::response("order")));
            assert_eq!(complete(&db, &committed).await.unwrap_err(), STALE_CLAIM);

            // The gateway finishes first, so the application's call fails.
            let late = grant_transactional(&store, &format!("late-{key}")).await;
            db.execute(&begin).await;
            written(&store.end(&late, outcome).await);
            let code = complete(&db, &late).await.unwrap_err();
            assert!(code == STALE_CLAIM || code == SERIALIZATION_FAILURE, "{code}");
            db.execute("ROLLBACK").await;
            fenced(store.end(&late, samples::completed("late")).await);
        }
    }
}

#[tokio::test]
async fn only_a_running_transactional_attempt_can_complete() {
    let (store, db) = setup(Target::Postgres15).await;
    // A sweep marks this attempt failed when its deadline passes.
    let swept = grant_transactional(&store, "swept").await;
    let stats = store.sweep(store.snapshot(&swept).await.record.times.deadline, 10).await.unwrap();
    assert_eq!((stats.marked_unknown, store.snapshot(&swept).await.record.state), (0, State::Failed));

    // A retry replaces this attempt.
    let replaced = grant_transactional(&store, "replaced").await;
    granted(&store.claim(ClaimRequest { transactional: true, ..retry_of(&replaced, State::Processing) }).await);

    // The last two cases are a claim that is not transactional and a claim that was never granted.
    for claim in [swept, replaced, store.grant("ordinary").await, samples::claim_for("missing")] {
        assert_eq!(complete(&db, &claim).await.unwrap_err(), STALE_CLAIM, "{}", claim.identity.key().as_str());
    }
}

#[tokio::test]
async fn text_completes_the_claim_and_release_leaves_it_to_the_gateway() {
    let (store, db) = setup(Target::Postgres15).await;
    let claim = grant_transactional(&store, "k").await;
    let literal = claim_literal(&claim);
    assert_eq!(db.count(&format!("SELECT count(*) WHERE NOT oncekey.release({literal})")).await, 1);
    let headers = r#"{"Content-Type": "text/plain"}"#;
    db.execute(&format!(r"SELECT oncekey.complete_text({literal}, 201, '{headers}', 'é\x00', true)")).await;
    assert_eq!(store.snapshot(&claim).await.response, Some(samples::response(r"é\x00")));
}

#[tokio::test]
async fn headers_are_filtered_like_those_of_a_live_response() {
    let (store, db) = setup(Target::Postgres15).await;
    let claim = grant_transactional(&store, "k").await;
    let names = "Age Alt-Svc Authentication-Info Connection Content-Length Date Idempotent-Replayed Keep-Alive Location \
        Oncekey-Claim Oncekey-Problem Proxy-Status Set-Cookie TE Trailer Transfer-Encoding Upgrade WWW-Authenticate X-Secret";
    let object =
        format!(r#"(SELECT jsonb_object_agg(name, '["2", "é"]'::jsonb) FROM string_to_table('{names}', ' ') AS name)"#);
    call(&db, &format!(r"{}, 402, {object}, '\x00ff', true", claim_literal(&claim))).await.unwrap();

    let mut headers = HeaderMap::new();
    for (name, value) in names.split(' ').flat_map(|name| [(name, "2"), (name, "é")]) {
        headers.append(name.parse::<HeaderName>().unwrap(), HeaderValue::from_bytes(value.as_bytes()).unwrap());
    }
    strip_reserved(&mut headers, &HeaderName::from_static("idempotency-key"));
    let body = samples::with_body(vec![0, 255].into()).body.clone();
    let expected = RecordedResponse::new(http::StatusCode::PAYMENT_REQUIRED, &headers, body, &policy());
    assert_eq!(store.snapshot(&claim).await.response.as_deref(), Some(&expected));
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn no_write_waits_for_a_row_that_an_application_holds() {
    for target in [Target::Postgres15, Target::Pooled] {
        let (store, db) = setup(target).await;
        let held = grant_transactional(&store, "held").await;
        let id = held.identity.id();
        db.execute("BEGIN").await;
        complete(&db, &held).await.unwrap();
        // New claims and takeovers see the existing record.
        for claim in [samples::claim(&held.identity, samples::owner()), retry_of(&held, State::Processing)] {
            assert_eq!(existing_record(store.claim(claim).await).record.token, held.token);
        }
        // Writes that would end the attempt fail at once.
        for outcome in [samples::failed(), Outcome { event: Event::Release, response: None }] {
            assert_matches!(store.end(&held, outcome).await, Err(StoreError::NotApplied(_)));
        }
        // Replay counts, purges and sweeps skip the locked row.
        store.add_replays(&[(id, 1)]).await.unwrap();
        assert_eq!(store.purge(id).await.unwrap(), ActionResult::Live);
        store.sweep(store.snapshot(&held).await.record.times.deadline, 10).await.unwrap();
        // If any call had waited, the idle timeout would have ended this transaction.
        db.execute("COMMIT").await;
        assert_eq!(store.snapshot(&held).await.response, Some(samples::response("order")));
    }
}

#[tokio::test]
async fn claim_carries_the_routes_limit_on_the_body() {
    let (store, db) = setup(Target::Postgres15).await;
    let claim = claim_literal(&grant_transactional(&store, "k").await);
    let result = call(&db, &format!("{claim}, 201, '{{}}', '123456789', true")).await;
    assert_eq!(result.unwrap_err(), INVALID_PARAMETER_VALUE);
    call(&db, &format!("{claim}, 201, '{{}}', '12345678', true")).await.unwrap();
}

/// Until the sweep, the attempt could still commit, so an operator who searched before it has not seen it fail.
#[tokio::test]
async fn abandoned_attempt_fails_as_of_the_sweep_and_not_of_its_lease() {
    let (store, _) = setup(Target::Postgres15).await;
    let claim = grant_transactional(&store, "k").await;
    let lease = claim.lifetimes.run / 4;
    let swept_at = store.heartbeat(claim.owner, lease).await.unwrap().after(2 * lease);
    store.sweep(swept_at, 10).await.unwrap();
    let record = store.snapshot(&claim).await.record;
    assert_eq!((record.state, record.times.ended), (State::Failed, Some(swept_at)));
}
