//! Access control for every route.

use axum::body::Body;
use http::{Method, Request};
use oncekey_gateway::admin::{Access, AdminToken, IdenticalTokensError, Tokens};

use crate::admin::fixture::{Fixture, fixture_with, send_request};

const ID: &str = "00000000-0000-8000-8000-000000000000";

#[derive(Clone, Copy, PartialEq)]
enum RouteKind {
    Health,
    Metrics,
    Dashboard,
    Read,
    Write,
}

const ROUTES: [(Method, &str, RouteKind); 24] = [
    (Method::GET, "/healthz", RouteKind::Health),
    (Method::GET, "/readyz", RouteKind::Health),
    (Method::GET, "/readyz?store", RouteKind::Health),
    (Method::GET, "/metrics", RouteKind::Metrics),
    (Method::GET, "/", RouteKind::Dashboard),
    (Method::GET, "/dashboard/main.js", RouteKind::Dashboard),
    (Method::GET, "/dashboard/nothing.js", RouteKind::Read),
    (Method::GET, "/api/v1/status", RouteKind::Read),
    (Method::GET, "/api/v1/metrics", RouteKind::Read),
    (Method::GET, "/api/v1/unmatched", RouteKind::Read),
    (Method::GET, "/api/v1/key-reuse", RouteKind::Read),
    (Method::GET, "/nowhere", RouteKind::Read),
    (Method::GET, "/api/v1/records", RouteKind::Read),
    (Method::HEAD, "/api/v1/records", RouteKind::Read),
    (Method::GET, "/api/v1/stats", RouteKind::Read),
    (Method::GET, "/api/v1/records/{ID}", RouteKind::Read),
    (Method::GET, "/api/v1/records/{ID}?body=true", RouteKind::Read),
    (Method::DELETE, "/api/v1/records/{ID}", RouteKind::Write),
    (Method::POST, "/api/v1/records/{ID}/resolve", RouteKind::Write),
    (Method::GET, "/api/v1/audit", RouteKind::Read),
    (Method::GET, "/api/v1/openapi.json", RouteKind::Read),
    (Method::POST, "/api/v1/records/resolve", RouteKind::Write),
    (Method::POST, "/api/v1/records/purge", RouteKind::Write),
    (Method::POST, "/api/v1/sweep", RouteKind::Write),
];

/// Requests every route. `denial` returns the expected status, or `None` if access must be granted.
async fn assert_denials(fixture: &Fixture, headers: &[Header], denial: impl Fn(RouteKind) -> Option<u16>) {
    for (method, path, kind) in ROUTES {
        let mut request = Request::builder().method(&method).uri(path.replace("{ID}", ID));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Body::from(r#"{"as":"failed"}"#)).unwrap();
        let status = send_request(&fixture.router, request).await.status;
        let actual_denial = matches!(status, 401 | 403).then_some(status);
        assert_eq!(actual_denial, denial(kind), "{method} {path} {headers:?}");
    }
}

type Header = (&'static str, &'static str);

fn read_write_access(secret: &str) -> Access {
    Access::new(Tokens { read_write: Some(AdminToken::new(secret).unwrap()), read_only: None }).unwrap()
}

const JSON: Header = ("content-type", "application/json");

#[tokio::test]
async fn api_requires_configured_token() {
    let fixture = fixture_with(read_write_access("s3cret\n")).await;
    let accepted = [
        vec![("authorization", "Bearer s3cret")],
        vec![("authorization", "bearer  s3cret ")],
        vec![("authorization", "Bearer s3cret"), ("host", "admin.example"), ("origin", "http://evil.example")],
    ];
    for headers in accepted {
        assert_denials(&fixture, &headers, |_| None).await;
    }

    let rejected = [
        vec![],
        vec![("host", "127.0.0.1:9464"), JSON],
        vec![("authorization", "Bearer s3cre")],
        vec![("authorization", "Bearer s3cret2")],
        vec![("authorization", "Bearer S3CRET")],
        vec![("authorization", "Bearer ")],
        vec![("authorization", "Bearer")],
        vec![("authorization", "s3cret")],
        vec![("authorization", "Basic s3cret")],
        vec![("authorization", "Bearer s3cret"), ("authorization", "Bearer other")],
        vec![("cookie", "token=s3cret; authorization=Bearer s3cret")],
    ];
    for headers in rejected {
        let denial = |kind| matches!(kind, RouteKind::Read | RouteKind::Write).then_some(401);
        assert_denials(&fixture, &headers, denial).await;
    }
}

#[tokio::test]
async fn unauthorized_response_has_bearer_challenge() {
    let fixture = fixture_with(read_write_access("s3cret")).await;
    let response = fixture.get("/api/v1/records").await;
    assert_eq!(response.status, 401);
    assert_eq!(response.headers["www-authenticate"], "Bearer realm=\"oncekey admin\"");
    assert!(response.detail().contains("Authorization: Bearer"));
}

#[tokio::test]
async fn listener_without_token_serves_only_health_and_metrics() {
    let fixture = fixture_with(Access::new(Tokens::default()).unwrap()).await;
    for headers in [vec![], vec![("host", "127.0.0.1:9464"), JSON], vec![("authorization", "Bearer s3cret"), JSON]] {
        assert_denials(&fixture, &headers, |kind| {
            (!matches!(kind, RouteKind::Health | RouteKind::Metrics)).then_some(403)
        })
        .await;
    }
    assert!(fixture.get("/api/v1/records").await.detail().contains("admin.token"));
}

#[test]
fn token_must_be_nonempty_and_is_redacted() {
    assert!(AdminToken::new("").is_err());
    assert!(AdminToken::new(" \n").is_err());
    assert_eq!(
        format!("{:?}", read_write_access("s3cret")),
        "Tokens(Tokens { read_write: Some(AdminToken), read_only: None })"
    );
}

fn token_access(read_write: Option<&str>, read_only: Option<&str>) -> Result<Access, IdenticalTokensError> {
    let token = |secret: Option<&str>| secret.map(|secret| AdminToken::new(secret).unwrap());
    Access::new(Tokens { read_write: token(read_write), read_only: token(read_only) })
}

#[tokio::test]
async fn writes_require_read_write_token() {
    let fixture = fixture_with(token_access(Some("s3cret"), Some("read0nly")).unwrap()).await;
    for (authorization, read_denial, write_denial) in [
        ("Bearer s3cret", None, None),
        ("Bearer read0nly", None, Some(403)),
        ("Bearer read0nl", Some(401), Some(401)),
        ("Bearer s3cretread0nly", Some(401), Some(401)),
        ("Basic read0nly", Some(401), Some(401)),
    ] {
        let denial = |kind| match kind {
            RouteKind::Health | RouteKind::Metrics | RouteKind::Dashboard => None,
            RouteKind::Read => read_denial,
            RouteKind::Write => write_denial,
        };
        assert_denials(&fixture, &[("authorization", authorization), JSON], denial).await;
    }
}

#[tokio::test]
async fn read_only_token_alone_disables_writes() {
    let fixture = fixture_with(token_access(None, Some("read0nly")).unwrap()).await;
    let headers = [("authorization", "Bearer read0nly"), ("host", "127.0.0.1:9464"), JSON];
    assert_denials(&fixture, &headers, |kind| (kind == RouteKind::Write).then_some(403)).await;
    assert_denials(&fixture, &headers[1..], |kind| matches!(kind, RouteKind::Read | RouteKind::Write).then_some(401))
        .await;
}

#[test]
fn rejects_identical_tokens() {
    assert_eq!(token_access(Some("s3cret"), Some("s3cret\n")).unwrap_err(), IdenticalTokensError);
    assert!(token_access(None, None).is_ok());
}
