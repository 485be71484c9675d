//! Scopes from verified JWTs and cookies, JWKS rotation, derived keys and fail-open routes.

use std::assert_matches;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use oncekey_testkit::{TestRequest, free_address, scratch_dir, wait_until};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, stdout_json};
use crate::compatibility::docs::example;
use crate::gateway::harness::{Gateway, order, serve_to_exit, setup};

/// A JWT issuer that serves its JWKS until dropped.
pub(crate) struct Issuer {
    address: SocketAddr,
    keys: Arc<Mutex<Vec<(&'static str, EncodingKey)>>>,
    _server: JoinSet<()>,
}

impl Issuer {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("allocate port");
        let address = listener.local_addr().expect("address");
        let keys: Arc<Mutex<Vec<(&'static str, EncodingKey)>>> = Arc::default();
        let published = Arc::clone(&keys);
        let jwks = move || async move {
            let keys: Vec<_> = published.lock().expect("lock keys").iter().map(public_jwk).collect();
            // Disable keep-alive. An open connection would keep serving keys after the issuer is
            // dropped, so tests could not simulate an outage.
            ([("connection", "close")], json!({ "keys": keys }).to_string())
        };
        let router = axum::Router::new().route("/jwks", axum::routing::get(jwks));
        let mut server = JoinSet::new();
        server.spawn(async move { axum::serve(listener, router).await.expect("serve JWKS") });
        let issuer = Self { address, keys, _server: server };
        issuer.rotate("first");
        issuer
    }

    /// Replaces all published keys with a new one.
    fn rotate(&self, id: &'static str) {
        let pair = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("create key");
        *self.keys.lock().expect("lock keys") = vec![(id, EncodingKey::from_ec_der(&pair.serialize_der()))];
    }

    /// Signs a token that expires in `seconds` with the current key.
    pub(crate) fn token(&self, subject: &str, seconds: i64) -> String {
        #[expect(clippy::disallowed_methods, reason = "the program under test reads the machine's clock")]
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
        let expires = i64::try_from(now).expect("timestamp") + seconds;
        let claims = json!({ "sub": subject, "exp": expires, "iss": "issuer", "aud": "orders" });
        let keys = self.keys.lock().expect("lock keys");
        let (id, key) = &keys[0];
        let header = Header { kid: Some((*id).to_owned()), ..Header::new(Algorithm::ES256) };
        jsonwebtoken::encode(&header, &claims, key).expect("sign token")
    }

    /// Returns the `[jwt]` section that trusts this issuer.
    pub(crate) fn jwt_config(&self) -> String {
        let address = self.address;
        format!(
            "[jwt]\njwks = \"http://{address}/jwks\"\nissuer = \"issuer\"\naudience = [\"orders\"]\nleeway = \"0s\"\n"
        )
    }

    fn settings(&self) -> String {
        self.jwt_config() + "[defaults]\nscope = [\"jwt:sub\", \"header:X-Account-Id\"]\n"
    }
}

fn public_jwk((id, key): &(&'static str, EncodingKey)) -> Value {
    let mut jwk =
        serde_json::to_value(Jwk::from_encoding_key(key, Algorithm::ES256).expect("create key")).expect("JSON");
    jwk["kid"] = json!(id);
    jwk
}

fn bearer_order(token: &str, key: &str) -> TestRequest {
    TestRequest::post("/orders").key(key).header("authorization", &format!("Bearer {token}")).json("{}")
}

/// Returns the scope source and the scope of each record.
fn stored_scopes(gateway: &Gateway) -> Vec<(String, String)> {
    let listed = stdout_json(&gateway.run_cli(&["records", "list", "--json"]));
    let text = |record: &Value, name: &str| record[name].as_str().expect(name).to_owned();
    let records = listed["records"].as_array().expect("records");
    records.iter().map(|record| (text(record, "scope_source"), text(record, "scope"))).collect()
}

#[tokio::test]
async fn jwt_scope_survives_token_renewal() {
    let issuer = Issuer::start().await;
    let (upstream, gateway) = setup(&issuer.settings()).await;
    let token = issuer.token("acc-1", 600);
    assert!(!gateway.send(&bearer_order(&token, "k")).await.is_replay());
    assert!(
        gateway.send(&bearer_order(&issuer.token("acc-1", 700), "k")).await.is_replay(),
        "renewed token should have the same scope"
    );
    assert!(!gateway.send(&bearer_order(&issuer.token("acc-2", 600), "k")).await.is_replay());

    // An invalid token is rejected, even if the next scope source has a value.
    let forged = bearer_order(&format!("{}x", issuer.token("acc-1", 600)), "k").scope("acc-1");
    let expired = bearer_order(&issuer.token("acc-1", -1), "k").scope("acc-1");
    for (request, expected) in [(forged, "does not match any known key"), (expired, "the token has expired")] {
        let response = gateway.send(&request).await;
        assert_eq!(response.problem(), Some("scope-invalid"), "should not fall back to the header");
        assert!(response.json()["detail"].as_str().expect("detail should exist").contains(expected));
        assert_eq!(response.json()["retry"], "same-key", "client should retry with the same key");
    }
    assert!(!gateway.send(&order("k")).await.is_replay(), "header scope should be separate");
    assert_eq!(upstream.total(), 3);

    let mut scopes = stored_scopes(&gateway);
    scopes.sort();
    let named = |source: &str, scope: &str| (source.to_owned(), scope.to_owned());
    assert_eq!(scopes, [named("header:X-Account-Id", "acc-1"), named("jwt:sub", "acc-1"), named("jwt:sub", "acc-2")]);
    let logs = gateway.process.stderr().all().join("\n");
    let (_, signature) = token.rsplit_once('.').expect("signature should exist");
    assert!(!logs.contains(&token) && !logs.contains(signature), "{logs}");
}

#[tokio::test]
async fn jwks_rotates_and_survives_issuer_outage() {
    let issuer = Issuer::start().await;
    let (upstream, gateway) = setup(&issuer.settings()).await;
    let old = issuer.token("acc-1", 600);
    assert_eq!(gateway.send(&bearer_order(&old, "k-1")).await.problem(), None);
    issuer.rotate("second");
    let new = &issuer.token("acc-1", 600);
    wait_until("the new key", async || {
        let response = gateway.send(&bearer_order(new, "k-2")).await;
        assert_matches!(response.problem(), None | Some("scope-invalid"), "{response:?}");
        response.problem().is_none().then_some(())
    })
    .await;
    assert_eq!(
        gateway.send(&bearer_order(&old, "k-1")).await.problem(),
        Some("scope-invalid"),
        "old key should be removed"
    );
    drop(issuer);
    assert!(gateway.send(&bearer_order(new, "k-2")).await.is_replay(), "cached keys should remain");
    assert_eq!(upstream.total(), 2);
}

#[tokio::test]
async fn reload_keeps_jwks_until_replacement_loads() {
    let issuer = Issuer::start().await;
    let (_upstream, mut gateway) = setup(&issuer.settings()).await;
    let token = issuer.token("acc-1", 600);
    assert!(!gateway.send(&bearer_order(&token, "k")).await.is_replay());
    let settings = issuer.settings();
    let new_issuer = Issuer::start().await;
    drop(issuer);
    let (reloaded, log) = gateway.try_reload(&format!("{settings}duplicate_wait = \"3s\"\n")).await;
    assert!(reloaded, "issuer outage should not block the reload: {log:?}");
    assert!(gateway.send(&bearer_order(&token, "k")).await.is_replay());
    gateway.reload(&new_issuer.settings()).await;
    assert_eq!(
        gateway.send(&bearer_order(&token, "k")).await.problem(),
        Some("scope-invalid"),
        "old issuer should no longer be trusted"
    );
    assert!(gateway.send(&bearer_order(&new_issuer.token("acc-1", 600), "k")).await.is_replay());
    let (reloaded, log) =
        gateway.try_reload("[jwt]\njwks = \"file:absent\"\nissuer = 'i'\n[defaults]\nscope = [\"jwt:sub\"]\n").await;
    assert!(!reloaded && log.iter().any(|line| line.contains("jwt.jwks: file:absent")), "{log:?}");
    assert!(gateway.send(&bearer_order(&new_issuer.token("acc-1", 600), "k")).await.is_replay());
}

#[test]
fn missing_jwks_fails_startup() {
    let closed_port = free_address().expect("allocate port");
    for (jwks, code) in
        [(format!("http://{closed_port}/jwks"), EXIT_UNAVAILABLE), ("file:absent.json".to_owned(), EXIT_USAGE)]
    {
        let settings = format!(
            "start_timeout = \"0s\"\n[jwt]\njwks = \"{jwks}\"\nissuer = 'i'\n[defaults]\nscope = [\"jwt:sub\"]\n"
        );
        assert_failure(&serve_to_exit("sqlite:oncekey.db", &settings), code, &[&format!("jwt.jwks: {jwks}: ")]);
    }
}

#[tokio::test]
async fn cookie_scope_is_hashed_and_cannot_be_stripped() {
    let (upstream, gateway) = setup("[defaults]\nscope = [\"cookie:sid\"]\n").await;
    let cookie_order = |cookie: &str| TestRequest::post("/orders").key("k").header("cookie", cookie).json("{}");
    assert!(!gateway.send(&cookie_order("theme=dark; sid=secret-1")).await.is_replay());
    assert!(gateway.send(&cookie_order("sid=secret-1")).await.is_replay());
    // A proxy normally removes headers named in `Connection`. The upstream would then execute the
    // request without the cookie that determined its scope.
    assert!(!gateway.send(&cookie_order("sid=secret-2").header("connection", "cookie")).await.is_replay());
    assert_eq!(gateway.send(&cookie_order("sid=secret-1; sid=secret-2")).await.problem(), Some("scope-invalid"));
    assert_eq!(upstream.requests()[1].headers["cookie"], "sid=secret-2", "cookie should reach the upstream");
    let output = format!("{:?} {}", stored_scopes(&gateway), gateway.process.stderr().all().join("\n"));
    assert!(!output.contains("secret"), "{output}");
}

/// `forward_key_as` sends the upstream a key that is derived from the scope and the client's key.
#[tokio::test]
async fn derived_key_cannot_be_forged_or_stripped() {
    let settings = "[defaults]\nforward_key_as = ['Idempotence-Key']\nfingerprint.headers = ['X-Tenant']\n";
    let (upstream, gateway) = setup(settings).await;
    let request = order("abc").header("idempotence-key", "mine").header("x-tenant", "a");
    let request = request.header("connection", "idempotence-key, x-tenant");
    assert_eq!(gateway.send(&request).await.problem(), None);
    let headers = &upstream.requests()[0].headers;
    let keys: Vec<_> = headers.get_all("idempotence-key").iter().collect();
    assert_eq!(keys, ["0461b51f-6dcf-4c20-a31d-d3b5d0381b4e"]);
    assert_eq!(headers["idempotency-key"], "abc");
    assert_eq!(headers["x-tenant"], "a", "a retry would be compared with a header that the upstream never saw");
}

#[tokio::test]
async fn only_fail_open_route_serves_during_store_outage() {
    let routes = "[[route]]\npath = \"/orders\"\nfail_open = true\n[[route]]\npath = \"/payments\"\n";
    let (upstream, gateway) = setup(&format!("store_timeout = \"100ms\"\n{routes}")).await;
    // Requests that must reach the store use this peer, which has the default `store_timeout`. On a
    // busy machine, a healthy store can take over 100 ms, and the first gateway would fail open.
    let peer = gateway.start_peer(&upstream.url(), routes).await;
    assert_eq!(peer.send(&order("before")).await.header("oncekey-unguarded"), None);
    // Hold the write lock so that claims time out with an ambiguous result.
    let database = rusqlite::Connection::open(gateway.store_file()).expect("open database");
    database.execute_batch("BEGIN IMMEDIATE").expect("lock database");
    let payment = TestRequest::post("/payments").scope("acc-1").key("k").json("{}");
    assert_eq!(gateway.send(&payment).await.problem(), Some("store-unavailable"));
    assert_eq!(upstream.total(), 1, "fail-closed route should not execute");
    for executions in [1, 2] {
        let response = gateway.send(&order("k").header("oncekey-attempt", "9")).await;
        assert_eq!((response.problem(), response.header("oncekey-unguarded")), (None, Some("store-unavailable")));
        assert_eq!(upstream.executions("acc-1", "k"), executions);
    }
    assert!(upstream.requests().last().expect("last request").headers.get("oncekey-attempt").is_none());
    gateway.wait_for_metric("oncekey_requests_total{route=\"/orders\",outcome=\"fail_open\"} 2").await;
    database.execute_batch("ROLLBACK").expect("unlock database");
    wait_until("the store to recover", async || {
        let response = gateway.send(&order("after")).await;
        (response.problem().is_none() && response.header("oncekey-unguarded").is_none()).then_some(())
    })
    .await;
    assert!(peer.send(&order("after")).await.is_replay());
}

#[tokio::test(flavor = "multi_thread")] // The issuer must respond while this thread waits for the gateway to exit.
async fn public_key_requires_an_issuer_or_an_audience() {
    let issuer = Issuer::start().await;
    let settings = format!("jwt.jwks = 'http://{}/jwks'\ndefaults.scope = ['jwt:sub']\n", issuer.address);
    let expected = ["requires `jwt.issuer` or `jwt.audience`", "forward authentication"];

    let (_upstream, mut gateway) = setup(&format!("{settings}jwt.audience = 'orders'")).await;
    let (reloaded, log) = gateway.try_reload(&settings).await;
    assert!(!reloaded && log.iter().any(|line| line.contains(expected[0])), "{log:?}");
    assert_failure(&serve_to_exit("sqlite:oncekey.db", &settings), EXIT_USAGE, &expected);
}

#[tokio::test]
async fn application_s_own_tokens_identify_its_customers() {
    const HEADING: &str = "Tokens that your application signs";
    // Its base64 encoding has padding and both special characters, and is longer than one line.
    let secret = "~~~???".repeat(12) + "x";
    let directory = scratch_dir().expect("create directory");
    let mut shell = std::process::Command::new("sh");
    shell.args(["-ec", &example("gateway/scopes", HEADING, "sh")]).env("SECRET_KEY", &secret);
    assert!(shell.current_dir(directory.path()).status().expect("run sh").success());
    let file = directory.path().join("jwks.json").display().to_string();
    let (upstream, gateway) = setup(&example("gateway/scopes", HEADING, "toml").replace("jwks.json", &file)).await;

    let send = async |subject: &str, expires: u64| {
        let key = EncodingKey::from_secret(secret.as_bytes()).expect("key");
        let token = jsonwebtoken::encode(&Header::default(), &json!({ "sub": subject, "exp": expires }), &key);
        let bearer = format!("Bearer {}", token.expect("sign token"));
        let response = gateway.send(&order("k").header("authorization", &bearer)).await;
        (response.status.as_u16(), response.is_replay())
    };
    assert_eq!(send("ann", 9_000_000_000).await, (201, false));
    assert_eq!(send("ann", 9_000_000_001).await, (201, true));
    assert_eq!(send("bob", 9_000_000_000).await, (201, false));
    assert_eq!(upstream.total(), 2);
    let found = gateway.admin_get("/api/v1/records?scope=ann").await.json();
    assert_eq!(found["records"].as_array().map(Vec::len), Some(1), "{found}");
}

#[tokio::test]
async fn first_missing_scope_and_first_invalid_key_of_each_route_are_logged() {
    let (_upstream, mut gateway) =
        setup("[defaults]\nscope = ['authorization']\n[[route]]\npath = '/orders'\n[[route]]").await;
    for path in ["/orders", "/hooks/gitlab/secret123", "/orders", "/other"] {
        let anonymous = TestRequest::post(path).header("idempotency-key", "secret-key");
        assert_eq!(gateway.send(&anonymous).await.problem(), Some("scope-missing"));
        let invalid = TestRequest::post(path).header("idempotency-key", "secret key").header("authorization", "secret");
        assert_eq!(gateway.send(&invalid).await.problem(), Some("key-invalid"));
    }
    gateway.terminate().await;
    let log = gateway.process.stderr().wait_for_eof().await;
    let entries = log.iter().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let rejections = entries.filter(|entry| entry["code"].is_string());
    let logged: Vec<_> = rejections.map(|entry| json!([entry["level"], entry["route"], entry["code"]])).collect();
    let expected =
        [("/orders", "scope-missing"), ("/orders", "key-invalid"), ("*", "scope-missing"), ("*", "key-invalid")];
    assert_eq!(logged, expected.map(|(route, code)| json!(["WARN", route, code])));
    assert!(!log.concat().contains("secret"), "{log:?}");
}
