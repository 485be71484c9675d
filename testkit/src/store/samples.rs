//! Sample identities, claims and responses for tests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use oncekey_core::response::RecordedBody;
use oncekey_core::{Fingerprint, Identity, Key, Namespace, Recipe, RecordedResponse, Scope};
use oncekey_store::record::{Lifetimes, Origin};
use oncekey_store::{
    AdminAction, AdminCommand, Cause, ClaimRequest, Event, ExpectedRecord, Operator, Outcome, OwnerId, Steps, Token,
};

/// The lifetimes used by [`claim`]. `run` is a ten-minute upstream timeout plus a 30-second lease.
pub const LIFETIMES: Lifetimes = Lifetimes {
    run: Duration::from_secs(630),
    ttl: Duration::from_hours(48),
    unknown_ttl: Duration::from_hours(30 * 24),
};

static NEXT_NUMBER: AtomicU64 = AtomicU64::new(1);

fn unique_bytes() -> [u8; 16] {
    let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
    // Zero and non-ASCII bytes expose stores that treat the value as text.
    (u128::from(number) | (0xff00_fe00 << 96)).to_be_bytes()
}

/// Returns a unique token.
pub fn token() -> Token {
    Token::from_bytes(unique_bytes())
}

/// Returns a unique owner without a lease.
pub fn owner() -> OwnerId {
    OwnerId::from_bytes(unique_bytes())
}

/// An identity in the namespace `default` with the scope from `X-Account-Id`.
pub fn identity(scope: &str, key: &str) -> Identity {
    Identity::new(
        Namespace::default(),
        Scope::new("header:X-Account-Id", scope).expect("scope should be valid"),
        Key::from_decoded(key).expect("key should be valid"),
    )
}

/// Copies an identity with a different key.
pub fn with_key(identity: &Identity, key: &str) -> Identity {
    Identity::new(
        identity.namespace().clone(),
        identity.scope().clone(),
        Key::from_decoded(key).expect("key should be valid"),
    )
}

/// Copies an identity with a different scope.
pub fn with_scope(identity: &Identity, source: &str, scope: &str) -> Identity {
    let scope = Scope::new(source, scope).expect("scope should be valid");
    Identity::new(identity.namespace().clone(), scope, identity.key().clone())
}

/// A claim for `POST /orders` with a unique token and a fixed fingerprint.
pub fn claim(identity: &Identity, owner: OwnerId) -> ClaimRequest {
    let recipe: Recipe = "v3 headers=x-tenant".parse().expect("recipe should be valid");
    ClaimRequest {
        identity: identity.clone(),
        token: token(),
        owner,
        fingerprint: Fingerprint::from_parts([7; 32], recipe),
        origin: Origin { route: "/orders".into(), method: "POST".into(), path: "/orders".into() },
        lifetimes: LIFETIMES,
        replaces: None,
        cause: None,
        transactional: false,
    }
}

/// A fingerprint that differs from the one in [`claim`].
pub fn other_fingerprint() -> Fingerprint {
    Fingerprint::from_parts([8; 32], Recipe::default())
}

/// A claim that replaces the expected record.
pub fn retry(identity: &Identity, owner: OwnerId, replaces: ExpectedRecord) -> ClaimRequest {
    ClaimRequest { replaces: Some(replaces), ..claim(identity, owner) }
}

/// A 201 with a text body.
pub fn response(body: &'static str) -> Arc<RecordedResponse> {
    with_body(Bytes::from_static(body.as_bytes()))
}

/// A 201 with a binary body.
pub fn with_body(body: Bytes) -> Arc<RecordedResponse> {
    let mut headers = HeaderMap::new();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain"));
    let body = RecordedBody::Stored(body);
    Arc::new(RecordedResponse { status: StatusCode::CREATED, headers, body, trailers: HeaderMap::new(), trace: None })
}

/// The outcome `completed` with a text response.
pub fn completed(body: &'static str) -> Outcome {
    Outcome { event: Event::Complete, response: Some(response(body)) }
}

/// The outcome `completed` with a response that has this status.
pub fn completed_with_status(status: u16) -> Outcome {
    let status = StatusCode::from_u16(status).expect("status should be valid");
    let response = RecordedResponse { status, ..RecordedResponse::clone(&response("own")) };
    Outcome { event: Event::Complete, response: Some(Arc::new(response)) }
}

/// The outcome `failed` without a response.
pub fn failed() -> Outcome {
    Outcome { event: Event::Fail, response: None }
}

/// The outcome `unknown`.
pub fn unknown() -> Outcome {
    Outcome { event: Event::MarkUnknown(Cause::Timeout), response: None }
}

/// An operator whose name and reason contain special characters.
pub fn operator(call_id: &str) -> Operator {
    Operator {
        name: "al'ice \u{202e}(uid 1000)".to_owned(),
        via: "cli".to_owned(),
        address: Some("127.0.0.1".to_owned()),
        reason: Some("not in the \"ledger\"; 0 rows\n".to_owned()),
        call_id: call_id.to_owned(),
    }
}

/// An unfiltered admin command from [`operator`].
pub fn command(action: AdminAction) -> AdminCommand {
    AdminCommand {
        action,
        filter: None,
        versions: None,
        may_correct: false,
        steps: Steps::new(),
        operator: operator("call-1"),
    }
}

/// A first claim on `key` in the scope `acc-1`, by a new owner without a lease.
pub fn claim_for(key: &str) -> ClaimRequest {
    claim(&identity("acc-1", key), owner())
}
