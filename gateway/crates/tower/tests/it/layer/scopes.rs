//! Scope extraction and isolation.

use std::sync::OnceLock;

use http::Request;
use oncekey_core::ScopeSource;
use oncekey_store::Filter;
use oncekey_testkit::store::Actions as _;
use oncekey_tower::{InvalidScope, Route, ScopeExtractor};

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

fn with_sources(sources: &[&str]) -> Setup {
    with_extractors(sources.iter().map(|source| ScopeExtractor::from(source.parse::<ScopeSource>().unwrap())))
}

fn with_extractors(extractors: impl IntoIterator<Item = ScopeExtractor>) -> Setup {
    Setup::with_route(orders().scope(extractors.into_iter().collect()))
}

fn request_with(headers: &[(&str, &str)]) -> Request<TestBody> {
    let request = Request::post("/orders").header("Idempotency-Key", "k");
    headers
        .iter()
        .fold(request, |request, (name, value)| request.header(*name, value.as_bytes()))
        .body(full("{}"))
        .unwrap()
}

#[tokio::test(start_paused = true)]
async fn keys_are_isolated_by_scope() {
    let harness = Harness::new(Upstream::counting()).await;
    for account in ["acc-1", "acc-2", "ACC-1", "acc-1 x"] {
        assert!(!replayed(&harness.send(request_with(&[("X-Account-Id", account)])).await), "{account}");
        assert!(replayed(&harness.send(request_with(&[("X-Account-Id", account)])).await), "{account}");
    }
    assert!(
        replayed(&harness.send(request_with(&[("X-Account-Id", " acc-1\t")])).await),
        "surrounding whitespace is trimmed"
    );
}

#[tokio::test(start_paused = true)]
async fn first_source_with_value_wins() {
    let harness = with_sources(&["header:X-Tenant", "authorization", "static:all"]).start(Upstream::counting()).await;
    let (tenant, credential) = (("X-Tenant", "t"), ("Authorization", "Bearer a"));
    // All requests use one key, so a request is a replay (`true`) if an earlier row had the same scope.
    let steps: [(&[(&str, &str)], bool); 10] = [
        (&[tenant, credential], false),
        (&[tenant], true),
        (&[tenant, ("Authorization", "Bearer b")], true),
        (&[credential], false),
        (&[("X-Tenant", ""), credential], true),
        (&[("X-Tenant", "  "), credential], true),
        (&[("Authorization", "Bearer b")], false),
        (&[], false),
        (&[("Authorization", ""), ("X-Tenant", "")], true),
        (&[("X-Other", "x")], true),
    ];
    for (headers, replay) in steps {
        assert_eq!(replayed(&harness.send(request_with(headers)).await), replay, "{headers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn same_value_from_different_sources_is_distinct() {
    let harness = with_sources(&["header:X-A", "header:X-B"]).start(Upstream::counting()).await;
    assert!(!replayed(&harness.send(request_with(&[("X-A", "v")])).await));
    assert!(!replayed(&harness.send(request_with(&[("X-B", "v")])).await));
    assert!(replayed(&harness.send(request_with(&[("X-B", "v")])).await));
}

#[tokio::test(start_paused = true)]
async fn scope_missing_lists_sources() {
    let harness = with_sources(&["header:X-Tenant", "authorization"]).start(Upstream::counting()).await;
    let response = harness.send(request_with(&[("X-Tenant", "")])).await;
    assert_eq!(problem(&response), Some("scope-missing"));
    let json: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
    let detail = json["detail"].as_str().unwrap();
    for expected in ["header:X-Tenant", "authorization", "`scope`"] {
        assert!(detail.contains(expected), "{detail}");
    }
}

#[tokio::test(start_paused = true)]
async fn repeated_or_malformed_scope_is_invalid() {
    let harness = with_sources(&["header:X-Tenant", "authorization", "static:all"]).start(Upstream::counting()).await;
    let (longest, long) = ("é".repeat(255), "é".repeat(256));
    let invalid: [&[(&str, &str)]; 4] = [
        &[("X-Tenant", "a"), ("X-Tenant", "a")],
        &[("X-Tenant", ""), ("X-Tenant", "")],
        &[("X-Tenant", &long)],
        &[("Authorization", "Bearer a"), ("Authorization", "Bearer a")],
    ];
    for headers in invalid {
        assert_eq!(problem(&harness.send(request_with(headers)).await), Some("scope-invalid"), "{headers:?}");
    }
    let latin1 = Request::post("/orders").header("Idempotency-Key", "k").header("X-Tenant", &b"\xe9"[..]);
    assert_eq!(problem(&harness.send(latin1.body(full("{}")).unwrap()).await), Some("scope-invalid"));
    assert_eq!(harness.runs(), 0);
    assert_eq!(harness.send(request_with(&[("X-Tenant", &longest)])).await.status(), 201);
}

#[tokio::test(start_paused = true)]
async fn cookie_is_parsed_leniently() {
    let harness = with_sources(&["cookie:sid"]).start(Upstream::counting()).await;
    assert!(!replayed(&harness.send(request_with(&[("Cookie", "sid=a")])).await));
    let same: [&[(&str, &str)]; 7] = [
        &[("Cookie", "x=1; sid=a; y=2")],
        &[("Cookie", "x=1;sid=a;")],
        &[("Cookie", "x=1; sid = a ;y")],
        &[("Cookie", "x=1"), ("Cookie", "sid=a"), ("Cookie", "y=2")],
        &[("Cookie", "sid=a"), ("Cookie", "")],
        &[("Cookie", "; ;=z;sid=a; SID=b; xsid=c; sidx=d")],
        &[("Cookie", "x=sid=b; sid=a")],
    ];
    for headers in same {
        assert!(replayed(&harness.send(request_with(headers)).await), "{headers:?}");
    }
    for other in ["sid=A", "sid=\"a\"", "sid=a=", "sid=a b"] {
        assert!(!replayed(&harness.send(request_with(&[("Cookie", other)])).await), "{other}");
    }
}

#[tokio::test(start_paused = true)]
async fn cookie_is_stored_as_digest() {
    let harness = with_sources(&["cookie:sid"]).start(Upstream::counting()).await;
    harness.send(request_with(&[("Cookie", "sid=secret")])).await;
    let record = harness.store.handle().list(&Filter::default(), None, 10).await.unwrap().records.remove(0).record;
    // The SHA-256 hash of `secret`.
    let digest = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";
    assert_eq!((record.identity.scope().source(), record.identity.scope().value()), ("cookie:sid", digest));
}

#[tokio::test(start_paused = true)]
async fn repeated_cookie_is_invalid_and_empty_cookie_is_skipped() {
    let harness = with_sources(&["cookie:sid", "header:X-Tenant"]).start(Upstream::counting()).await;
    for twice in ["sid=a; sid=b", "sid=a; sid=a", "sid=; sid=a"] {
        let response = harness.send(request_with(&[("Cookie", twice), ("X-Tenant", "t")])).await;
        assert_eq!(problem(&response), Some("scope-invalid"), "{twice}");
    }
    let split = harness.send(request_with(&[("Cookie", "sid=a"), ("Cookie", "sid=b")])).await;
    assert_eq!(problem(&split), Some("scope-invalid"));
    assert_eq!(harness.runs(), 0);
    assert!(!replayed(&harness.send(request_with(&[("X-Tenant", "t")])).await));
    for none in ["", "sid", "sid=", "sid= ;", "Sid=a"] {
        assert!(replayed(&harness.send(request_with(&[("Cookie", none), ("X-Tenant", "t")])).await), "{none}");
    }
    assert_eq!(problem(&harness.send(request_with(&[("Cookie", "sid=")])).await), Some("scope-missing"));
}

/// The result of an authentication middleware.
#[derive(Clone)]
struct Session(Result<Option<String>, InvalidScope>);

impl Session {
    fn new(value: &str) -> Self {
        Self(Ok(Some(value.to_owned())))
    }

    fn extractor() -> ScopeExtractor {
        ScopeExtractor::new("session", |head| match head.extensions.get::<Self>() {
            Some(session) => session.0.clone(),
            None => Ok(None),
        })
    }

    fn request(&self) -> Request<TestBody> {
        let mut request = request_with(&[("X-Tenant", "t")]);
        request.extensions_mut().insert(self.clone());
        request
    }
}

#[tokio::test(start_paused = true)]
async fn custom_extractor_reads_extension() {
    let harness = with_extractors([Session::extractor()]).start(Upstream::counting()).await;
    assert!(!replayed(&harness.send(Session::new("a").request()).await));
    assert!(!replayed(&harness.send(Session::new("b").request()).await));
    assert!(replayed(&harness.send(Session::new("a").request()).await));
    let record = harness.store.handle().list(&Filter::default(), None, 10).await.unwrap().records.remove(0).record;
    assert_eq!(record.identity.scope().source(), "session");
    let response = harness.send(request_with(&[])).await;
    assert_eq!(problem(&response), Some("scope-missing"));
    assert!(String::from_utf8_lossy(response.body()).contains("no value was found in session ("));
}

#[tokio::test(start_paused = true)]
async fn empty_extractor_is_skipped_and_error_rejects() {
    let tenant = ScopeExtractor::from("header:X-Tenant".parse::<ScopeSource>().unwrap());
    let harness = with_extractors([Session::extractor(), tenant]).start(Upstream::counting()).await;
    assert!(!replayed(&harness.send(request_with(&[("X-Tenant", "t")])).await));
    assert!(replayed(&harness.send(Session::new("").request()).await));
    assert!(replayed(&harness.send(Session(Ok(None)).request()).await));
    let rejected = harness.send(Session(Err(InvalidScope::new("Sign in again."))).request()).await;
    assert_eq!((rejected.status().as_u16(), problem(&rejected)), (400, Some("scope-invalid")));
    assert!(String::from_utf8_lossy(rejected.body()).contains("\"detail\":\"Sign in again.\""));
    for value in ["x".repeat(256).as_str(), "a\nb"] {
        assert_eq!(problem(&harness.send(Session::new(value).request()).await), Some("scope-invalid"));
    }
    assert_eq!(harness.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn path_scope_is_the_normalized_path() {
    let harness = Setup::with_route(Route::all().scope(ScopeSource::Path.into())).start(Upstream::counting()).await;
    let long = format!("/{}", "x".repeat(300));
    for (path, runs) in [("/a", 1), ("/A/", 1), ("/b", 2), (&long, 3)] {
        harness.send(post("k").uri(path).body(full("")).unwrap()).await;
        assert_eq!(harness.runs(), runs, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn scope_is_extracted_again_after_a_refresh() {
    static ACCOUNT: OnceLock<String> = OnceLock::new();
    let scope = ScopeExtractor::new("session", |_| Ok(ACCOUNT.get().cloned()))
        .with_refresh(|_| Some(Box::pin(async { ACCOUNT.set("acc-1".to_owned()).unwrap() })));
    assert_eq!(with_extractors([scope]).start(Upstream::counting()).await.send(order("k")).await.status(), 201);
}

#[tokio::test(start_paused = true)]
async fn spellings_of_one_credential_share_a_scope() {
    for (source, name) in [
        ("authorization", "Authorization"),
        ("stripe-account", "Authorization"),
        ("secret-header:Authorization", "Authorization"),
        ("secret-header:Proxy-Authorization", "Proxy-Authorization"),
    ] {
        let harness = with_sources(&[source]).start(Upstream::counting()).await;
        for (value, is_replay) in [
            ("Bearer x", false),
            ("bearer x", true),
            ("BEARER   x", true),
            (" Bearer\tx ", true),
            ("Bearer X", false),
            ("Basic x", false),
            ("bare-key", false),
            ("Bare-Key", false),
        ] {
            let response = harness.send(request_with(&[(name, value), ("Stripe-Account", "acct_1")])).await;
            assert_eq!((response.status().as_u16(), replayed(&response)), (201, is_replay), "{source} {value:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn api_key_has_no_scheme() {
    let harness = with_sources(&["secret-header:X-Api-Key"]).start(Upstream::counting()).await;
    for value in ["Key x", "key x", "key  x"] {
        harness.send(request_with(&[("X-Api-Key", value)])).await;
    }
    assert_eq!(harness.runs(), 3);
}
