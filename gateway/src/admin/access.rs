//! Access control for the admin server.

use std::net::IpAddr;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{AUTHORIZATION, HeaderName, WWW_AUTHENTICATE};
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

/// The configured tokens. If neither is set, only health checks and metrics are served.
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
    /// `read_token` or `token`.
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
    /// Only health checks and metrics are served, because there is no token. Loopback is no exception: the API
    /// behind the gateway may fetch a URL that a client names.
    HealthOnly,
}

impl Access {
    /// Selects the policy for a listener. Fails if the two tokens are equal.
    pub fn new(tokens: Tokens) -> Result<Self, IdenticalTokensError> {
        match (&tokens.read_write, &tokens.read_only) {
            (None, None) => Ok(Self::HealthOnly),
            (Some(read_write), Some(read_only)) if read_write.0 == read_only.0 => Err(IdenticalTokensError),
            _ => Ok(Self::Tokens(tokens)),
        }
    }

    /// Authorizes a request and returns its role, or `None` for a public route.
    fn check(&self, method: &Method, path: &str, headers: &HeaderMap) -> Result<Option<&'static str>, ApiError> {
        match (self, path) {
            // Health checks and metrics expose no key, scope or response.
            (_, "/healthz" | "/readyz" | "/metrics") => Ok(None),
            // The dashboard's static files contain no data.
            (Self::Tokens(_), _) if dashboard::is_asset(path) => Ok(None),
            (Self::Tokens(tokens), _) => check_tokens(tokens, method, headers).map(Some),
            (Self::HealthOnly, _) => Err(forbidden(
                "Without a token, this address serves only /healthz, /readyz and /metrics; set admin.token \
                 (ONCEKEY_ADMIN_TOKEN), or start oncekey in a terminal on a loopback address and open the link that it \
                 prints.",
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

/// Returns a header that occurs exactly once. Intermediaries may disagree on which of several values applies.
fn single_header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a HeaderValue> {
    let mut values = headers.get_all(name).iter();
    values.next().filter(|_| values.next().is_none())
}
