//! Replaces the store's connections after the server has refused a call (protocol rule D8).
//!
//! The primary may have moved, or the login may have been rotated, and only a new connection would notice. The refused
//! call itself connects, after its statement has ended. A writer that did so would delay all the calls in its queue.

use std::error::Error as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use oncekey_store::StoreError;
use oncekey_store::reconnect::{ReconnectLimit, TIME_LIMIT};

use crate::connection::{Server, Session};
use crate::error::PgError;

/// All sessions of a store, in the order in which their connections are replaced.
pub(crate) struct Recovery {
    server: Arc<Server>,
    sessions: Vec<Arc<Session>>,
    /// The index of the session at which the last attempt stopped. The next attempt continues there, or a server that
    /// accepts connections slowly would never get all of them.
    next: AtomicUsize,
    limit: ReconnectLimit,
}

impl Recovery {
    /// Takes the `sessions` with those of the writer last, so that claims are refused until every other connection has
    /// moved. If an attempt stopped halfway, lookups could otherwise keep reading from the old primary.
    pub(crate) fn new(server: Arc<Server>, sessions: Vec<Arc<Session>>) -> Self {
        Self { server, sessions, next: AtomicUsize::new(0), limit: ReconnectLimit::default() }
    }

    /// Returns a call's `result` unchanged. If the call was refused, first tries to replace the connections.
    pub(crate) async fn reconnect_if_refused<T>(&self, result: Result<T, StoreError>) -> Result<T, StoreError> {
        let cause = result.as_ref().err().and_then(|error| error.source()?.downcast_ref());
        // Boxed to keep the future small in the common case of a success.
        if cause.is_some_and(PgError::is_refusal)
            && Box::pin(self.limit.attempt(TIME_LIMIT, self.replace_connections())).await.is_err()
        {
            // Start the next attempt at the next host. A hung host would otherwise use up the time of every attempt.
            self.server.preferred_host.fetch_add(1, Ordering::Relaxed);
        }
        result
    }

    async fn replace_connections(&self) -> Result<(), PgError> {
        let (earlier, remaining) = self.sessions.split_at(self.next.load(Ordering::Relaxed));
        for session in remaining {
            session.replace_connection().await?;
            self.next.fetch_add(1, Ordering::Relaxed);
        }
        self.next.store(0, Ordering::Relaxed);
        // Repeat the part of an earlier attempt that stopped halfway, because the primary may have moved since.
        for session in earlier {
            session.replace_connection().await?;
        }
        Ok(())
    }
}
