//! Which functions a role may call, and the grants that it needs.

use oncekey_core::sql;
use tokio_postgres::error::SqlState;

use crate::calls::{claim_call, complete};
use crate::fixture::{Shop, Target, test_each_target};

/// A function without an underscore is a promise to applications.
#[tokio::test]
async fn only_documented_functions_look_public() {
    let shop = Shop::open(Target::Postgres15).await;
    let select = "SELECT array_agg(proname::text) FROM pg_proc \
        WHERE pronamespace = 'oncekey'::regnamespace AND NOT proname ^@ '_'";
    let names: Vec<String> = shop.connect().await.row(select).await.get(0);
    let reference = oncekey_testkit::docs::read("docs/sql/interface.md");
    for name in &names {
        assert!(reference.contains(&format!("oncekey.{name}(")), "{name} is not in the reference");
    }
    assert_eq!(names.len(), 9, "{names:?}");
}

test_each_target!(role_needs_only_the_documented_grant);
async fn role_needs_only_the_documented_grant(target: Target) {
    const DENIED: &SqlState = &SqlState::INSUFFICIENT_PRIVILEGE;
    let shop = Shop::open(target).await;
    let (db, role) = (shop.connect().await, format!("{}_shop", shop.name));
    let functions = "SELECT FROM pg_proc WHERE pronamespace = 'oncekey'::regnamespace";
    db.assert(&format!("NOT EXISTS ({functions} AND has_function_privilege('public', oid, 'EXECUTE'))")).await;
    db.assert(&format!("NOT EXISTS ({functions} AND prorettype = 'void'::regtype)")).await;

    db.execute(&format!("CREATE ROLE {role}; GRANT ALL ON orders TO {role}")).await;
    db.execute(&format!("GRANT USAGE ON SCHEMA oncekey TO {role}")).await;
    db.assert_error(&format!("SET LOCAL ROLE {role}; SELECT {}", claim_call("k", "order")), DENIED).await;
    db.execute(&format!("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}")).await;

    // The caller's temporary table and search path must not affect the functions.
    db.execute(&format!("BEGIN; SET LOCAL ROLE {role}; CREATE TEMP TABLE idempotency_keys () ON COMMIT DROP")).await;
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
    db.assert("oncekey._oldest_supported_version() BETWEEN 1 AND oncekey._schema_version()").await;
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
