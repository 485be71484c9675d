//! Fencing tokens for application writes.

use oncekey_core::{RecordId, Token};

/// Identifies the claim under which a handler writes its own data. Once the record is taken over,
/// the token no longer matches and fenced writes are rejected.
///
/// The HTTP layer adds this to the request extensions, except in transactional mode, where the
/// transaction protects the writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The operation ID.
    pub id: RecordId,
    /// The claim's token.
    pub token: Token,
}
