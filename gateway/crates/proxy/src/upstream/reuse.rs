//! Decides which request may use an HTTP/1.1 connection next (protocol rule E12).
//!
//! If an application raises after its response, as a background task can, uvicorn closes the connection under whichever
//! request has it by then. That request's outcome would be unknown, so a keyed request never follows another request on
//! a connection to uvicorn. It gets a *spare* instead: a new connection that was opened when an earlier one closed.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONNECTION, SERVER};
use http::{HeaderMap, StatusCode};
use oncekey_store::Clock;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::TaskTracker;

use super::connect::{Connector, NewConnection};
use super::options::{HttpVersion, UpstreamOptions};
use super::pool::{Pool, Sender};
use crate::headers;

/// What becomes of a connection once its response has been read.
#[derive(Clone, Copy)]
pub(super) enum Reuse {
    /// Any request may use it.
    Any,
    /// Only a request without a key may use it.
    Unkeyed,
    /// It closes, and a spare takes its place.
    Replace,
}

impl Reuse {
    /// Decides from a response's head. Returns `None` if the connection closes without a replacement.
    pub(super) fn after(status: StatusCode, head: &HeaderMap, is_keyed: bool, sender: &Sender) -> Option<Self> {
        // Give the connection up after a 500, whichever server has sent it. uvicorn closes the connection after every
        // exception, and can be told to omit its name.
        if status == StatusCode::INTERNAL_SERVER_ERROR {
            sender.socket.reset_on_close();
            return None;
        }
        if head.get(SERVER).is_none_or(|name| name != "uvicorn") {
            return Some(Self::Any);
        }
        if !is_keyed {
            return Some(Self::Unkeyed);
        }
        sender.socket.reset_after_shutdown();
        // Open no spare if uvicorn closes the connection itself. It may be shedding load, and would count the spare
        // against its limit.
        (!headers::has_token(head, CONNECTION, "close")).then_some(Self::Replace)
    }
}

/// The HTTP/1.1 connections to one address that have no request.
pub(super) struct IdleConnections {
    /// The connections that any request may use.
    pub(super) any: Arc<Pool>,
    /// The connections that uvicorn may close at any moment.
    unkeyed: Arc<Pool>,
    opening: Mutex<OpeningSpares>,
    /// Whether a connection can stay in a pool at all, without which a spare would be wasted.
    keeps_connections: bool,
    connector: Arc<Connector>,
    connect_timeout: Duration,
    tasks: TaskTracker,
}

/// The spares that are still connecting.
#[derive(Default)]
struct OpeningSpares {
    /// The requests that wait for one each, oldest first.
    waiters: VecDeque<oneshot::Sender<Sender>>,
    /// The number for which no request waits.
    unreserved: usize,
}

impl IdleConnections {
    pub(super) fn new(connector: Arc<Connector>, options: &UpstreamOptions, clock: &Arc<dyn Clock>) -> Self {
        let new_pool = || Arc::new(Pool::new(options.idle_timeout, options.max_idle, Arc::clone(clock)));
        Self {
            any: new_pool(),
            unkeyed: new_pool(),
            opening: Mutex::default(),
            keeps_connections: !options.idle_timeout.is_zero() && options.max_idle > 0,
            connector,
            connect_timeout: options.connect_timeout,
            tasks: TaskTracker::new(),
        }
    }

    /// Takes a connection that the request may use. If there is none, waits for a spare that is still connecting.
    ///
    /// If the request opened its own connection instead, there could be twice as many connections as requests. uvicorn
    /// counts them all against `--limit-concurrency`, and the requests that it rejects have unknown outcomes.
    pub(super) async fn take(&self, is_keyed: bool, deadline: Instant) -> Option<Sender> {
        if !is_keyed && let Some(sender) = self.unkeyed.take() {
            return Some(sender);
        }
        let spare = {
            // Hold this lock from the start, or a spare could join the pool between the two looks.
            let mut opening = self.opening.lock();
            if let Some(sender) = self.any.take() {
                return Some(sender);
            }
            if opening.unreserved == 0 {
                self.make_room();
                return None;
            }
            opening.unreserved -= 1;
            let (waiter, spare) = oneshot::channel();
            opening.waiters.push_back(waiter);
            spare
        };
        Box::pin(timeout_at(deadline, spare)).await.ok()?.ok()
    }

    /// Closes a connection that only unkeyed requests may use, because a keyed request is about to open a new one. After
    /// a burst of reads, uvicorn would otherwise count both against its limit.
    fn make_room(&self) {
        if let Some(sender) = self.unkeyed.take() {
            sender.socket.reset_after_shutdown();
        }
    }

    /// Takes back a connection whose response has been read.
    pub(super) fn put(self: &Arc<Self>, sender: Sender, reuse: Reuse) {
        match reuse {
            Reuse::Any => self.any.put(sender),
            Reuse::Unkeyed => self.unkeyed.put(sender),
            Reuse::Replace => {
                drop(sender);
                if self.keeps_connections {
                    self.open_spare();
                }
            }
        }
    }

    /// Opens a connection for a later request, so that the server has time to accept it. A restart discards a connection
    /// that is not yet accepted, and leaves its request's outcome unknown.
    fn open_spare(self: &Arc<Self>) {
        self.opening.lock().unreserved += 1;
        let this = Arc::clone(self);
        self.tasks.spawn(async move {
            let spare = this.connect().await;
            let mut opening = this.opening.lock();
            let waiter = opening.waiters.pop_front();
            if waiter.is_none() {
                opening.unreserved -= 1;
            }
            // Ignore a failure. The next request then connects by itself, and reports the error.
            let Some(spare) = spare else { return };
            let unwanted = match waiter {
                Some(waiter) => waiter.send(spare).err(),
                None => Some(spare),
            };
            if let Some(spare) = unwanted {
                this.any.put(spare);
            }
        });
    }

    /// Opens a connection, and waits until hyper can send on it. A pool would skip it before then.
    async fn connect(&self) -> Option<Sender> {
        let connection = self.connector.connect(Instant::now() + self.connect_timeout, HttpVersion::Http1).await;
        let Ok(NewConnection::Http1(mut sender)) = connection else { return None };
        sender.requests.ready().await.ok()?;
        Some(sender)
    }
}
