//! The gateway on Redis: guarantee levels, startup checks and waiting across nodes.

use oncekey_testkit::{CountingUpstream, RedisRelease, RedisServer, wait_until};
use tokio::task::spawn_blocking;

use super::guarantees::serve_to_exit;
use super::harness::{Gateway, order};
use crate::command::oncekey;
use crate::server::{RedisVariant, redis};

async fn start_server(settings: &'static str) -> RedisServer {
    let start = move || RedisServer::start_with(RedisRelease::Redis7, settings, &[]);
    spawn_blocking(start).await.expect("join task").expect("start Redis 7")
}

const REQUIRED: &str = "[defaults]\nrequire = \"at_most_once_until_failover\"\n";

#[tokio::test]
async fn weak_durability_fails_required_guarantee() {
    for (settings, expected) in [
        ("appendonly no", "`appendonly` is no"),
        ("appendonly yes\nappendfsync everysec", "`appendfsync` is everysec"),
        ("appendonly yes\nappendfsync always\nmaxmemory-policy allkeys-lru", "`maxmemory-policy` is not noeviction"),
    ] {
        let server = start_server(settings).await;
        let (code, stderr) = serve_to_exit(&server.url(), REQUIRED);
        assert_eq!(code, Some(64), "{settings}: {stderr}");
        assert!(stderr.contains(expected), "{settings}: {stderr}");
    }
    let server = start_server("appendonly yes\nappendfsync always").await;
    let (code, stderr) = serve_to_exit(&server.url(), "[defaults]\nrequire = \"at_most_once\"\n");
    assert_eq!(code, Some(64), "{stderr}");
    assert!(stderr.contains("asynchronously"), "{stderr}");
}

#[tokio::test]
async fn guarantee_tracks_config_changes() {
    let (upstream, server) =
        (CountingUpstream::start().await, start_server("appendonly yes\nappendfsync always").await);
    let gateway = Gateway::on_store(&server.url(), &upstream.url(), REQUIRED).await;
    let class = async |class: &str| {
        wait_until(class, || async { (gateway.admin_get("/api/stats").await.json()["class"] == class).then_some(()) })
            .await;
    };
    class("at_most_once_until_failover").await;
    server.command(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]).expect("change setting");
    class("best_effort").await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    server.command(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]).expect("change setting");
    class("at_most_once_until_failover").await;
    gateway.stop().await;
}

/// Managed Redis services often disable `CONFIG`.
#[tokio::test]
async fn unreadable_setting_can_be_declared() {
    let (upstream, server) =
        (CountingUpstream::start().await, start_server("appendonly yes\nappendfsync always").await);
    let user = ["ACL", "SETUSER", "managed", "on", ">s3cret", "~*", "&*", "+@all", "-config"];
    server.command(&user).expect("user");
    let url = server.url().replace("redis://", "redis://managed:s3cret@");
    let (code, stderr) = serve_to_exit(&url, REQUIRED);
    assert_eq!(code, Some(64), "{stderr}");
    assert!(stderr.contains("`appendfsync` cannot be read") && !stderr.contains("s3cret"), "{stderr}");
    let declared = format!("[declare]\nappendfsync = \"always\"\n{REQUIRED}");
    let gateway = Gateway::on_store(&url, &upstream.url(), &declared).await;
    let stats = gateway.admin_get("/api/stats").await.json();
    assert_eq!(stats["declared"], serde_json::json!({"appendfsync": "always"}), "{stats}");
    gateway.stop().await;
    // Negative control: declaring weaker settings fails the requirement.
    let (code, stderr) =
        serve_to_exit(&url, &format!("[declare]\nappendonly = \"no\"\nappendfsync = \"always\"\n{REQUIRED}"));
    assert_eq!(code, Some(64), "{stderr}");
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
        let (code, stderr) = serve_to_exit(store, settings);
        assert_eq!(code, Some(64), "{store}: {stderr}");
        assert!(stderr.contains(expected), "{store}: {stderr}");
    }
}

#[tokio::test]
async fn check_reports_permissions_and_durability() {
    let server = start_server("").await;
    let check = async |url: String| {
        let run = move || oncekey().args(["check", "--store", &url, "--upstream", "http://127.0.0.1:1"]).output();
        let output = spawn_blocking(run).await.expect("join task").expect("run oncekey");
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
    };
    let report = check(server.url()).await;
    assert!(report.contains("the user has all required permissions"), "{report}");
    assert!(report.contains("`appendonly` is no"), "{report}");
    server.command(&["ACL", "SETUSER", "poor", "on", "nopass", "~*", "&*", "+@all", "-zadd"]).expect("user");
    let report = check(server.url().replace("redis://", "redis://poor:x@")).await;
    assert!(report.contains("the user lacks ZADD"), "{report}");
    let report = check("redis://127.0.0.1:1".to_owned()).await;
    assert!(report.contains("127.0.0.1:1"), "{report}");
}

#[tokio::test]
async fn duplicate_waits_for_remote_outcome() {
    for variant in [RedisVariant::Redis, RedisVariant::Cluster] {
        let (upstream, store) = (CountingUpstream::start().await, redis(variant).await);
        let settings = "[defaults]\nwait = \"20s\"\n";
        let one = Gateway::on_store(&store, &upstream.url(), settings).await;
        let two = Gateway::on_store(&store, &upstream.url(), settings).await;
        for number in 1..=20 {
            let (call, gate) = (order(&format!("key-{number}")), format!("gate-{number}"));
            let gated = call.clone().header("x-test-gate", &gate);
            let duplicate = async {
                upstream.wait_for_requests(number).await;
                let (response, ()) = tokio::join!(two.send(&call), async { upstream.open_gate(&gate) });
                response
            };
            let (first, duplicate) = tokio::join!(one.send(&gated), duplicate);
            assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
            assert_eq!((duplicate.status.as_u16(), duplicate.is_replay()), (201, true));
        }
        assert_eq!(upstream.total(), 20);
    }
}
