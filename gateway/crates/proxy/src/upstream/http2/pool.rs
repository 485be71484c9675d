//! The HTTP/2 connection pool (protocol rule E12).
//!
//! Callers open connections one at a time. Otherwise every request in a burst would open its own.

use std::sync::{Arc, Weak};
use std::time::Duration;

use oncekey_tower::NotExecuted;
use parking_lot::Mutex;
use tokio::sync::{MutexGuard, Notify};
use tokio::time::{Instant, timeout_at};
use tokio_util::task::TaskTracker;

use super::connection::{Availability, Connection, StreamPermit};

const MIN_REAP_INTERVAL: Duration = Duration::from_millis(100);

pub(in crate::upstream) struct Pool {
    idle_timeout: Duration,
    /// Maximum number of connections. At the limit, requests wait for a free stream.
    max: usize,
    state: Mutex<State>,
    /// Notified whenever a stream ends.
    freed: Arc<Notify>,
    connect_lock: tokio::sync::Mutex<()>,
    tasks: TaskTracker,
}

#[derive(Default)]
struct State {
    connections: Vec<Arc<Connection>>,
    reaper_running: bool,
}

/// The result of trying to reserve a stream.
pub(in crate::upstream) enum Checkout {
    Acquired(StreamPermit),
    /// No stream is available and the pool is at its connection limit.
    Full,
    /// No stream is available, but the caller may open a connection.
    CanConnect,
}

impl Pool {
    pub(in crate::upstream) fn new(idle_timeout: Duration, max: usize) -> Self {
        Self {
            idle_timeout,
            max,
            state: Mutex::default(),
            freed: Arc::default(),
            connect_lock: tokio::sync::Mutex::default(),
            tasks: TaskTracker::new(),
        }
    }

    /// Waits for a stream on a live connection. Returns `None` if the caller should open a connection.
    pub(in crate::upstream) async fn acquire(&self, deadline: Instant) -> Result<Option<StreamPermit>, NotExecuted> {
        loop {
            match self.try_acquire() {
                Checkout::Acquired(permit) => return Ok(Some(permit)),
                Checkout::CanConnect => return Ok(None),
                Checkout::Full => {
                    let timed_out = |_| NotExecuted::because("timed out waiting for a free upstream stream");
                    timeout_at(deadline, self.freed.notified()).await.map_err(timed_out)?;
                }
            }
        }
    }

    /// Tries to reserve a stream without waiting. Also removes unusable connections, which close
    /// after their last stream ends.
    pub(in crate::upstream) fn try_acquire(&self) -> Checkout {
        let mut state = self.state.lock();
        self.remove_closed(&mut state);
        let free =
            |connection: &&Arc<Connection>| connection.availability(self.idle_timeout) == Availability::Available;
        let permit = state.connections.iter().filter(free).find_map(|connection| connection.reserve(&self.freed));
        match permit {
            Some(permit) => Checkout::Acquired(permit),
            None if state.connections.len() >= self.max => Checkout::Full,
            None => Checkout::CanConnect,
        }
    }

    /// Acquires the lock that serializes connection attempts.
    pub(in crate::upstream) async fn lock_connect(&self, deadline: Instant) -> Result<MutexGuard<'_, ()>, NotExecuted> {
        let timed_out = |_| NotExecuted::because("timed out connecting to the upstream");
        timeout_at(deadline, self.connect_lock.lock()).await.map_err(timed_out)
    }

    /// Adds a connection and reserves its first stream. Returns `None` if the peer allows no streams.
    pub(in crate::upstream) fn add(self: &Arc<Self>, connection: Arc<Connection>) -> Option<StreamPermit> {
        let permit = connection.reserve(&self.freed);
        let mut state = self.state.lock();
        state.connections.push(connection);
        if !state.reaper_running {
            state.reaper_running = true;
            self.tasks.spawn(reap(Arc::downgrade(self), self.idle_timeout.max(MIN_REAP_INTERVAL)));
        }
        permit
    }

    fn remove_closed(&self, state: &mut State) {
        state.connections.retain(|connection| connection.availability(self.idle_timeout) != Availability::Closed);
    }
}

/// Closes idle connections even when there is no traffic. Exits when the pool is empty.
async fn reap(pool: Weak<Pool>, interval: Duration) {
    loop {
        tokio::time::sleep(interval).await;
        let Some(pool) = pool.upgrade() else { return };
        let mut state = pool.state.lock();
        pool.remove_closed(&mut state);
        if state.connections.is_empty() {
            state.reaper_running = false;
            return;
        }
    }
}
