//! Polls a connection and closes it on timeout, eviction or shutdown.
//!
//! *Eviction* makes room for a new client at the connection limit. Idle and stalled connections wait in a
//! queue by polling `ConnectionLimiter::eviction`, and the one that has waited longest is told to close. It is
//! dropped once its client has had `Pace::STALL_TIMEOUT` to send a request or to acknowledge the close.

use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use oncekey_tower::internal::{Pace, ShutdownSignal};
use tokio::sync::futures::Notified;
use tokio::time::{Instant, Sleep};

use super::activity::{Activity, ActivityTracker};
use super::limiter::ConnectionLimiter;

/// Inactivity timeouts for a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timeouts {
    /// Applies between requests.
    pub(super) idle: Duration,
    /// Applies from the first byte of a request head. `None` for HTTP/2, where a frame such as PING
    /// would be mistaken for the start of a head and get a healthy connection closed.
    pub(super) head: Option<Duration>,
    /// Applies once graceful shutdown has started.
    pub(super) shutdown: Duration,
}

/// The events that make the server close a connection.
#[derive(Clone, Copy)]
pub(super) struct CloseSignals<'a> {
    /// Cancelled when the gateway shuts down.
    pub(super) stopping: &'a ShutdownSignal,
    /// Evicts idle connections at the connection limit.
    pub(super) limiter: &'a ConnectionLimiter,
    pub(super) timeouts: Timeouts,
}

/// Drives `http` to completion.
///
/// Calls `graceful_shutdown` at most once: when the gateway shuts down, or when an idle connection
/// times out or is evicted. In-flight requests continue. Returns `None` if the head or shutdown
/// timeout expires, or an evicted connection does not close in time.
pub(super) async fn drive<'conn, H: Future>(
    http: Pin<&mut H>,
    graceful_shutdown: fn(Pin<&mut H>),
    activity: &'conn ActivityTracker,
    signals: CloseSignals<'conn>,
) -> Option<H::Output> {
    let stopping = pin!(signals.stopping.cancelled());
    let eviction = pin!(signals.limiter.eviction());
    let timer = pin!(tokio::time::sleep(signals.timeouts.idle));
    let mut driver = Driver {
        http,
        graceful_shutdown,
        activity,
        signals,
        stopping,
        eviction,
        timer,
        idle_before_request: None,
        idle_since: Instant::now(),
        place: Place::Outside,
        reading_head: false,
        closing: false,
    };
    std::future::poll_fn(|cx| driver.poll(cx)).await
}

struct Driver<'pin, 'conn, H> {
    http: Pin<&'pin mut H>,
    graceful_shutdown: fn(Pin<&mut H>),
    activity: &'conn ActivityTracker,
    signals: CloseSignals<'conn>,
    stopping: Pin<&'pin mut (dyn Future<Output = ()> + Send)>,
    eviction: Pin<&'pin mut Notified<'conn>>,
    timer: Pin<&'pin mut Sleep>,
    /// The sequence number of the next request while idle, or `None` while busy. A new number reveals
    /// that a request started and finished between two polls, so the idle timer must restart.
    idle_before_request: Option<u64>,
    idle_since: Instant,
    place: Place,
    /// Part of a request head has arrived, so `timer` measures the head timeout.
    reading_head: bool,
    /// `graceful_shutdown` has been called.
    closing: bool,
}

/// A connection's place in the eviction queue.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Outside,
    Queued,
    Evicted,
}

impl<H: Future> Driver<'_, '_, H> {
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Option<H::Output>> {
        loop {
            self.activity.forget_waker();
            if let Poll::Ready(output) = self.http.as_mut().poll(cx) {
                // A connection that has only finished its handshake stays open.
                if self.idle_before_request == Some(0) {
                    self.leave_queue();
                }
                return Poll::Ready(Some(output));
            }
            let should_stop = !self.closing && self.stopping.as_mut().poll(cx).is_ready();
            let should_close = match self.activity.status(cx.waker()) {
                Activity::Busy => {
                    self.idle_before_request = None;
                    self.leave_queue();
                    false
                }
                Activity::Stalled if self.poll_eviction(cx) => return Poll::Ready(None),
                Activity::Stalled => false,
                Activity::Idle(next) => {
                    self.update_idle_timer(next);
                    let is_evicted = self.poll_eviction(cx);
                    if is_evicted && self.timer.deadline() > self.idle_since + Pace::STALL_TIMEOUT {
                        self.timer.as_mut().reset(self.idle_since + Pace::STALL_TIMEOUT);
                    }
                    let timed_out = self.timer.as_mut().poll(cx).is_ready();
                    if timed_out && (self.closing || self.reading_head) {
                        return Poll::Ready(None);
                    }
                    // Clients repeat a request that meets a closing connection only if they have used it before.
                    timed_out || (is_evicted && next > 0 && !self.closing)
                }
            };
            if !should_stop && !should_close {
                return Poll::Pending;
            }
            (self.graceful_shutdown)(self.http.as_mut());
            self.closing = true;
            if self.place != Place::Evicted {
                self.idle_before_request = None;
            }
        }
    }

    /// Joins the eviction queue, and returns whether this connection has been told to close.
    fn poll_eviction(&mut self, cx: &mut Context<'_>) -> bool {
        let is_evicted = self.eviction.as_mut().poll(cx).is_ready();
        self.place = if is_evicted { Place::Evicted } else { Place::Queued };
        is_evicted
    }

    /// Passes on any eviction, which a connection with work to do cannot act on.
    fn leave_queue(&mut self) {
        if self.place != Place::Outside {
            self.eviction.set(self.signals.limiter.eviction());
        }
        if std::mem::replace(&mut self.place, Place::Outside) == Place::Evicted {
            self.signals.limiter.evict();
        }
    }

    /// Starts the idle timer before request `next` and switches to the head timeout when data arrives.
    fn update_idle_timer(&mut self, next: u64) {
        let timeouts = self.signals.timeouts;
        if self.idle_before_request != Some(next) {
            self.idle_before_request = Some(next);
            self.idle_since = Instant::now();
            self.reading_head = false;
            self.leave_queue();
            let limit = if self.closing { timeouts.shutdown } else { timeouts.idle };
            self.timer.as_mut().reset(self.idle_since + limit);
        }
        if let Some(limit) = timeouts.head
            && !self.closing
            && !self.reading_head
            && self.activity.has_received()
        {
            self.reading_head = true;
            self.timer.as_mut().reset(Instant::now() + limit);
        }
    }
}
