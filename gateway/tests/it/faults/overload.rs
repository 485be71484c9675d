//! A spike of orders meets uvicorn's limit or SQLAlchemy's pool timeout, with and without the advice in
//! `docs/gateway/running.md#prevent-blocked-keys-in-a-traffic-spike` and `docs/python/production.md`.
//!
//! A table lock holds the handlers until every other request has been turned away, so the machine's speed does not matter.

use std::cell::Cell;

use futures_util::future::join_all;
use oncekey_testkit::{Client, TestResponse, free_address, python_with_oncekey, wait_until};

use crate::command::run;
use crate::exactly_once::Sql;
use crate::exactly_once::application::{Application, TEST_APPS};
use crate::gateway::harness::{Gateway, order};
use crate::server::postgres_url;

const ORDERS: i64 = 16;
const POOL_SIZE: &str = "8";

/// uvicorn counts the new request's connection too, so this lets in as many requests as the pool has connections.
const UVICORN_LIMIT: &[&str] = &["--limit-concurrency", "9"];
const GATEWAY_LIMIT: &str = "max_inflight = 4";

#[derive(Clone, Copy)]
enum Protection {
    /// A gateway with these settings.
    Gateway(&'static str),
    /// The Python package's at-most-once mode.
    Package,
}

/// Sends the spike, lets each client retry afterwards, and returns the final statuses that are not a success.
async fn statuses_of_blocked_keys(protection: Protection, uvicorn_options: &[&str]) -> Vec<u16> {
    let (database, address) = (postgres_url().await, free_address().expect("allocate port"));
    let (locker, sql) = (Sql::connect(&database).await, Sql::connect(&database).await);
    sql.execute("CREATE TABLE orders ()").await;
    let mut uvicorn = python_with_oncekey().expect("Python");
    uvicorn.args(["-B", "-m", "uvicorn", "small_pool_app:app", "--port", &address.port().to_string()]);
    uvicorn.args(uvicorn_options).current_dir(TEST_APPS).env("DATABASE_URL", &database).env("POOL_SIZE", POOL_SIZE);
    let gateway = match protection {
        Protection::Gateway(settings) => Some(Gateway::start(&format!("http://{address}"), settings).await),
        Protection::Package => {
            assert!(run(&["migrate", "--store", &database]).status.success());
            uvicorn.env("AT_MOST_ONCE", "1");
            None
        }
    };
    let _application = Application::start(&mut uvicorn, address).await;
    let client = gateway.as_ref().map_or_else(|| Client::new(address), Gateway::client);

    let answered = Cell::new(0);
    let send = async |key: i64| {
        let response = client.call(&order(&key.to_string())).await.expect("response");
        answered.set(answered.get() + 1);
        response
    };
    let wait_until_held_or_answered = async |count: i64| {
        let held = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'";
        wait_until("the requests", async || (sql.count(held).await + answered.get() == count).then_some(())).await;
    };
    locker.execute("BEGIN; LOCK TABLE orders").await;
    // Let one handler start first. uvicorn could otherwise reject all requests, whose connections open at once.
    tokio::join!(send(0), async {
        wait_until_held_or_answered(1).await;
        tokio::join!(join_all((1..ORDERS).map(send)), async {
            wait_until_held_or_answered(ORDERS).await;
            assert!(answered.get() > 0, "the spike should exceed the API's capacity");
            locker.execute("COMMIT").await;
        })
    });

    let mut blocked = Vec::new();
    for key in 0..ORDERS {
        let is_final = |response: &TestResponse| response.status != 503;
        let response = wait_until("a final response", async || Some(send(key).await).filter(is_final)).await;
        blocked.extend(Some(response.status.as_u16()).filter(|status| *status != 201));
    }
    let successes = ORDERS - i64::try_from(blocked.len()).expect("small count");
    assert_eq!(sql.count("orders").await, successes, "each success has one order, and a blocked key has none");
    blocked
}

#[track_caller]
fn assert_some_blocked_with(status: u16, blocked: &[u16]) {
    assert!(!blocked.is_empty() && blocked.iter().all(|each| *each == status), "{blocked:?}");
}

#[tokio::test]
async fn gateway_limit_keeps_uvicorn_from_shedding_claimed_requests() {
    assert_eq!(statuses_of_blocked_keys(Protection::Gateway(GATEWAY_LIMIT), UVICORN_LIMIT).await, [0; 0]);
}

#[tokio::test]
async fn retry_status_frees_the_keys_that_uvicorn_sheds() {
    let gateway = Protection::Gateway("[defaults]\nretry_status = [425, 429, 503, 521, 523]");
    assert_eq!(statuses_of_blocked_keys(gateway, UVICORN_LIMIT).await, [0; 0]);
}

#[tokio::test]
async fn control_shedding_behind_the_gateway_leaves_unknown_outcomes() {
    assert_some_blocked_with(504, &statuses_of_blocked_keys(Protection::Gateway(""), UVICORN_LIMIT).await);
}

#[tokio::test]
async fn gateway_limit_prevents_pool_timeouts() {
    assert_eq!(statuses_of_blocked_keys(Protection::Gateway(GATEWAY_LIMIT), &[]).await, [0; 0]);
}

#[tokio::test]
async fn control_pool_timeouts_behind_the_gateway_are_replayed() {
    assert_some_blocked_with(500, &statuses_of_blocked_keys(Protection::Gateway(""), &[]).await);
}

#[tokio::test]
async fn uvicorn_limit_prevents_pool_timeouts_with_the_package() {
    assert_eq!(statuses_of_blocked_keys(Protection::Package, UVICORN_LIMIT).await, [0; 0]);
}

#[tokio::test]
async fn control_pool_timeouts_with_the_package_are_replayed() {
    assert_some_blocked_with(500, &statuses_of_blocked_keys(Protection::Package, &[]).await);
}
