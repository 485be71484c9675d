//! Access control for every route and listener type.

use axum::body::Body;
use http::{Method, Request};
use oncekey_admin::{Access, AdminToken, IdenticalTokensError, Tokens};

use crate::fixture::{Fixture, fixture, fixture_with, send_request};

const ID: &str = "00000000-0000-8000-8000-000000000000";

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Health,
    Metrics,
    Dashboard,
    Read,
    Write,
}

const ROUTES: [(Method, &str, Kind); 22] = [
    (Method::GET, "/healthz", Kind::Health),
    (Method::GET, "/readyz", Kind::Health),
    (Method::GET, "/readyz?store", Kind::Health),
    (Method::GET, "/metrics", Kind::Metrics),
    (Method::GET, "/", Kind::Dashboard),
    (Method::GET, "/dashboard/main.js", Kind::Dashboard),
    (Method::GET, "/dashboard/nothing.js", Kind::Read),
    (Method::GET, "/api/status", Kind::Read),
    (Method::GET, "/api/mismatches", Kind::Read),
    (Method::GET, "/nowhere", Kind::Read),
    (Method::GET, "/api/records", Kind::Read),
    (Method::HEAD, "/api/records", Kind::Read),
    (Method::GET, "/api/stats", Kind::Read),
    (Method::GET, "/api/records/{ID}", Kind::Read),
    (Method::GET, "/api/records/{ID}?body=true", Kind::Read),
    (Method::DELETE, "/api/records/{ID}", Kind::Write),
    (Method::POST, "/api/records/{ID}/resolve", Kind::Write),
    (Method::GET, "/api/audit", Kind::Read),
    (Method::GET, "/api/openapi.json", Kind::Read),
    (Method::POST, "/api/records/resolve", Kind::Write),
    (Method::POST, "/api/records/purge", Kind::Write),
    (Method::POST, "/api/sweep", Kind::Write),
];

/// Requests every route. `denial` returns the expected status, or `None` if access must be granted.
async fn assert_denials(fixture: &Fixture, headers: &[Header], denial: impl Fn(Kind) -> Option<u16>) {
    for (method, path, kind) in ROUTES {
        let mut request = Request::builder().method(&method).uri(path.replace("{ID}", ID));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Body::from(r#"{"as":"failed"}"#)).unwrap();
        let status = send_request(&fixture.router, request).await.status;
        assert_eq!([401, 403, 415].contains(&status).then_some(status), denial(kind), "{method} {path} {headers:?}");
    }
}

type Header = (&'static str, &'static str);

fn read_write_access(secret: &str, loopback: bool) -> Access {
    Access::new(Tokens { read_write: Some(AdminToken::new(secret).unwrap()), read_only: None }, loopback).unwrap()
}

const JSON: Header = ("content-type", "application/json");

#[tokio::test]
async fn loopback_allows_local_programs_and_blocks_web_pages() {
    let fixture = fixture().await;
    let host = ("host", "127.0.0.1:9464");
    // Headers, expected denial of a read, expected denial of a write.
    let cases: Vec<(Vec<Header>, Option<u16>, Option<u16>)> = vec![
        (vec![host, JSON], None, None),
        (vec![host, ("content-type", "Application/JSON; charset=utf-8")], None, None),
        (vec![("host", "127.0.0.1"), JSON], None, None),
        (vec![("host", "127.8.9.1:1"), JSON], None, None),
        (vec![("host", "localhost:9464"), JSON], None, None),
        (vec![("host", "LocalHost"), JSON], None, None),
        (vec![("host", "[::1]:9464"), JSON], None, None),
        (vec![host, ("origin", "http://127.0.0.1:9464"), JSON], None, None),
        // DNS rebinding and hosts that only resemble loopback.
        (vec![JSON], Some(403), Some(403)),
        (vec![("host", ""), JSON], Some(403), Some(403)),
        (vec![("host", "evil.example"), JSON], Some(403), Some(403)),
        (vec![("host", "127.0.0.1.evil.example:9464"), JSON], Some(403), Some(403)),
        (vec![("host", "localhost.evil.example"), JSON], Some(403), Some(403)),
        (vec![("host", "localhost@evil.example"), JSON], Some(403), Some(403)),
        (vec![("host", "evil@localhost"), JSON], Some(403), Some(403)),
        (vec![("host", "192.168.0.1:9464"), JSON], Some(403), Some(403)),
        (vec![("host", "0.0.0.0:9464"), JSON], Some(403), Some(403)),
        (vec![("host", "[::2]:9464"), JSON], Some(403), Some(403)),
        (vec![host, ("host", "evil.example"), JSON], Some(403), Some(403)),
        // Other origins, including local ones.
        (vec![host, ("origin", "http://evil.example"), JSON], Some(403), Some(403)),
        (vec![host, ("origin", "null"), JSON], Some(403), Some(403)),
        (vec![host, ("origin", ""), JSON], Some(403), Some(403)),
        (vec![host, ("origin", "http://127.0.0.1:3000"), JSON], Some(403), Some(403)),
        (vec![host, ("origin", "https://127.0.0.1:9464"), JSON], Some(403), Some(403)),
        (vec![host, ("origin", "http://localhost:9464"), JSON], Some(403), Some(403)),
        (
            vec![host, ("origin", "http://127.0.0.1:9464"), ("origin", "http://evil.example"), JSON],
            Some(403),
            Some(403),
        ),
        // Content types that a page can send without a CORS preflight.
        (vec![host], None, Some(415)),
        (vec![host, ("content-type", "text/plain")], None, Some(415)),
        (vec![host, ("content-type", "text/plain; application/json")], None, Some(415)),
        (vec![host, ("content-type", "application/jsonp")], None, Some(415)),
        (vec![host, JSON, ("content-type", "text/plain")], None, Some(415)),
    ];
    for (headers, read, write) in cases {
        let denial = |kind| match kind {
            Kind::Health => None,
            Kind::Metrics | Kind::Dashboard | Kind::Read => read,
            Kind::Write => write,
        };
        assert_denials(&fixture, &headers, denial).await;
    }
}

#[tokio::test]
async fn api_requires_configured_token() {
    let fixture = fixture_with(read_write_access("s3cret\n", true)).await;
    let cases: Vec<(Vec<Header>, bool)> = vec![
        (vec![("authorization", "Bearer s3cret")], true),
        (vec![("authorization", "bearer  s3cret ")], true),
        (vec![("authorization", "Bearer s3cret"), ("host", "admin.example"), ("origin", "http://evil.example")], true),
        (vec![], false),
        (vec![("host", "127.0.0.1:9464"), JSON], false),
        (vec![("authorization", "Bearer s3cre")], false),
        (vec![("authorization", "Bearer s3cret2")], false),
        (vec![("authorization", "Bearer S3CRET")], false),
        (vec![("authorization", "Bearer ")], false),
        (vec![("authorization", "Bearer")], false),
        (vec![("authorization", "s3cret")], false),
        (vec![("authorization", "Basic s3cret")], false),
        (vec![("authorization", "Bearer s3cret"), ("authorization", "Bearer other")], false),
        (vec![("cookie", "token=s3cret; authorization=Bearer s3cret")], false),
    ];
    for (headers, accepted) in cases {
        let denial = |kind| (!accepted && matches!(kind, Kind::Read | Kind::Write)).then_some(401);
        assert_denials(&fixture, &headers, denial).await;
    }
}

#[tokio::test]
async fn unauthorized_response_has_bearer_challenge() {
    let fixture = fixture_with(read_write_access("s3cret", false)).await;
    let response = fixture.get("/api/records").await;
    assert_eq!(response.status, 401);
    assert_eq!(response.headers["www-authenticate"], "Bearer realm=\"oncekey admin\"");
    assert!(response.detail().contains("Authorization: Bearer"));
}

#[tokio::test]
async fn remote_listener_without_token_serves_only_health_and_metrics() {
    let fixture = fixture_with(Access::new(Tokens::default(), false).unwrap()).await;
    for headers in [vec![], vec![("host", "127.0.0.1:9464"), JSON], vec![("authorization", "Bearer s3cret"), JSON]] {
        assert_denials(&fixture, &headers, |kind| (!matches!(kind, Kind::Health | Kind::Metrics)).then_some(403)).await;
    }
    assert!(fixture.get("/api/records").await.detail().contains("admin.token"));
}

#[test]
fn token_must_be_nonempty_and_is_redacted() {
    assert!(AdminToken::new("").is_err());
    assert!(AdminToken::new(" \n").is_err());
    assert_eq!(
        format!("{:?}", read_write_access("s3cret", true)),
        "Tokens(Tokens { read_write: Some(AdminToken), read_only: None })"
    );
}

fn token_access(read_write: Option<&str>, read_only: Option<&str>) -> Result<Access, IdenticalTokensError> {
    let token = |secret: Option<&str>| secret.map(|secret| AdminToken::new(secret).unwrap());
    Access::new(Tokens { read_write: token(read_write), read_only: token(read_only) }, true)
}

#[tokio::test]
async fn writes_require_read_write_token() {
    let fixture = fixture_with(token_access(Some("s3cret"), Some("l00k")).unwrap()).await;
    for (presented, read, write) in [
        ("Bearer s3cret", None, None),
        ("Bearer l00k", None, Some(403)),
        ("Bearer l00", Some(401), Some(401)),
        ("Bearer s3cretl00k", Some(401), Some(401)),
        ("Basic l00k", Some(401), Some(401)),
    ] {
        let denial = |kind| match kind {
            Kind::Health | Kind::Metrics | Kind::Dashboard => None,
            Kind::Read => read,
            Kind::Write => write,
        };
        assert_denials(&fixture, &[("authorization", presented), JSON], denial).await;
    }
}

#[tokio::test]
async fn read_only_token_alone_disables_writes() {
    let fixture = fixture_with(token_access(None, Some("l00k")).unwrap()).await;
    let headers = [("authorization", "Bearer l00k"), ("host", "127.0.0.1:9464"), JSON];
    assert_denials(&fixture, &headers, |kind| (kind == Kind::Write).then_some(403)).await;
    assert_denials(&fixture, &headers[1..], |kind| matches!(kind, Kind::Read | Kind::Write).then_some(401)).await;
}

#[test]
fn rejects_identical_tokens() {
    assert_eq!(token_access(Some("s3cret"), Some("s3cret\n")).unwrap_err(), IdenticalTokensError);
    assert!(token_access(None, None).is_ok());
}
