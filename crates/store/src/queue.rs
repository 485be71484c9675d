//! Queued operations, whose requests are stored until they are executed (protocol rules L2, L5).
//!
//! A queued operation is an ordinary `processing` record owned by
//! [`OwnerId::UNASSIGNED`](oncekey_core::OwnerId::UNASSIGNED). A worker starts it by replacing the
//! record with its own claim, so only one node executes it. The request and its schedule are stored
//! next to the record. The schedule is only a hint; the record is authoritative.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::Token;

use crate::RecordSnapshot;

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

/// An operation reserved by a worker, either to start it or to check on an unfinished execution.
#[derive(Clone, Debug)]
pub struct ReservedOperation {
    /// The record, without its response. `owner_alive` shows whether a node is executing it.
    pub snapshot: RecordSnapshot,
    /// The request to execute.
    pub request: QueuedRequest,
    /// The token of the claim that enqueued the operation. It identifies the stored request.
    pub queue_token: Token,
}

/// The schedule for retrying a queued operation after an inconclusive attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetrySchedule {
    /// The minimum delay before the next attempt.
    pub delay: Duration,
    /// The number of attempts counted so far.
    pub attempts: u32,
}
