//! Regression tests for bugs in the legacy implementation, and the import of its table.
//!
//! The legacy implementation is a hand-written idempotency table of the kind that oncekey replaces.
//! Its code inserted a PostgreSQL row, ran the handler and updated the row, all in one transaction.
//!
//! `x-test-*` request headers tell the upstream how to respond; `CountingUpstream` lists them.
//! `x-test-gate` holds the upstream's response until the test opens the named gate.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, LEGACY_TABLE, TestRequest, TestResponse, wait_until};
use tokio::task::JoinSet;

use self::Summary::{Executed, Problem, Replayed};
use super::harness::{Gateway, keyed, order};
use crate::command::stdout_json;

/// Starts an upstream and a gateway on a new database, whose name is also returned.
async fn setup(settings: &str) -> (CountingUpstream, Gateway, String) {
    let upstream = CountingUpstream::start().await;
    let database = POSTGRES_15.database().await.expect("create database");
    let gateway = Gateway::on_store(&POSTGRES_15.url(&database), &upstream.url(), settings).await;
    (upstream, gateway, database)
}

/// Where a response came from, and its status.
#[derive(Debug, PartialEq)]
enum Summary<'a> {
    Executed(u16),
    Replayed(u16),
    /// The gateway generated the response, with this problem code.
    Problem(u16, &'a str),
}

fn summary(response: &TestResponse) -> Summary<'_> {
    let status = response.status.as_u16();
    match (response.problem(), response.is_replay()) {
        (None, false) => Executed(status),
        (None, true) => Replayed(status),
        (Some(code), false) => Problem(status, code),
        (Some(_), true) => panic!("a problem is marked as a replay: {response:?}"),
    }
}

/// Legacy bug: an `INSERT` that hit a conflict and added no row counted as a successful claim, so
/// duplicates executed.
#[tokio::test]
async fn duplicates_are_replayed() {
    let (upstream, gateway, _) = setup("").await;
    let first = gateway.send(&order("k")).await;
    assert_eq!(summary(&first), Executed(201));
    let request = order("k");
    for duplicate in join_all((0..20).map(|_| gateway.send(&request))).await {
        assert_eq!((summary(&duplicate), &duplicate.body), (Replayed(201), &first.body));
    }
    assert_eq!(upstream.executions("acc-1", "k"), 1);
}

/// Legacy bug: a duplicate blocked in its `INSERT` and held a pooled connection.
#[tokio::test]
async fn waiters_do_not_hold_connections() {
    let (upstream, gateway, database) = setup("[defaults]\nwait = \"20s\"\nmax_waiters = 64\n").await;
    let slow = order("slow").header("x-test-gate", "slow");
    // One request executes and 50 wait, far more than the eight connections allowed below.
    let mut requests: JoinSet<_> = (0..51).map(|_| gateway.send(&slow)).collect();
    upstream.wait_for_requests(1).await;
    // Other keys proceed while duplicates wait, and no transaction stays open.
    for n in 0..50 {
        assert_eq!(summary(&gateway.send(&order(&format!("other-{n}"))).await), Executed(201));
    }
    let assert_no_open_transaction = format!(
        "DO $$ BEGIN IF EXISTS (SELECT FROM pg_stat_activity WHERE datname = '{database}' AND pid <> pg_backend_pid() \
         AND state LIKE 'idle in transaction%') OR EXISTS (SELECT FROM pg_stat_activity WHERE datname = '{database}' \
         AND wait_event_type = 'Lock') THEN RAISE 'open transaction or lock wait'; END IF; END $$"
    );
    // One sample may catch a background write, but a waiter's transaction would appear in all of them.
    wait_until("no open transactions or lock waits", async || {
        POSTGRES_15.execute(&database, &assert_no_open_transaction).await.ok()
    })
    .await;
    let assert_few_connections = format!(
        "DO $$ BEGIN IF (SELECT count(*) FROM pg_stat_activity WHERE datname = '{database}' AND pid <> pg_backend_pid()) > 8 \
         THEN RAISE 'a waiter holds a connection'; END IF; END $$"
    );
    POSTGRES_15.execute(&database, &assert_few_connections).await.expect("waiters should not hold connections");
    assert!(requests.try_join_next().is_none(), "all requests should still be waiting");
    upstream.open_gate("slow");
    let responses = requests.join_all().await;
    assert_eq!(responses.iter().filter(|response| !response.is_replay()).count(), 1);
    assert!(responses.iter().all(|response| response.status == 201 && response.body == responses[0].body));
    assert_eq!(upstream.executions("acc-1", "slow"), 1);
}

/// Legacy bug: `expires_at` was never read, so a key lived until the next purge.
#[tokio::test]
async fn expired_record_counts_as_absent() {
    // Disable the replay cache and delay sweeps, so that only the row's `expires_at` decides the
    // result.
    let (upstream, gateway, database) = setup("cache_for = \"0s\"\n[sweep]\nevery = \"1h\"\n").await;
    assert_eq!(summary(&gateway.send(&order("k")).await), Executed(201));
    assert_eq!(summary(&gateway.send(&order("k")).await), Replayed(201));
    let past = "UPDATE idempotency_keys SET expires_at = now() - interval '1 second'";
    POSTGRES_15.execute(&database, past).await.expect("expire record");
    assert_eq!(summary(&gateway.send(&order("k")).await), Executed(201));
    assert_eq!(upstream.executions("acc-1", "k"), 2);
}

/// Legacy bug: the fingerprint covered only the path and body.
#[tokio::test]
async fn fingerprint_includes_query() {
    let (upstream, gateway, _) = setup("").await;
    let pay =
        |query: &str| TestRequest::post(format!("/orders?{query}")).scope("acc-1").key("k").json(r#"{"amount":1}"#);
    assert_eq!(summary(&gateway.send(&pay("currency=EUR")).await), Executed(201));
    assert_eq!(summary(&gateway.send(&pay("currency=USD")).await), Problem(409, "key-reused"));
    assert_eq!(summary(&gateway.send(&pay("currency=EUR")).await), Replayed(201));
    assert_eq!(upstream.executions("acc-1", "k"), 1);
}

/// Legacy bug: JSONB normalized numbers, duplicate members, escapes and member order. It also
/// rejected NUL, so the handler ran but its response was replaced by a 500.
#[tokio::test]
async fn replay_preserves_exact_bytes() {
    let (upstream, gateway, _) = setup("").await;
    let bodies = [
        r#"{"b": 1.0, "a": 1e2}"#,
        r#"{"a":1,"a":2}"#,
        "{\"name\":\"Zoë \\u00e9 😀\"}",
        r#"{"z":1,"y":2, "n":12345678901234567890.0}"#,
        r#"{"note":"a\u0000b"}"#,
        "no JSON at all\n",
    ];
    for (n, body) in bodies.into_iter().enumerate() {
        let echo = keyed(&format!("k-{n}")).json(body).header("x-test-body", "echo");
        let (first, retry) = (gateway.send(&echo).await, gateway.send(&echo).await);
        assert_eq!((summary(&first), &first.body[..]), (Executed(201), body.as_bytes()));
        assert_eq!((summary(&retry), &retry.body[..]), (Replayed(201), body.as_bytes()));
        assert_eq!(retry.header("content-type"), first.header("content-type"));
        assert_eq!(upstream.executions("acc-1", &format!("k-{n}")), 1);
    }
}

/// Legacy bug: a handler error rolled back the `failed` row and its fingerprint.
#[tokio::test]
async fn failed_record_keeps_fingerprint() {
    let (upstream, gateway, _) = setup("").await;
    // A 429 is in the default `retry_status`, so it leaves the record `failed`.
    assert_eq!(summary(&gateway.send(&order("k").header("x-test-status", "429")).await), Executed(429));
    let listed = stdout_json(&gateway.run_cli(&["records", "list", "--state", "failed", "--json"]));
    assert_eq!(listed["records"].as_array().map(Vec::len), Some(1), "{listed}");
    let other = keyed("k").json(r#"{"amount":999}"#);
    assert_eq!(summary(&gateway.send(&other).await), Problem(409, "key-reused"));
    assert_eq!(summary(&gateway.send(&order("k")).await), Executed(201));
    assert_eq!(upstream.executions("acc-1", "k"), 2);
}

/// Legacy bug: the purge deleted rows of running requests, so their retries ran concurrently.
#[tokio::test]
async fn sweep_keeps_running_records() {
    let (upstream, gateway, database) = setup("[defaults]\nwait = \"0s\"\n").await;
    let slow = order("slow").header("x-test-gate", "slow");
    let running = gateway.send_in_background(&slow);
    upstream.wait_for_requests(1).await;
    // Backdate the row's timestamps far beyond any TTL.
    let old =
        "UPDATE idempotency_keys SET created_at = now() - interval '99 days', started_at = now() - interval '99 days'";
    POSTGRES_15.execute(&database, old).await.expect("backdate record");
    let swept = gateway.run_cli(&["sweep"]);
    assert!(swept.status.success(), "{swept:?}");
    assert_eq!(gateway.send(&slow).await.status, 202);
    upstream.open_gate("slow");
    assert_eq!(summary(&running.await), Executed(201));
    assert_eq!(summary(&gateway.send(&slow).await), Replayed(201));
    assert_eq!(upstream.executions("acc-1", "slow"), 1);
}

/// Two nodes start concurrently on a legacy table with rows in every state.
#[tokio::test]
async fn legacy_table_is_imported_and_served() {
    let upstream = CountingUpstream::start().await;
    let database = POSTGRES_15.database().await.expect("create database");
    // Legacy hashes are the SHA-256 of either the body or `METHOD:path:body`. Each row gives the key,
    // the hashed text, the state, the response status, the response body and the hours until expiry.
    let sql = format!(
        "{LEGACY_TABLE}; INSERT INTO idempotency_keys \
             (account_id, idempotency_key, request_hash, status, response_status, response_body, expires_at) \
         SELECT 'acc-1', k, encode(sha256(convert_to(h, 'UTF8')), 'hex'), s, c, b::jsonb, now() + e * interval '1 hour' \
         FROM (VALUES \
             ('done', '{{\"amount\":1200}}', 'completed', 201, '{{\"order\": 7}}', 1), \
             ('joined', 'POST:/orders:{{\"amount\":1200}}', 'completed', 201, '{{\"order\": 8}}', 1), \
             ('strange', 'of another formula', 'completed', 201, '{{\"order\": 9}}', 1), \
             ('failed', '{{\"amount\":1200}}', 'failed', 500, NULL, 1), \
             ('failed-otherwise', 'of another formula', 'failed', NULL, NULL, 1), \
             ('running', '{{\"amount\":1200}}', 'processing', NULL, NULL, 1), \
             ('old', '{{\"amount\":1200}}', 'completed', 201, '{{}}', -1)) AS rows (k, h, s, c, b, e)"
    );
    POSTGRES_15.execute(&database, &sql).await.expect("create legacy table");
    let (store, url) = (POSTGRES_15.url(&database), upstream.url());
    let (first_node, second_node) =
        tokio::join!(Gateway::on_store(&store, &url, ""), Gateway::on_store(&store, &url, ""));
    for gateway in [&first_node, &second_node] {
        for (key, body) in [("done", r#"{"order": 7}"#), ("joined", r#"{"order": 8}"#)] {
            let replay = gateway.send(&order(key)).await;
            assert_eq!((summary(&replay), &replay.body[..]), (Replayed(201), body.as_bytes()), "{key}");
            assert_eq!(replay.header("content-type"), Some("application/json"));
        }
        let reformatted = keyed("done").json(" { \"amount\" : 1200 } ");
        assert_eq!(summary(&gateway.send(&reformatted).await), Replayed(201));
        let other = keyed("done").json(r#"{"amount":1201}"#);
        assert_eq!(summary(&gateway.send(&other).await), Problem(409, "key-reused"));
        // These rows' hashes match neither legacy formula, so no request can be recognized as a retry.
        for key in ["strange", "failed-otherwise"] {
            assert_eq!(summary(&gateway.send(&order(key)).await), Problem(409, "key-reused"), "{key}");
        }
        assert_eq!(summary(&gateway.send(&order("running")).await), Problem(504, "outcome-unknown"));
    }
    for key in ["done", "joined", "strange", "failed-otherwise", "running"] {
        assert_eq!(upstream.executions("acc-1", key), 0, "{key}");
    }
    // Failed and expired records execute once more.
    for key in ["failed", "old"] {
        assert_eq!(summary(&first_node.send(&order(key)).await), Executed(201), "{key}");
        assert_eq!(summary(&second_node.send(&order(key)).await), Replayed(201), "{key}");
        assert_eq!(upstream.executions("acc-1", key), 1);
    }
    // The same key in another account is a separate operation.
    let another = TestRequest::post("/orders").scope("acc-2").key("done").json(r#"{"amount":1200}"#);
    assert_eq!(summary(&first_node.send(&another).await), Executed(201));
}
