//! Drives the dashboard in a real browser, then verifies the changes through the gateway.

use std::path::PathBuf;

use oncekey_testkit::{CountingUpstream, Process, TEST_TIMEOUT, TestRequest, TestResponse};
use serde_json::json;

use crate::gateway::harness::{Gateway, setup};
use crate::gateway::stores::encryption::{KEY_1, KEY_1_CONFIG};
use crate::server::{RedisVariant, postgres_url, redis};

const TOKEN: &str = "read-write-token";
const READ_TOKEN: &str = "read-only-token";
const HOSTILE_SCOPE: &str = "<script>alert(1)</script>";
const HOSTILE_NOTE: &str = "<img src=x onerror=alert(1)>";

/// Sends an order to which the upstream responds with `status`. A 502 leaves the outcome unknown.
async fn send(gateway: &Gateway, scope: &str, key: &str, status: u16) -> TestResponse {
    gateway.send(&order(scope, key).header("x-test-status", &status.to_string())).await
}

fn order(scope: &str, key: &str) -> TestRequest {
    TestRequest::post("/orders").scope(scope).key(key).json("{}")
}

fn screenshot_dir() -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("screenshots");
    std::fs::create_dir_all(&folder).expect("create directory");
    folder
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn dashboard_shows_traffic_and_changes_records() {
    let upstream = CountingUpstream::start().await;
    let settings = "namespace = 'shop'\n[admin]\ntoken = 'env:TOKEN'\nread_token = 'env:READ_TOKEN'\n\
                    [[route]]\npath = '/orders'\n[[route]]\npath = '/notes/{id}'\n[[route]]\npath = '/idle'\n";
    let tokens = [("TOKEN", TOKEN), ("READ_TOKEN", READ_TOKEN)];
    let gateway = Gateway::start_with_env(&tokens, &upstream.url(), settings).await;

    // The browser script finds these records by their scopes.
    for (scope, key) in [("acc-resolve", "r"), ("acc-many", "m-1"), ("acc-many", "m-2")] {
        assert_eq!(send(&gateway, scope, key, 502).await.status, 502);
    }
    assert_eq!(send(&gateway, "acc-many", "m-1", 201).await.status, 504, "a retry's outcome is unknown too");
    for _ in 0..3 {
        assert_eq!(send(&gateway, "acc-purge", "p", 201).await.status, 201);
    }
    assert_eq!(send(&gateway, "acc-other", "o", 201).await.status, 201);
    for cart in [1, 2] {
        gateway.send(&TestRequest::post(format!("/carts/{cart}/'&amp;{}", "x".repeat(500))).key("u")).await;
    }
    assert_eq!(send(&gateway, "acc-reuse", "x", 201).await.status, 201);
    let other = TestRequest::post("/orders").scope("acc-reuse").key("x").json("{\"other\":1}");
    assert_eq!(gateway.send(&other).await.status, 409);
    let note = format!("X-Note: {HOSTILE_NOTE}");
    let hostile = TestRequest::post(format!("/notes/'&amp;{}", "x".repeat(500))).scope(HOSTILE_SCOPE).key("<b>k");
    let hostile = gateway.send(&hostile.header("x-test-header", &note)).await;
    let id = hostile.header("oncekey-operation-id").expect("operation ID").to_owned();

    let mut browser = oncekey_testkit::node().expect("Node.js is installed");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/dashboard.cjs");
    browser.arg(script).arg(format!("http://{}", gateway.admin)).args([TOKEN, READ_TOKEN, &id]).arg(screenshot_dir());
    let mut browser = Process::start(&mut browser).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());

    // The script resolved one record as completed, purged one and resolved two as failed.
    let resolved = send(&gateway, "acc-resolve", "r", 502).await;
    assert_eq!((resolved.status.as_u16(), &resolved.body[..]), (201, &b"{\"order_id\":\"manual\"}"[..]));
    let before = upstream.total();
    assert_eq!(send(&gateway, "acc-purge", "p", 201).await.status, 201);
    for key in ["m-1", "m-2"] {
        assert_eq!(send(&gateway, "acc-many", key, 201).await.status, 201, "failed operation should run again");
    }
    assert_eq!(upstream.total(), before + 3);
    gateway.stop().await;
}

#[tokio::test]
async fn every_store_reports_method_path_and_cause() {
    let upstream = CountingUpstream::start().await;
    let (postgres, redis) = (postgres_url().await, redis(RedisVariant::Redis).await);
    let locked = format!("redis_lock = '{redis}'\nnamespace = 'locked'\n{KEY_1_CONFIG}");
    for (store, settings) in [("memory:", ""), (&postgres, ""), (&redis, KEY_1_CONFIG), (&postgres, &locked)] {
        let settings = format!("{settings}[[route]]\npath = '/orders/{{id}}'\n");
        let gateway = Gateway::on_store_with_env(&[KEY_1], store, &upstream.url(), &settings).await;
        let request = TestRequest::post("/orders/7?secret=1").scope("acc-1").key("k").header("x-test-status", "504");
        gateway.send(&request).await;

        // This is the query behind the dashboard's list of unknown outcomes.
        let listed = gateway.admin_get("/api/v1/records?state=unknown").await.json()["records"][0].take();
        let shown = gateway.admin_get(&format!("/api/v1/records/{}", listed["id"].as_str().expect("ID"))).await.json();
        for record in [listed, shown] {
            let actual = json!([record["method"], record["path"], record["route"], record["cause"]]);
            assert_eq!(actual, json!(["POST", "/orders/7", "/orders/{id}", "upstream status 504"]), "{store}");
        }
        gateway.stop().await;
    }
}

#[tokio::test]
async fn search_finds_every_record_of_a_scope_and_key() {
    let (_upstream, mut gateway) = setup("").await;
    let post = |path: &str| TestRequest::post(path.to_owned()).scope("acc-1").header("x-user", "acc-1").key("k");
    let search = async |gateway: &Gateway, limit: u32| {
        let page = gateway.admin_get(&format!("/api/v1/records?scope=acc-1&key=k&limit={limit}")).await.json();
        let paths: Vec<_> = page["records"].as_array().expect("records").iter().map(|record| &record["path"]).collect();
        (json!(paths), page["next"].is_string())
    };
    gateway.send(&post("/old").header("x-test-status", "307").header("x-test-header", "Location: /new")).await;
    gateway.send(&post("/new")).await;
    assert_eq!(search(&gateway, 10).await, (json!(["/new", "/old"]), false));
    assert_eq!(search(&gateway, 1).await, (json!(["/new"]), true));

    let routes = "[[route]]\n[[route]]\npath = '/notes'\nscope = ['header:X-User']\n";
    assert!(gateway.try_reload(routes).await.0);
    gateway.send(&post("/notes")).await;
    assert_eq!(search(&gateway, 10).await.0, json!(["/notes", "/new", "/old"]));

    assert!(gateway.try_reload("[[route]]\n[[route]]\npath = '/carts/{id}'\nscope_by_path = true\n").await.0);
    gateway.send(&post("/carts/7")).await;
    assert_eq!(search(&gateway, 10).await.0, json!(["/carts/7", "/notes", "/new", "/old"]));
}
