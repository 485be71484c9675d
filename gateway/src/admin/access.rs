//! Access control for the admin server.

use std::net::IpAddr;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderName, ORIGIN, WWW_AUTHENTICATE};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use oncekey_store::Operator;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use tokio::sync::watch;

use crate::admin::response::ApiError;
use crate::admin::{changes, dashboard};

/// An admin token. Only its SHA-256 is retained, so comparisons have a fixed length and the secret
/// is not held in memory.
#[derive(Clone)]
pub struct AdminToken([u8; 32]);

/// The token is empty, so it would accept requests with an empty credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the admin token is empty")]
pub struct EmptyTokenError;

impl AdminToken {
    /// Creates a token, trimming surrounding whitespace such as a file's final newline.
    pub fn new(secret: &str) -> Result<Self, EmptyTokenError> {
        match secret.trim() {
            "" => Err(EmptyTokenError),
            secret => Ok(Self(Sha256::digest(secret).into())),
        }
    }

    /// Compares digests in constant time.
    fn matches(&self, presented: &[u8]) -> bool {
        let presented: [u8; 32] = Sha256::digest(presented).into();
        self.0.ct_eq(&presented).into()
    }
}

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken")
    }
}

/// The configured tokens. If neither is set, a loopback listener requires no authentication.
#[derive(Clone, Debug, Default)]
pub struct Tokens {
    /// Grants read and write access.
    pub read_write: Option<AdminToken>,
    /// Grants read access. If it is the only token, the API allows no changes.
    pub read_only: Option<AdminToken>,
}

/// Both roles have the same token, which would give read-only users write access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the read-only and read-write admin tokens must differ")]
pub struct IdenticalTokensError;

/// The authorized caller. Added to the request extensions and recorded in the audit log.
#[derive(Clone)]
pub(crate) struct Caller {
    /// `read_token`, `token`, or `local` for read-write access over loopback without a token.
    pub(crate) role: &'static str,
    /// The peer address. Behind a proxy, this is the proxy's address.
    address: Option<IpAddr>,
}

impl Caller {
    /// Describes the caller for the audit log.
    pub(crate) fn operator(&self, reason: Option<String>) -> Result<Operator, String> {
        changes::operator(self.role.to_owned(), "api", self.address.map(|address| address.to_string()), reason)
    }
}

/// The access policy of an admin listener.
#[derive(Clone, Debug)]
pub enum Access {
    /// API requests need a token in `Authorization: Bearer`. Changes need the read-write token.
    Tokens(Tokens),
    /// Local programs have full access. Other sites' web pages are blocked by checking `Host`
    /// (against DNS rebinding) and `Origin`, and by requiring a `Content-Type` that triggers a CORS
    /// preflight.
    Loopback,
    /// Only health checks and metrics are served, because the listener is remotely reachable and
    /// has no token.
    HealthOnly,
}

impl Access {
    /// Selects the policy for a listener. Fails if the two tokens are equal.
    pub fn new(tokens: Tokens, loopback: bool) -> Result<Self, IdenticalTokensError> {
        match (&tokens.read_write, &tokens.read_only) {
            (None, None) => Ok(if loopback { Self::Loopback } else { Self::HealthOnly }),
            (Some(read_write), Some(read_only)) if read_write.0 == read_only.0 => Err(IdenticalTokensError),
            _ => Ok(Self::Tokens(tokens)),
        }
    }

    /// Authorizes a request and returns its role, or `None` for a public route.
    fn check(&self, method: &Method, path: &str, headers: &HeaderMap) -> Result<Option<&'static str>, ApiError> {
        match (self, path) {
            // Health checks expose nothing sensitive. `Host` is not checked because probes often omit it.
            (_, "/healthz" | "/readyz") | (Self::Tokens(_) | Self::HealthOnly, "/metrics") => Ok(None),
            // The dashboard's static files contain no data.
            (Self::Tokens(_), _) if dashboard::is_asset(path) => Ok(None),
            (Self::Tokens(tokens), _) => check_tokens(tokens, method, headers).map(Some),
            (Self::Loopback, _) => check_local(method, headers).map(|()| Some("local")),
            (Self::HealthOnly, _) => Err(forbidden(
                "Without a token, this address serves only /healthz, /readyz and /metrics; set admin.token \
                 (ONCEKEY_ADMIN_TOKEN), or set admin.listen to a loopback address.",
            )),
        }
    }
}

fn forbidden(detail: &str) -> ApiError {
    ApiError::new(StatusCode::FORBIDDEN, detail)
}

/// The peer address, which the accept loop adds to each request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer(pub(crate) IpAddr);

/// Middleware that enforces the access policy.
pub(crate) async fn authorize(access: State<watch::Receiver<Access>>, mut request: Request, next: Next) -> Response {
    let result = access.borrow().check(request.method(), request.uri().path(), request.headers());
    match result {
        Ok(role) => {
            let address = request.extensions().get::<Peer>().map(|peer| peer.0);
            if let Some(role) = role {
                request.extensions_mut().insert(Caller { role, address });
            }
            next.run(request).await
        }
        Err(error) if error.status == StatusCode::UNAUTHORIZED => {
            ([(WWW_AUTHENTICATE, "Bearer realm=\"oncekey admin\"")], error).into_response()
        }
        Err(error) => error.into_response(),
    }
}

fn check_tokens(tokens: &Tokens, method: &Method, headers: &HeaderMap) -> Result<&'static str, ApiError> {
    let presented =
        single_header(headers, &AUTHORIZATION).and_then(|value| bearer_token(value.as_bytes())).unwrap_or_default();
    let matches = |token: &Option<AdminToken>| token.as_ref().is_some_and(|token| token.matches(presented));
    // Always compare both tokens so that timing reveals nothing about either.
    match (matches(&tokens.read_write), matches(&tokens.read_only)) {
        (true, _) => Ok("token"),
        (false, true) if method.is_safe() => Ok("read_token"),
        (false, true) => Err(forbidden("This token is read-only; changes require admin.token.")),
        (false, false) => {
            Err(ApiError::new(StatusCode::UNAUTHORIZED, "Send an admin token as `Authorization: Bearer TOKEN`."))
        }
    }
}

fn bearer_token(value: &[u8]) -> Option<&[u8]> {
    const PREFIX: &[u8] = b"Bearer ";
    let (prefix, token) = value.split_at_checked(PREFIX.len())?;
    prefix.eq_ignore_ascii_case(PREFIX).then(|| token.trim_ascii())
}

fn check_local(method: &Method, headers: &HeaderMap) -> Result<(), ApiError> {
    let host = single_header(headers, &HOST).and_then(|host| host.to_str().ok()).filter(|host| is_loopback(host));
    let Some(host) = host else {
        return Err(forbidden("The Host header must be 127.0.0.1, [::1] or localhost unless admin.token is set."));
    };
    if headers.contains_key(ORIGIN)
        && !single_header(headers, &ORIGIN).is_some_and(|origin| is_same_origin(origin, host))
    {
        return Err(forbidden("Cross-origin requests require admin.token."));
    }
    if !method.is_safe() && !single_header(headers, &CONTENT_TYPE).is_some_and(is_json) {
        return Err(ApiError::new(
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "Without admin.token, every change requires `Content-Type: application/json`, even if it has no body.",
        ));
    }
    Ok(())
}

/// Returns a header that occurs exactly once. Intermediaries may disagree on which of several values applies.
fn single_header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a HeaderValue> {
    let mut values = headers.get_all(name).iter();
    values.next().filter(|_| values.next().is_none())
}

/// Returns whether a `Host` value names this machine. The port is ignored so that port forwarding
/// works.
fn is_loopback(host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    // `Authority::host` drops user information, so `evil.example@localhost` would otherwise pass.
    if host.contains('@') {
        return false;
    }
    let name = authority.host();
    let address = name.trim_start_matches('[').trim_end_matches(']');
    name.eq_ignore_ascii_case("localhost") || address.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn is_same_origin(origin: &HeaderValue, host: &str) -> bool {
    let origin = origin.to_str().unwrap_or_default();
    origin.strip_prefix("http://").is_some_and(|authority| authority.eq_ignore_ascii_case(host))
}

fn is_json(value: &HeaderValue) -> bool {
    let media_type = value.as_bytes().split(|byte| *byte == b';').next().unwrap_or_default();
    media_type.trim_ascii().eq_ignore_ascii_case(b"application/json")
}
