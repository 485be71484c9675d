//! Privileges, sweeps, statistics, other schemas, and how the store sees the records.

use std::time::Duration;

use oncekey_core::sql;
use oncekey_postgres::migrate;
use oncekey_store::{ActionResult, Filter, State};
use oncekey_testkit::store::Actions as _;
use oncekey_testkit::store::samples;
use tokio_postgres::error::SqlState;

use super::{Shop, TARGETS, claim_call, complete};
use crate::fixture::{StoreExt, open_with_server_clock, options};

/// A function without an underscore is a promise to applications.
#[tokio::test]
async fn only_documented_functions_look_public() {
    let shop = Shop::open(TARGETS[0]).await;
    let select = "SELECT array_agg(proname::text) FROM pg_proc \
        WHERE pronamespace = 'oncekey'::regnamespace AND NOT proname ^@ '_'";
    let names: Vec<String> = shop.connect().await.row(select).await.get(0);
    let reference = oncekey_testkit::docs::read("docs/sql/interface.md");
    for name in &names {
        assert!(reference.contains(&format!("oncekey.{name}(")), "{name} is not in the reference");
    }
    assert_eq!(names.len(), 9, "{names:?}");
}

#[tokio::test]
async fn role_needs_only_the_documented_grant() {
    const DENIED: &SqlState = &SqlState::INSUFFICIENT_PRIVILEGE;
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (db, role) = (shop.connect().await, format!("{}_shop", shop.database.name));
        let functions = "SELECT FROM pg_proc WHERE pronamespace = 'oncekey'::regnamespace";
        db.assert(&format!("NOT EXISTS ({functions} AND has_function_privilege('public', oid, 'EXECUTE'))")).await;
        db.assert(&format!("NOT EXISTS ({functions} AND prorettype = 'void'::regtype)")).await;

        db.execute(&format!("CREATE ROLE {role}; GRANT ALL ON orders TO {role}")).await;
        db.execute(&format!("GRANT USAGE ON SCHEMA oncekey TO {role}")).await;
        db.assert_error(&format!("SET LOCAL ROLE {role}; SELECT {}", claim_call("k", "order")), DENIED).await;
        db.execute(&format!("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}")).await;

        // The caller's temporary table and search path must not affect the functions.
        db.execute(&format!("BEGIN; SET LOCAL ROLE {role}; CREATE TEMP TABLE idempotency_keys () ON COMMIT DROP"))
            .await;
        let (completed, released) = (db.place_order("k").await, db.place_order("released").await);
        db.execute("SET LOCAL search_path = pg_temp").await;
        db.execute(&format!("{}; SELECT oncekey.release({released})", complete(&completed))).await;
        db.assert(&format!("oncekey._recipe(operation_id) = 'v3' FROM {}", claim_call("k", "order"))).await;
        let leased = "oncekey.claim('acc-1', 'leased', sha256(''), lease => '1 hour', resumable => true)";
        db.assert(&format!("oncekey.finish(claim, 'unknown') FROM {leased}")).await;
        let call = format!("{leased} AS found, oncekey._resume(operation_id, sha256(''), '1 hour') AS next");
        db.assert(&format!("oncekey.finish(next.claim, 'released') FROM {call}")).await;
        db.assert("result = 'free' FROM oncekey._lookup(gen_random_uuid(), sha256(''))").await;
        db.assert("NOT oncekey._complete_any_attempt(gen_random_uuid(), gen_random_uuid(), 200, '', '')").await;
        db.assert("NOT oncekey._bind_step(gen_random_uuid(), gen_random_uuid(), '1 day')").await;
        db.assert("NOT oncekey.resolve(gen_random_uuid(), 1, 'failed', 'no order', 'ada')").await;
        db.assert("count(*) = 0 FROM oncekey.list_unknown(), oncekey._report_unknown('default')").await;
        db.assert("oncekey._abandon(gen_random_uuid(), gen_random_uuid())").await;
        db.assert(&format!("oncekey._schema_version() = {}", sql::VERSION)).await;
        db.execute("SELECT oncekey.sweep(), oncekey._stats(); COMMIT").await;
        db.assert_rows(2, 1).await;

        for statement in [
            "SELECT FROM oncekey.idempotency_keys",
            "SELECT oncekey._insert_claim(gen_random_uuid(), NULL, '', '', '', '', '', '1 hour', '', '', '', NULL, NULL, NULL, NULL)",
            "SELECT oncekey._take_free_key(gen_random_uuid(), NULL, '', '', '', '', '', '1 hour', '', '', '', NULL, NULL, NULL, NULL)",
            "SELECT oncekey._sweep_steps(1, now())",
        ] {
            db.assert_error(&format!("SET LOCAL ROLE {role}; {statement}"), DENIED).await;
        }
    }
}

#[tokio::test]
async fn sweep_deletes_expired_records_in_batches() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let db = shop.connect().await;
        db.commit_order("kept").await;
        for key in ["a", "b", "c"] {
            db.commit_order(key).await;
            db.expire(key).await;
        }
        for deleted in [2, 1, 0] {
            db.assert(&format!("oncekey.sweep(2) = {deleted}")).await;
        }
        db.assert_rows(4, 1).await;
        assert_eq!(db.claim("kept").await, "completed");
    }
}

#[tokio::test]
async fn stats_cover_open_claims_and_records() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (db, running) = (shop.connect().await, shop.connect().await);
        let figures = "(open_claims, oldest_claim_age_seconds, completed_records, sweep_lag_seconds)";
        db.assert(&format!("{figures} = (0, 0, 0, 0) AND size_bytes > 0 FROM oncekey._stats()")).await;
        db.commit_order("done").await;
        db.expire("done").await;
        running.begin("READ COMMITTED").await;
        running.place_order("open").await;
        let busy =
            "open_claims = 1 AND oldest_claim_age_seconds < 60 AND completed_records = 1 AND sweep_lag_seconds >= 60";
        db.assert(&format!("{busy} FROM oncekey._stats()")).await;
        db.assert("(open_claims, completed_records) = (0, 0) FROM oncekey._stats('other')").await;
        running.execute("ROLLBACK").await;
        db.assert("open_claims = 0 FROM oncekey._stats()").await;
    }
}

#[tokio::test]
async fn another_schema_has_its_own_functions_and_records() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (db, url) = (shop.connect().await, format!("{}?oncekey_schema=billing", shop.url));
        db.commit_order("k").await;
        migrate(&options(&url)).await.expect("migrated");
        db.execute("DROP SCHEMA oncekey CASCADE").await;
        let call = "billing.claim('acc-1', 'k', sha256('order'))";
        db.assert_error(&format!("SELECT {call}"), &SqlState::INVALID_TRANSACTION_TERMINATION).await;
        db.assert(&format!("billing.release(claim) FROM {call}")).await;
        db.assert(&format!("billing.complete_text(claim, 201, '{{}}', 'oncekey.order') FROM {call}")).await;
        db.assert(&format!("body = 'oncekey.order' AND billing._recipe(operation_id) = 'v3' FROM {call}")).await;
        db.assert("billing.sweep() = 0 AND completed_records = 1 FROM billing._stats()").await;
        let listed = open_with_server_clock(&url).await.list(&Filter::default(), None, 10).await.unwrap();
        assert_eq!(listed.records.len(), 1);
    }
}

#[tokio::test]
async fn store_reads_counts_purges_and_sweeps_the_records() {
    for target in TARGETS {
        let shop = Shop::open(target).await;
        let (db, store) = (shop.connect().await, open_with_server_clock(&shop.url).await);
        db.commit_order("k").await;
        let listed = store.list(&Filter::default(), None, 10).await.unwrap();
        let id = listed.records[0].record.identity.id();
        let found = store.get(id).await.unwrap().expect("record");
        assert_eq!((found.record.state, found.record.identity.scope().source()), (State::Completed, "sql"));
        assert_eq!(found.response, Some(samples::response("order")));
        assert_eq!(found.record.lifetimes.ttl, Duration::from_hours(48));
        assert_eq!(store.stats().await.unwrap().stats.records["completed"], 1);

        // A gateway's claim for the same scope and key is another operation.
        assert_eq!(store.grant("k").await.identity.scope().value(), "acc-1");
        assert_eq!(store.purge(id).await.unwrap(), ActionResult::Done);
        db.commit_order("k").await;
        db.execute("DELETE FROM oncekey.idempotency_keys WHERE scope_source <> 'sql'").await;
        db.expire("k").await;
        assert_eq!(store.sweep(found.now, 10).await.unwrap().deleted, 1);
    }
}
