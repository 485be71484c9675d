//! A pool of idle HTTP/1.1 connections (protocol rule E12).
//!
//! `connect` opens connections, and `body` returns them once the response is fully read. `reuse` chooses their pool.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use hyper::client::conn::http1::SendRequest;
use oncekey_store::Clock;
use oncekey_tower::RequestBody;
use parking_lot::Mutex;
use tokio_util::task::TaskTracker;

use super::socket::SocketControl;

/// Connections are not reused beyond this age, or `idle_timeout` if that is longer. Behind a virtual IP
/// address, a connection stays with one server. Without an age limit, a busy connection would keep
/// sending requests to a server that has been taken out of service.
const MAX_AGE: Duration = Duration::from_secs(10);

/// The sending half of a connection. Dropping it closes the connection after the current request.
pub(super) struct Sender {
    pub(super) requests: SendRequest<RequestBody>,
    pub(super) socket: Arc<SocketControl>,
    pub(super) opened_at: Duration,
}

impl Sender {
    pub(super) fn is_closed(&self) -> bool {
        self.requests.is_closed()
    }
}

pub(super) struct Pool {
    idle_timeout: Duration,
    max: usize,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
    tasks: TaskTracker,
}

#[derive(Default)]
struct State {
    /// Each connection with the time it became idle, oldest first.
    connections: VecDeque<(Sender, Duration)>,
    reaper_running: bool,
}

impl Pool {
    pub(super) fn new(idle_timeout: Duration, max: usize, clock: Arc<dyn Clock>) -> Self {
        Self { idle_timeout, max, clock, state: Mutex::default(), tasks: TaskTracker::new() }
    }

    /// Takes the most recently used connection that is not expired, closed or busy.
    pub(super) fn take(&self) -> Option<Sender> {
        let now = self.clock.elapsed();
        let mut state = self.state.lock();
        self.drop_expired(&mut state, now);
        let connections = &mut state.connections;
        for position in (0..connections.len()).rev() {
            let (sender, _) = &connections[position];
            if sender.requests.is_ready() {
                return connections.remove(position).map(|(sender, _)| sender);
            }
            if sender.is_closed() {
                connections.remove(position);
            }
        }
        None
    }

    /// Adds a connection for reuse. If it is still uploading a body, hyper reports it as not ready
    /// and `take` skips it.
    pub(super) fn put(self: &Arc<Self>, sender: Sender) {
        let now = self.clock.elapsed();
        if sender.is_closed() || now.saturating_sub(sender.opened_at) >= MAX_AGE.max(self.idle_timeout) {
            return;
        }
        let mut state = self.state.lock();
        state.connections.push_back((sender, now));
        if state.connections.len() > self.max {
            state.connections.pop_front();
        }
        if !state.reaper_running {
            state.reaper_running = true;
            self.tasks.spawn(reap(Arc::downgrade(self), self.idle_timeout));
        }
    }

    /// Returns whether hyper has noticed that every pooled connection is closed.
    #[cfg(test)]
    pub(super) fn all_closed(&self) -> bool {
        self.state.lock().connections.iter().all(|(sender, _)| sender.is_closed())
    }

    fn drop_expired(&self, state: &mut State, now: Duration) {
        let expired = |since: &Duration| now.saturating_sub(*since) >= self.idle_timeout;
        while state.connections.front().is_some_and(|(_, since)| expired(since)) {
            state.connections.pop_front();
        }
    }
}

/// Closes expired connections even when there is no traffic. Exits when the pool is empty.
async fn reap(pool: Weak<Pool>, interval: Duration) {
    loop {
        tokio::time::sleep(interval).await;
        let Some(pool) = pool.upgrade() else { return };
        let mut state = pool.state.lock();
        pool.drop_expired(&mut state, pool.clock.elapsed());
        if state.connections.is_empty() {
            state.reaper_running = false;
            return;
        }
    }
}
