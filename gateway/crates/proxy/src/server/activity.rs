//! Tracks whether a connection is busy or idle.
//!
//! The connection's driver (`driver.rs`) uses this to choose a timeout and to decide whether the
//! connection may be closed to make room for a new one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::Waker;

use futures_util::task::AtomicWaker;

/// The activity of one connection, updated by its socket and requests.
#[derive(Debug, Default)]
pub(super) struct ActivityTracker {
    /// Total number of requests started.
    started: AtomicU64,
    in_flight: AtomicUsize,
    /// The number of requests in flight whose upload has stalled.
    stalled: AtomicUsize,
    /// Bytes were read that do not belong to a started request.
    received: AtomicBool,
    /// A write is blocked because the client is not reading.
    blocked: AtomicBool,
    waker: AtomicWaker,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    Busy,
    /// Every request in flight waits for an upload that has stalled.
    Stalled,
    /// No request is in flight. Holds the sequence number of the next request.
    Idle(u64),
}

impl ActivityTracker {
    /// Counts a request as in flight until the guard is dropped.
    pub(super) fn begin_request(self: &Arc<Self>) -> RequestGuard {
        self.in_flight.fetch_add(1, Ordering::AcqRel);
        self.started.fetch_add(1, Ordering::AcqRel);
        self.received.store(false, Ordering::Release);
        RequestGuard(Arc::clone(self))
    }

    /// Counts a request as stalled until the guard is dropped.
    pub(super) fn stall_request(self: &Arc<Self>) -> StallGuard {
        self.stalled.fetch_add(1, Ordering::AcqRel);
        self.waker.wake();
        StallGuard(Arc::clone(self))
    }

    /// Returns the current activity and registers `waker` for when the connection stops being busy.
    pub(super) fn status(&self, waker: &Waker) -> Activity {
        self.waker.register(waker);
        match self.in_flight.load(Ordering::Acquire) {
            _ if self.blocked.load(Ordering::Acquire) => Activity::Busy,
            0 => Activity::Idle(self.started.load(Ordering::Acquire)),
            in_flight if in_flight == self.stalled.load(Ordering::Acquire) => Activity::Stalled,
            _ => Activity::Busy,
        }
    }

    /// Suspends wakeups until the next call to [`Self::status`]. Most requests end while their
    /// connection is being polled, and waking it then would only cause a needless poll.
    pub(super) fn forget_waker(&self) {
        self.waker.take();
    }

    pub(super) fn mark_received(&self) {
        self.received.store(true, Ordering::Release);
    }

    pub(super) fn has_received(&self) -> bool {
        self.received.load(Ordering::Acquire)
    }

    pub(super) fn set_blocked(&self, blocked: bool) {
        self.blocked.store(blocked, Ordering::Release);
    }
}

/// Keeps the connection busy while a request is in flight.
#[derive(Debug)]
pub(super) struct RequestGuard(Arc<ActivityTracker>);

impl Drop for RequestGuard {
    fn drop(&mut self) {
        if self.0.in_flight.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.received.store(false, Ordering::Release);
            self.0.waker.wake();
        } else if self.0.stalled.load(Ordering::Acquire) > 0 {
            self.0.waker.wake();
        }
    }
}

/// Marks a request whose upload has stalled.
#[derive(Debug)]
pub(super) struct StallGuard(Arc<ActivityTracker>);

impl Drop for StallGuard {
    fn drop(&mut self) {
        self.0.stalled.fetch_sub(1, Ordering::AcqRel);
    }
}
