//! Key rotation and refresh failures.
//!
//! A key set is refreshed every five minutes from a URL and every two seconds from a file. A token that
//! no key verifies triggers an earlier refresh, with a backoff from one second to one minute.

use std::net::SocketAddr;

use axum::Router;
use axum::routing::get;
use http::StatusCode;
use oncekey_testkit::store::advance_time;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::super::fetch::Fetcher;
use super::super::refresh::{RefreshResult, Refresher};
use super::super::{check_jwks, start};
use super::*;

/// Serves a key set until dropped.
struct JwksServer {
    address: SocketAddr,
    response: Arc<Mutex<(u16, Vec<u8>)>>,
    _tasks: JoinSet<()>,
}

impl JwksServer {
    async fn bind(address: SocketAddr, keys: &[Value]) -> Self {
        let listener = TcpListener::bind(address).await.unwrap();
        let response = Arc::new(Mutex::new((200, key_set(keys))));
        let shared = Arc::clone(&response);
        let jwks = async move || {
            let (status, body) = shared.lock().clone();
            // Close each connection. Otherwise the client could keep fetching over a pooled one after a
            // test has dropped the server to simulate an outage.
            (StatusCode::from_u16(status).unwrap(), [("connection", "close")], body)
        };
        let moved = async || (StatusCode::FOUND, [("location", "/jwks")]);
        let router = Router::new().route("/jwks", get(jwks)).route("/moved", get(moved));
        let mut tasks = JoinSet::new();
        tasks.spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { address, response, _tasks: tasks }
    }

    async fn start(keys: &[Value]) -> Self {
        // Reserve the port, so that no other test takes it while this server is down.
        Self::bind(oncekey_testkit::free_address().unwrap(), keys).await
    }

    fn publish(&self, status: u16, body: impl Into<Vec<u8>>) {
        *self.response.lock() = (status, body.into());
    }

    fn config(&self) -> JwtConfig {
        JwtConfig { jwks: format!("http://{}/jwks", self.address).parse().unwrap(), ..config() }
    }
}

fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::at(START))
}

#[tokio::test]
async fn failed_refresh_keeps_current_keys() {
    let (old, new) = (Issuer::new(Algorithm::ES256, Some("old")), Issuer::new(Algorithm::RS256, Some("new")));
    let server = JwksServer::start(&[old.public()]).await;
    let (verifier, mut refresher) = start(&server.config(), clock(), Duration::ZERO).await.expect("valid key set");
    let (old_token, new_token) = (old.sign(&claims()), new.sign(&claims()));
    let accepts = |token: &str| verifier.verify(token.as_bytes()).is_ok();
    let assert_only_old_key = |case: &str| assert!(accepts(&old_token) && !accepts(&new_token), "{case}");
    assert_eq!(refresher.refresh().await, RefreshResult::Unchanged);

    let oversized = [key_set(&[new.public()]), vec![b' '; 1024 * 1024]].concat();
    for (case, status, body) in [
        ("server error", 500, key_set(&[new.public()])),
        ("empty body", 200, Vec::new()),
        ("not JSON", 200, b"<html>".to_vec()),
        ("no keys", 200, key_set(&[])),
        ("too large", 200, oversized),
    ] {
        server.publish(status, body);
        assert_eq!(refresher.refresh().await, RefreshResult::Failed, "{case}");
        assert_only_old_key(case);
    }

    let address = server.address;
    drop(server);
    assert_eq!(refresher.refresh().await, RefreshResult::Failed);
    assert_only_old_key("server is down");

    // The server comes back, adds the new key and then removes the old one.
    let server = JwksServer::bind(address, &[old.public(), new.public()]).await;
    assert_eq!(refresher.refresh().await, RefreshResult::Changed);
    assert!(accepts(&old_token) && accepts(&new_token));
    server.publish(200, key_set(&[new.public()]));
    assert_eq!(refresher.refresh().await, RefreshResult::Changed);
    assert!(!accepts(&old_token) && accepts(&new_token));
}

#[tokio::test]
async fn redirects_are_not_followed() {
    let issuer = Issuer::new(Algorithm::ES256, None);
    let server = JwksServer::start(&[issuer.public()]).await;
    let moved = JwtConfig { jwks: format!("http://{}/moved", server.address).parse().unwrap(), ..config() };
    let error = check_jwks(&moved, Duration::ZERO).await.expect_err("no keys");
    assert!(error.to_string().ends_with("unexpected status 302"), "{error}");
    assert!(check_jwks(&server.config(), Duration::ZERO).await.is_ok());
}

#[tokio::test]
async fn startup_fails_without_keys() {
    let server = JwksServer::start(&[]).await;
    let empty = check_jwks(&server.config(), Duration::ZERO).await.expect_err("no keys");
    assert_eq!(empty.status, crate::error::ExitStatus::Unavailable);
    let config = server.config();
    drop(server);
    let unreachable = check_jwks(&config, Duration::ZERO).await.expect_err("server is down");
    assert_eq!(unreachable.status, crate::error::ExitStatus::Unavailable);
    let file = JwtConfig { jwks: "file:/nowhere/jwks.json".parse().unwrap(), ..config };
    let missing = check_jwks(&file, Duration::from_mins(1)).await.expect_err("no file");
    assert_eq!(missing.status, crate::error::ExitStatus::Usage);
    assert!(missing.to_string().starts_with("jwt.jwks: file:/nowhere/jwks.json: cannot read file"), "{missing}");
}

#[tokio::test(start_paused = true)]
async fn changed_file_is_reloaded() {
    let (old, new) = (Issuer::new(Algorithm::ES256, None), Issuer::new(Algorithm::ES256, None));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, key_set(&[old.public()])).unwrap();
    let config = JwtConfig { jwks: Jwks::File(file.path().to_owned()), ..config() };
    let (verifier, refresher) = start(&config, clock(), Duration::ZERO).await.expect("valid key set");
    let mut tasks = JoinSet::new();
    tasks.spawn(refresher.run());
    let token = new.sign(&claims());
    advance_time(Duration::from_mins(1)).await;
    assert!(verifier.verify(token.as_bytes()).is_err(), "control: the new key is not yet known");
    std::fs::write(&file, key_set(&[new.public()])).unwrap();
    advance_time(Duration::from_secs(5)).await;
    assert!(verifier.verify(token.as_bytes()).is_ok());
    drop(verifier);
    tasks.join_next().await.expect("task was spawned").expect("task exits once the verifier is dropped");
}

#[tokio::test(start_paused = true)]
async fn unknown_key_triggers_rate_limited_refresh() {
    let (old, new) = (Issuer::new(Algorithm::ES256, Some("old")), Issuer::new(Algorithm::ES256, Some("new")));
    let published = Arc::new(Mutex::new(key_set(&[old.public()])));
    let fetch_count = Arc::new(Mutex::new(0));
    let fetch = {
        let (published, fetch_count) = (Arc::clone(&published), Arc::clone(&fetch_count));
        Fetcher::Test(Box::new(move || {
            *fetch_count.lock() += 1;
            Ok(published.lock().clone())
        }))
    };
    let verifier = Arc::new(JwtVerifier::new(&config(), KeySet::parse(&key_set(&[old.public()])).unwrap(), clock()));
    let mut tasks = JoinSet::new();
    tasks.spawn(Refresher::new(&verifier, fetch, key_set(&[old.public()])).run());
    let fetches = || *fetch_count.lock();
    let unknown = new.sign(&claims());
    advance_time(Duration::from_mins(4)).await;
    assert_eq!(fetches(), 0, "not yet due");

    // After a rotation, the first token is rejected and triggers a refresh.
    *published.lock() = key_set(&[old.public(), new.public()]);
    assert!(verifier.verify(unknown.as_bytes()).is_err());
    advance_time(Duration::from_secs(2)).await;
    assert!(verifier.verify(unknown.as_bytes()).is_ok());
    assert_eq!(fetches(), 1);

    // Send four tokens per second with an unknown key for an hour.
    let forged = Issuer::new(Algorithm::ES256, Some("unknown")).sign(&claims());
    for _ in 0..3600 * 4 {
        assert!(verifier.verify(forged.as_bytes()).is_err());
        advance_time(Duration::from_millis(250)).await;
    }
    assert!((30..=75).contains(&fetches()), "expected about one fetch per minute, got {} in an hour", fetches());
}

#[test]
fn jwks_url_requires_tls_or_loopback() {
    for valid in
        ["https://issuer.example/jwks", "http://127.0.0.1:1/j", "http://[::1]/j", "http://localhost/j", "file:j.json"]
    {
        assert_eq!(valid.parse::<Jwks>().map(|jwks| jwks.to_string()).as_deref(), Ok(valid));
    }
    for invalid in [
        "http://issuer.example/jwks",
        "http://10.0.0.1/jwks",
        "http://localhost.example/j",
        "https://user:secret@issuer.example/",
        "ftp://issuer.example/",
        "file:",
        "jwks.json",
        "",
    ] {
        let reason = invalid.parse::<Jwks>().expect_err(invalid);
        assert!(!reason.contains("secret"), "{reason}");
    }
}
