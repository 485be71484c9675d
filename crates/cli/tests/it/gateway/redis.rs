//! The gateway on Redis: guarantee levels and startup checks.
//!
//! The gateway derives its guarantee level from the server's durability settings; see
//! `docs/concepts/guarantees.md`. If it cannot read one of them, the operator can state its value in
//! the `[declare]` section.
//!
//! `x-test-gate` holds the upstream's response until the test opens the named gate.

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, TestRequest};

use super::harness::{Gateway, order, raw_order, serve_to_exit};
use crate::command::{EXIT_USAGE, assert_failure, oncekey, stderr};
use crate::server::{blocking, database, start_redis};

const REQUIRED: &str = "[defaults]\nrequire = \"at_most_once_until_failover\"\n";

#[tokio::test]
async fn weak_durability_fails_required_guarantee() {
    for (settings, expected) in [
        ("appendonly no", "`appendonly` is no"),
        ("appendonly yes\nappendfsync everysec", "`appendfsync` is everysec"),
        ("appendonly yes\nappendfsync always\nmaxmemory-policy allkeys-lru", "`maxmemory-policy` is not noeviction"),
    ] {
        let server = start_redis(settings).await;
        assert_failure(&serve_to_exit(&server.url(), REQUIRED), EXIT_USAGE, &[expected]);
    }
    let server = start_redis("appendonly yes\nappendfsync always").await;
    assert_failure(
        &serve_to_exit(&server.url(), "[defaults]\nrequire = \"at_most_once\"\n"),
        EXIT_USAGE,
        &["asynchronously"],
    );
}

#[tokio::test]
async fn guarantee_tracks_config_changes() {
    let upstream = CountingUpstream::start().await;
    let server = start_redis("appendonly yes\nappendfsync always").await;
    let gateway = Gateway::on_store(&server.url(), &upstream.url(), REQUIRED).await;
    gateway.wait_for_guarantee("at_most_once_until_failover").await;
    server.command(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]).expect("change setting");
    gateway.wait_for_guarantee("best_effort").await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    server.command(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]).expect("change setting");
    gateway.wait_for_guarantee("at_most_once_until_failover").await;
    gateway.stop().await;
}

/// Managed Redis services often disable `CONFIG`.
#[tokio::test]
async fn unreadable_setting_can_be_declared() {
    let upstream = CountingUpstream::start().await;
    let server = start_redis("appendonly yes\nappendfsync always").await;
    let user = ["ACL", "SETUSER", "managed", "on", ">s3cret", "~*", "&*", "+@all", "-config"];
    server.command(&user).expect("create user");
    let url = server.url().replace("redis://", "redis://managed:s3cret@");
    let output = serve_to_exit(&url, REQUIRED);
    assert_failure(&output, EXIT_USAGE, &["`appendfsync` cannot be read"]);
    assert!(!stderr(&output).contains("s3cret"), "{output:?}");
    let declared = format!("[declare]\nappendfsync = \"always\"\n{REQUIRED}");
    let gateway = Gateway::on_store(&url, &upstream.url(), &declared).await;
    let stats = gateway.stats().await;
    assert_eq!(stats["declared"], serde_json::json!({"appendfsync": "always"}), "{stats}");
    gateway.stop().await;
    // Negative control: declaring weaker settings fails the requirement.
    let output = serve_to_exit(&url, &format!("[declare]\nappendonly = \"no\"\nappendfsync = \"always\"\n{REQUIRED}"));
    assert_failure(&output, EXIT_USAGE, &[]);
}

#[tokio::test]
async fn settings_for_other_store_are_rejected() {
    for (store, settings, expected) in [
        ("sqlite:x.db", "wait_replicas = 1", "wait_replicas: only applies to a Redis store"),
        ("redis://127.0.0.1:1", "[declare]\nfsync = \"on\"", "declare.fsync: only applies to a postgres:// store"),
        (
            "postgres://127.0.0.1:1/x",
            "[declare]\nappendonly = \"yes\"",
            "declare.appendonly: only applies to a Redis store",
        ),
    ] {
        assert_failure(&serve_to_exit(store, settings), EXIT_USAGE, &[expected]);
    }
}

#[tokio::test]
async fn check_reports_permissions_and_durability() {
    let server = start_redis("").await;
    let check = async |url: String| {
        let run = move || oncekey().args(["check", "--store", &url, "--upstream", "http://127.0.0.1:1"]).output();
        let output = blocking(run).await.expect("run oncekey");
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
    };
    let report = check(server.url()).await;
    assert!(report.contains("the user has all required permissions"), "{report}");
    assert!(report.contains("`appendonly` is no"), "{report}");
    server
        .command(&["ACL", "SETUSER", "restricted", "on", "nopass", "~*", "&*", "+@all", "-zadd"])
        .expect("create user");
    let report = check(server.url().replace("redis://", "redis://restricted:x@")).await;
    assert!(report.contains("the user lacks ZADD"), "{report}");
    let report = check("redis://127.0.0.1:1".to_owned()).await;
    assert!(report.contains("127.0.0.1:1"), "{report}");
}

/// In lock mode, Redis grants claims and PostgreSQL stores outcomes, including those set by an
/// operator.
#[tokio::test]
async fn resolution_in_lock_mode_survives_a_flush() {
    let upstream = CountingUpstream::start().await;
    let redis = start_redis("").await;
    let store = POSTGRES_15.url(&database().await);
    let settings = format!("fast = \"{}\"\nfast_mode = \"lock\"\n", redis.url());
    let mut crashing = Gateway::on_store(&store, &upstream.url(), &format!("{settings}lease = \"3s\"")).await;
    let gateway = crashing.start_peer(&upstream.url(), &settings).await;
    let mut client = crashing.raw().await;
    client.write(raw_order("k", &["X-Test-Gate: never"])).await.expect("send");
    upstream.wait_for_requests(1).await;
    crashing.process.kill9().await.expect("kill the gateway");

    let lost = gateway.send(&order("k")).await;
    assert_eq!(lost.problem(), Some("outcome-unknown"));
    let path = format!("/api/records/{}/resolve", lost.header("oncekey-operation-id").expect("operation ID"));
    let resolve = TestRequest::post(path).json(r#"{"as":"completed","response":{"status":200,"body":"paid"}}"#);
    assert_eq!(gateway.admin_send(&resolve).await.status, 200);
    redis.command(&["FLUSHALL"]).expect("flush Redis");
    assert_eq!(gateway.send(&order("k")).await.body, "paid");
    assert_eq!(upstream.total(), 1);
}
