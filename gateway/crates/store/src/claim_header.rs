//! The `Oncekey-Claim` header, which lets an application complete its record in SQL (protocol rule X1).
//!
//! On a transactional route, oncekey adds this header to the request. The application passes its value
//! to the PostgreSQL function `oncekey.complete`, which records the response in the application's
//! transaction.

use std::fmt::Write as _;

use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderName, HeaderValue};
use sha2::{Digest, Sha256};

use oncekey_core::OperationId;
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::retain;

use crate::Token;

/// The name of the header.
pub const NAME: HeaderName = HeaderName::from_static("oncekey-claim");

/// Returns the header value for one attempt. It is opaque to applications and marked as sensitive.
///
/// The PostgreSQL function `oncekey.complete` parses it as `ID:MAX_RESPONSE_SIZE:DROPPED_HEADERS:PROOF`.
/// It carries the route's recording rules so that records do not have to store them. The proof is a
/// hash of the token and the other fields, so changing any field invalidates the claim.
#[expect(clippy::missing_panics_doc, reason = "digits and header names are always a valid value")]
pub fn encode(id: OperationId, token: Token, recording: &RecordingPolicy) -> HeaderValue {
    let id = u128::from_be_bytes(*id.as_bytes());
    let mut claim = format!("{id:032x}:{}:", recording.max_response_size);
    if !recording.store_set_cookie {
        let _ = write!(claim, "{SET_COOKIE}/");
    }
    for name in &recording.drop_headers {
        let _ = write!(claim, "{name}/");
    }
    claim.push(':');
    let proof = Sha256::new().chain_update(token.as_bytes()).chain_update(&claim).finalize();
    claim.push_str(&hex::encode(proof));
    let mut value = HeaderValue::try_from(claim).expect("the claim is visible ASCII");
    value.set_sensitive(true);
    value
}

/// Removes the header, preserving the order of the others.
pub fn remove(headers: &mut HeaderMap) {
    if headers.contains_key(NAME) {
        retain(headers, |name| name != NAME);
    }
}
