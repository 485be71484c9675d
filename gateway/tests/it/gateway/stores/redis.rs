//! The gateway on Redis: guarantee levels and startup checks.
//!
//! The gateway derives its guarantee level from the server's durability settings; see
//! `docs/gateway/choose-a-store.md`. If it cannot read one of them, the operator can set
//! `assume_guarantee`.

use oncekey_testkit::CountingUpstream;

use crate::command::{EXIT_USAGE, assert_failure, oncekey, run_guide, stderr};
use crate::gateway::harness::{Gateway, order, serve_to_exit};
use crate::server::{blocking, start_redis};

const REQUIRED: &str = "[defaults]\nmin_guarantee = \"at_most_once_until_failover\"\n";

#[tokio::test]
async fn weak_durability_fails_required_guarantee() {
    for (settings, expected) in [
        ("appendonly no", "`appendonly` is no"),
        ("appendonly yes\nappendfsync everysec", "`appendfsync` is everysec"),
        ("appendonly yes\nappendfsync always\nno-appendfsync-on-rewrite yes", "`no-appendfsync-on-rewrite` is yes"),
        ("appendonly yes\nappendfsync always\nmaxmemory-policy allkeys-lru", "`maxmemory-policy` is not noeviction"),
    ] {
        let server = start_redis(settings).await;
        assert_failure(&serve_to_exit(&server.url(), REQUIRED), EXIT_USAGE, &[expected]);
    }
    let server = start_redis("appendonly yes\nappendfsync always").await;
    assert_failure(
        &serve_to_exit(&server.url(), "[defaults]\nmin_guarantee = \"at_most_once\"\n"),
        EXIT_USAGE,
        &["asynchronously"],
    );
}

#[tokio::test]
#[ignore = "slow"]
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
async fn unreadable_setting_can_be_assumed() {
    let upstream = CountingUpstream::start().await;
    let server = start_redis("appendonly yes\nappendfsync always").await;
    let user = ["ACL", "SETUSER", "managed", "on", ">s3cret", "~*", "&*", "+@all", "-config"];
    server.command(&user).expect("create user");
    let url = server.url().replace("redis://", "redis://managed:s3cret@");
    let output = serve_to_exit(&url, REQUIRED);
    assert_failure(&output, EXIT_USAGE, &["`appendfsync` cannot be read"]);
    assert!(!stderr(&output).contains("s3cret"), "{output:?}");
    let assumed = format!("assume_guarantee = \"at_most_once_until_failover\"\n{REQUIRED}");
    let gateway = Gateway::on_store(&url, &upstream.url(), &assumed).await;
    let stats = gateway.stats().await;
    assert_eq!(stats["assumed"], true, "{stats}");
    gateway.stop().await;
    // Negative control: assuming a lower level fails the requirement.
    let output = serve_to_exit(&url, &format!("assume_guarantee = \"best_effort\"\n{REQUIRED}"));
    assert_failure(&output, EXIT_USAGE, &[]);
}

#[tokio::test]
async fn wait_replicas_is_rejected_for_other_stores() {
    let output = serve_to_exit("sqlite:x.db", "wait_replicas = 1");
    assert_failure(&output, EXIT_USAGE, &["wait_replicas: only applies to a Redis store"]);
}

#[tokio::test]
async fn check_reports_permissions_and_durability() {
    let server = start_redis("").await;
    let check = async |url: String| {
        let run = move || {
            oncekey().args(["check", "--scope=path", "--store", &url, "--upstream", "http://127.0.0.1:1"]).output()
        };
        let output = blocking(run).await.expect("run oncekey");
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
    };
    run_guide("gateway/redis.md", "Permissions", &[("REDIS_URL", &server.url())]);
    let report = check(server.url().replace("redis://", "redis://oncekey:PASSWORD@")).await;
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
