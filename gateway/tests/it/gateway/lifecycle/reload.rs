//! Configuration reload on SIGHUP. A reload is atomic, each request sees one configuration, and
//! fingerprint changes never turn a retry into a mismatch.
//!
//! The tests recognize the active `profile` by the status of a mismatch: 409 by default, 422 for `ietf`
//! and 400 for `stripe`. Keys are quoted, as the IETF draft specifies.

use std::sync::atomic::{AtomicBool, Ordering};

use oncekey_testkit::{Client, CountingUpstream, TestRequest, TestResponse, wait_until};
use rustix::fs::{CWD, FileType, Mode, OFlags, mknodat, openat};
use tokio::task::JoinSet;

use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS, keyed, order, setup};

const LAST_RELOAD_OK: &str = "oncekey_config_last_reload_successful";

/// Returns the value of the `/metrics` line that starts with `prefix`.
async fn metric(gateway: &Gateway, prefix: &str) -> Option<String> {
    let text = gateway.metrics().await;
    text.lines().find_map(|line| Some(line.strip_prefix(prefix)?.trim().to_owned()))
}

fn order_with_trace(key: &str, trace: &str) -> TestRequest {
    order(key).header("x-trace", trace)
}

#[tokio::test]
async fn reload_applies_to_open_connections() {
    let (old_upstream, new_upstream) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let mut gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("upstream = \"{}\"\n", old_upstream.url())).await;
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("1"));
    let client = gateway.client();
    let used = order("\"used\"");
    client.call(&used).await.expect("response");
    let mismatch = keyed("\"used\"").json("{}");
    assert_eq!(client.call(&mismatch).await.expect("response").status, 409);

    let settings = format!(
        "upstream = \"{}\"\nprofile = \"ietf\"\n[defaults]\nkey = \"required\"\n[[route]]\npath = \"/orders\"\n[[route]]\npath = \"/refunds\"\n",
        new_upstream.url()
    );
    gateway.reload(&settings).await;
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("1"));
    for route in ["/orders", "/refunds"] {
        let counter = format!("oncekey_requests_total{{route=\"{route}\",outcome=\"executed\"}}");
        assert_eq!(metric(&gateway, &counter).await.as_deref(), Some("0"), "{route}");
    }
    let levels = gateway.stats().await["route_guarantees"].clone();
    assert_eq!(levels, serde_json::json!({"/orders": "at_most_once", "/refunds": "at_most_once"}));

    assert_eq!(client.call(&mismatch).await.expect("response").status, 422);
    assert!(client.call(&used).await.expect("response").is_replay());
    let keyless = client.call(&TestRequest::post("/refunds").json("{}")).await.expect("response");
    assert_eq!(keyless.problem(), Some("key-missing"));
    assert_eq!(client.call(&order("\"new\"")).await.expect("response").status, 201);
    assert_eq!((old_upstream.total(), new_upstream.total()), (1, 1));

    // Without routes, every path is protected again and the key is optional.
    gateway.reload(&format!("upstream = \"{}\"\n", old_upstream.url())).await;
    assert_eq!(client.call(&TestRequest::post("/refunds").json("{}")).await.expect("response").status, 201);
    assert_eq!(old_upstream.total(), 2);
    gateway.stop().await;
}

#[tokio::test]
async fn invalid_config_is_rejected_with_all_errors() {
    let (_upstream, mut gateway) = setup("").await;
    let invalid =
        "profile = \"ietf\"\n[defaults]\nduplicate_wait = 3\nkey = \"required\"\n[[route]]\npath = \"orders\"\n";
    let (reloaded, log) = gateway.try_reload(invalid).await;
    let log = log.join("\n");
    assert!(!reloaded, "{log}");
    for diagnostic in
        ["oncekey.toml:4:18: defaults.duplicate_wait: 3 needs a unit", "oncekey.toml:7:8: route.path: invalid path"]
    {
        assert!(log.contains(diagnostic), "{log}");
    }
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("0"));
    gateway.send(&order("\"used\"")).await;
    let mismatch = keyed("\"used\"").json("{}");
    assert_eq!(gateway.send(&mismatch).await.status, 409);
    assert_eq!(gateway.send(&TestRequest::post("/orders").json("{}")).await.status, 201);

    gateway.reload("profile = \"ietf\"\n").await;
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("1"));
    assert_eq!(gateway.send(&mismatch).await.status, 422);
    gateway.stop().await;
}

#[tokio::test]
async fn restart_only_settings_are_reported_and_ignored() {
    let (upstream, mut gateway) = setup("").await;
    gateway.send(&order("\"k\"")).await;
    let log = gateway.reload("namespace = \"other\"\nnode_lease = \"1m\"\nprofile = \"ietf\"\n").await;
    assert!(log.contains("namespace, node_lease"), "{log}");
    // A replay shows that the namespace did not change.
    assert!(gateway.send(&order("\"k\"")).await.is_replay());
    let mismatch = keyed("\"k\"").json("{}");
    assert_eq!(gateway.send(&mismatch).await.status, 422);
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn unmet_guarantee_rejects_reload() {
    let (_upstream, mut gateway) = setup("").await;
    let settings = "[[route]]\npath = \"/orders\"\nkey = \"required\"\nmin_guarantee = \"exactly_once\"\n";
    let (reloaded, log) = gateway.try_reload(settings).await;
    let log = log.join("\n");
    assert!(!reloaded && log.contains("route /orders: min_guarantee = "), "{log}");
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("0"));
    assert_eq!(
        gateway.send(&TestRequest::post("/orders").json("{}")).await.status,
        201,
        "key should still be optional"
    );
    gateway.reload(&settings.replace("exactly", "at_most")).await;
    assert_eq!(gateway.send(&TestRequest::post("/orders").json("{}")).await.problem(), Some("key-missing"));
    gateway.stop().await;
}

/// A record stores the fingerprint settings (the recipe) that it was created with. If retries were
/// compared under the new settings instead, a reload would turn them into mismatches.
#[tokio::test]
async fn record_keeps_recipe_across_reloads() {
    let upstream = CountingUpstream::start().await;
    // Disable the cache so that each retry is compared with the stored record.
    let without_header = "replay_cache_ttl = \"0s\"\n";
    let with_header = "replay_cache_ttl = \"0s\"\n[defaults]\nfingerprint.headers = [\"X-Trace\"]\n";
    let mut gateway = Gateway::start(&upstream.url(), without_header).await;
    assert_eq!(gateway.send(&order_with_trace("\"old\"", "1")).await.status, 201);
    gateway.reload(with_header).await;
    assert!(gateway.send(&order_with_trace("\"old\"", "2")).await.is_replay());
    // New records use the new recipe.
    assert_eq!(gateway.send(&order_with_trace("\"new\"", "1")).await.status, 201);
    assert_eq!(gateway.send(&order_with_trace("\"new\"", "2")).await.problem(), Some("key-reused"));

    gateway.reload(without_header).await;
    assert!(gateway.send(&order_with_trace("\"new\"", "1")).await.is_replay());
    assert_eq!(gateway.send(&order_with_trace("\"new\"", "2")).await.problem(), Some("key-reused"));
    assert!(gateway.send(&order_with_trace("\"old\"", "3")).await.is_replay());
    assert_eq!(upstream.total(), 2);
    gateway.stop().await;
}

#[tokio::test]
async fn running_request_keeps_original_policy() {
    let (upstream, mut gateway) = setup("").await;
    let gated = order("\"held\"").header("x-test-gate", "end");
    let client = gateway.client();
    let (first, ()) = tokio::join!(client.call(&gated), async {
        upstream.wait_for_requests(1).await;
        // Under the new policy, a 201 is recorded as `failed` and a retry executes.
        gateway.reload("[defaults]\nretry_status = [201]\n").await;
        upstream.open_gate("end");
    });
    assert_eq!(first.expect("response").status, 201);
    assert!(gateway.send(&gated).await.is_replay());
    assert_eq!(upstream.total(), 1);
    for execution in 2..4 {
        assert!(!gateway.send(&order("\"later\"")).await.is_replay());
        assert_eq!(upstream.total(), execution);
    }
    gateway.stop().await;
}

#[tokio::test]
async fn reload_applies_node_limits() {
    let (upstream, mut gateway) = setup("max_inflight = 1\n").await;
    let (first_client, second_client) = (gateway.client(), gateway.client());
    let gated = |key| order(key).header("x-test-gate", "end");
    let (first, second) = (gated("\"first\""), gated("\"second\""));
    let (first, second, ()) = tokio::join!(first_client.call(&first), second_client.call(&second), async {
        // One request holds the only permit, so the other can start only if the reload adds one.
        upstream.wait_for_requests(1).await;
        let log = gateway.reload("max_inflight = 2\n").await;
        assert!(!log.contains("need a restart"), "{log}");
        upstream.wait_for_requests(2).await;
        upstream.open_gate("end");
    });
    assert_eq!((first.expect("response").status.as_u16(), second.expect("response").status.as_u16()), (201, 201));
    gateway.stop().await;
}

#[tokio::test]
async fn admin_token_is_reloaded_and_validated() {
    let token_file = tempfile::NamedTempFile::new().expect("create file");
    std::fs::write(token_file.path(), "first").expect("write file");
    let settings = format!("[admin]\ntoken = \"file:{}\"\n", token_file.path().display());
    let (_upstream, mut gateway) = setup(&settings).await;
    let client = Client::new(gateway.admin);
    let status_with = async |token: &str| {
        let request = TestRequest::get("/api/v1/stats").header("authorization", &format!("Bearer {token}"));
        client.call(&request).await.expect("response").status.as_u16()
    };
    assert_eq!((status_with("first").await, status_with("second").await), (200, 401));
    std::fs::write(token_file.path(), "second").expect("write file");
    gateway.reload(&settings).await;
    assert_eq!((status_with("first").await, status_with("second").await), (401, 200));
    std::fs::write(token_file.path(), "").expect("write file");
    let (reloaded, log) = gateway.try_reload(&settings).await;
    assert!(!reloaded && log.iter().any(|line| line.contains("admin.token: file:")), "{log:?}");
    assert_eq!(status_with("first").await, 401);
    assert_eq!(status_with("second").await, 200);
    assert_eq!(status_with("").await, 401);
    gateway.stop().await;
}

/// A configuration that can be recognized by the status, type and header of a mismatch response.
struct TestConfig {
    profile: &'static str,
    status: u16,
    /// The value of `fingerprint.headers`, without the brackets.
    headers: &'static str,
}

const CONFIGS: [TestConfig; 2] = [
    TestConfig { profile: "default", status: 409, headers: "" },
    TestConfig { profile: "stripe", status: 400, headers: "\"X-Trace\"" },
];

impl TestConfig {
    fn settings(&self) -> String {
        let Self { profile, headers, .. } = self;
        format!(
            "profile = \"{profile}\"\nproblem_type_base = \"/{profile}/\"\n[defaults]\nfingerprint.headers = [{headers}]\n\
             scope = ['header:X-Account-Id']\n\
             error_headers = {{ X-Profile = \"{profile}\" }}\n[[route]]\npath = \"/{profile}\"\n[[route]]\npath = \"/orders\"\n"
        )
    }

    fn matches(&self, response: &TestResponse) -> bool {
        let problem_type = format!("/{}/key-reused", self.profile);
        let body = response.json();
        response.status == self.status
            && body["type"] == *problem_type
            && body["status"] == self.status
            && response.header("x-profile") == Some(self.profile)
    }
}

/// Sends an operation, its retry, a mismatch and an unprotected request, and checks each response.
async fn check_requests(client: &Client, key: &str) -> Result<(), String> {
    let first = client.call(&order_with_trace(key, "1")).await.map_err(|error| format!("{key}, first: {error}"))?;
    let retry = client.call(&order_with_trace(key, "1")).await.map_err(|error| format!("{key}, retry: {error}"))?;
    if first.status != 201 || first.is_replay() || !retry.is_replay() || first.body != retry.body {
        return Err(format!("{key}: {first:?}, then {retry:?}"));
    }
    let mismatch = keyed(key).json("{}");
    let mismatch = client.call(&mismatch).await.map_err(|error| format!("{key}, mismatch: {error}"))?;
    if CONFIGS.iter().filter(|config| config.matches(&mismatch)).count() != 1 {
        return Err(format!("{key}: response matches neither configuration: {mismatch:?}"));
    }
    let unprotected =
        client.call(&TestRequest::get("/anything")).await.map_err(|error| format!("{key}, unprotected: {error}"))?;
    if unprotected.status == 200 { Ok(()) } else { Err(format!("{key}: {unprotected:?}")) }
}

/// `check_requests` must detect lost requests and responses that mix two configurations.
#[tokio::test]
async fn control_mixed_config_and_lost_requests() {
    let upstream = CountingUpstream::start().await;
    for (mixed, original) in [
        ("problem_type_base = \"/stripe/\"", "problem_type_base = \"/default/\""),
        ("X-Profile = \"stripe\"", "X-Profile = \"default\""),
        ("profile = \"stripe\"", "profile = \"default\""),
    ] {
        let settings = CONFIGS[0].settings();
        assert!(settings.contains(original), "{settings}");
        let gateway = Gateway::start(&upstream.url(), &settings.replacen(original, mixed, 1)).await;
        let error = check_requests(&gateway.client(), "\"mixed\"").await.expect_err(mixed);
        assert!(error.contains("matches neither configuration"), "{error}");
    }
    let mut gateway = Gateway::start(&upstream.url(), &CONFIGS[0].settings()).await;
    let client = gateway.client();
    check_requests(&client, "\"whole\"").await.expect("healthy gateway should pass");
    gateway.process.kill9().await.expect("SIGKILL");
    assert!(check_requests(&client, "\"lost\"").await.is_err());
}

#[tokio::test]
#[ignore = "slow"]
async fn reloads_under_load_are_atomic() {
    let (upstream, mut gateway) = setup(&CONFIGS[0].settings()).await;
    let stop = std::sync::Arc::new(AtomicBool::new(false));
    let mut clients = JoinSet::new();
    for number in 0..8 {
        let (client, stop) = (gateway.client(), std::sync::Arc::clone(&stop));
        clients.spawn(async move {
            let mut keys = Vec::new();
            while !stop.load(Ordering::Relaxed) {
                let key = format!("\"client-{number}-{}\"", keys.len());
                check_requests(&client, &key).await?;
                keys.push(key);
            }
            Ok::<_, String>(keys)
        });
    }
    for round in 1..=60 {
        gateway.reload(&CONFIGS[round % 2].settings()).await;
        let before = upstream.total();
        wait_until("requests under this configuration", async || (upstream.total() > before + 8).then_some(())).await;
        // Send up to three extra signals without waiting, so that their reloads overlap with the next
        // round's. Even if signals are merged, the last file written must take effect.
        for _ in 0..round % 4 {
            gateway.process.hang_up().expect("SIGHUP");
        }
    }
    stop.store(true, Ordering::Relaxed);
    let mut operations = 0;
    while let Some(client) = clients.join_next().await {
        for key in client.expect("join task").expect("all responses should be correct") {
            assert_eq!(upstream.executions("acc-1", &key), 1, "{key}");
            operations += 1;
        }
    }
    assert!(operations > 60, "{operations}");
    assert_eq!(metric(&gateway, LAST_RELOAD_OK).await.as_deref(), Some("1"));
    gateway.stop().await;
}

/// Replaces the configuration file with a FIFO that never delivers data, so the reload hangs while
/// reading it. A shutdown that waited for the reload would never finish.
#[tokio::test]
async fn blocked_reload_does_not_delay_shutdown() {
    let mut gateway = Gateway::start("http://127.0.0.1:9", "").await;
    std::fs::remove_file(&gateway.file).expect("remove file");
    mknodat(CWD, &gateway.file, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).expect("create FIFO");
    gateway.process.hang_up().expect("SIGHUP");
    // A non-blocking open for writing fails until the gateway opens the FIFO for reading.
    let write = || openat(CWD, &gateway.file, OFlags::WRONLY | OFlags::NONBLOCK, Mode::empty()).ok();
    let _writer = wait_until("the gateway to open the FIFO", async || write()).await;
    gateway.stop().await;
}
