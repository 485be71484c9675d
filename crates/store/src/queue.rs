//! Queued operations, whose requests are stored until they are executed (protocol rules L2, L5).
//!
//! A queued operation is an ordinary `processing` record owned by
//! [`OwnerId::UNASSIGNED`](oncekey_core::OwnerId::UNASSIGNED). A worker starts it by replacing the
//! record with its own claim, so only one node executes it. The request and its schedule are stored
//! next to the record. The schedule is only a hint; the record is authoritative.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::{Timestamp, Token};

/// The time until a queued operation's deadline: effectively infinite, but exactly representable in
/// every store.
pub const FOREVER: Duration = Duration::from_hours(250 * 365 * 24);

/// An opaque serialized request. It contains credentials, so `Debug` prints only its length.
#[derive(Clone, PartialEq, Eq)]
pub struct QueuedRequest(pub Bytes);

impl fmt::Debug for QueuedRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "QueuedRequest({} bytes)", self.0.len())
    }
}

/// A queued request and its schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueEntry {
    /// The request to execute.
    pub request: QueuedRequest,
    /// The token of the claim that enqueued the operation.
    pub token: Token,
    /// When the operation was accepted.
    pub since: Timestamp,
    /// When a reserved or rescheduled operation is due again.
    pub due: Option<Timestamp>,
}

/// The schedule for retrying a queued operation after an attempt that was not sent or got a
/// retryable response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetrySchedule {
    /// The minimum delay before the next attempt.
    pub delay: Duration,
    /// The number of attempts counted so far.
    pub attempts: u32,
}
