//! Queued operations, whose requests are stored until they are executed (protocol rules L2, L5).
//!
//! A queued operation is an ordinary `processing` record owned by
//! [`OwnerId::UNASSIGNED`](oncekey_core::OwnerId::UNASSIGNED). A worker starts it by replacing the
//! record with its own claim, so only one node executes it. The request and its schedule are stored
//! next to the record. The schedule is only a hint; the record is authoritative.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use oncekey_core::{RecordId, Scope, Token};

use crate::{Claim, ClaimResult, RecordSnapshot, Store, StoreError};

/// The time until a queued operation's deadline: effectively infinite, but exactly representable in
/// every store.
pub const FOREVER: Duration = Duration::from_hours(250 * 365 * 24);

/// The queue behind asynchronous routes. It is part of the store because a record and its request
/// must be written atomically.
#[async_trait]
pub trait OperationQueue: Store {
    /// Inserts a queued record and its request atomically. Otherwise behaves like [`Store::claim`].
    ///
    /// The owner must be `OwnerId::UNASSIGNED`. Such a claim never expires, does not count as an
    /// attempt, and can be replaced by any caller that has read the record. The request is deleted
    /// when the record is deleted or becomes `completed` or `failed`.
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError>;

    /// Reserves up to `limit` unfinished operations and hides them from later calls for `reserve_for`.
    ///
    /// Due retries come first, followed by queued operations, oldest first. A store may order different
    /// scopes or partitions independently. The cost depends on `limit`, not on the backlog. Requests whose record is missing or
    /// finished are discarded.
    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError>;

    /// Like [`reserve_due`](Self::reserve_due), but skips the operations of `scope` and all retries.
    /// Workers try this first while `scope` occupies many of them.
    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError>;

    /// Returns the size in bytes of all stored requests, or of those of one scope. It is called
    /// several times a second, so the size of a large backlog may be an estimate.
    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError>;

    /// Requeues an operation that was started under `token`.
    ///
    /// Returns `true` if this or an earlier call requeued it, and `false` if the record has another
    /// token, has finished or no longer has a request.
    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError>;

    /// Removes the request queued under `queue_token` so that no worker executes it. The record is retained.
    ///
    /// Does nothing unless the record is stored as `unknown`. Otherwise a late call could leave a
    /// record that has been queued again without its request, and it would never run or expire.
    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError>;

    /// Returns an operation's queue token and request without reserving it.
    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError>;
}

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

/// The schedule for retrying a queued operation after an attempt that was not sent or got a
/// retryable response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetrySchedule {
    /// The minimum delay before the next attempt.
    pub delay: Duration,
    /// The number of attempts counted so far.
    pub attempts: u32,
}
