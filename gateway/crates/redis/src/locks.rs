//! Locks on the running operations of another store, with a timeout and a circuit breaker.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::OperationId;
use oncekey_store::{OperationLocks, StoreError};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::connection::value::Value;
use crate::connection::{RedisClient, RoutedCommand};
use crate::error::Error;
use crate::options::RedisOptions;
use crate::records::notifications::CompletionListener;
use crate::scripts::{LOCK, Script, UNLOCK};

/// How long a request waits for Redis before it continues without it.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(50);

/// How long a call continues in the background, so that a slow connection can still be established.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(1);

/// Further slow calls are dropped, so that they cannot exhaust this node's memory.
const MAX_BACKGROUND_CALLS: usize = 4096;

/// How long the circuit stays open before one trial call is allowed.
const COOLDOWN: Duration = Duration::from_secs(1);

/// Consecutive timeouts that open the circuit. A single timeout may be caused by local load.
const MAX_TIMEOUTS: u32 = 8;

/// [`OperationLocks`] in Redis. The server needs no persistence and may use any eviction policy.
///
/// Stores that share a server need [separate prefixes](RedisOptions::with_subprefix).
pub struct RedisLocks {
    client: Arc<RedisClient>,
    listener: CompletionListener,
    /// Servers in a cluster fail independently, so each bucket has its own breaker.
    breakers: Box<[CircuitBreaker]>,
    slow_calls: Mutex<JoinSet<()>>,
}

impl RedisLocks {
    /// Creates the client without connecting, so Redis need not be available. Fails with
    /// `Misconfigured` if a file named in the options is unusable.
    pub fn new(options: RedisOptions) -> Result<Self, StoreError> {
        // With a single connection to each server, an unlock does not overtake its lock.
        let client = RedisClient::new(options.with_connections(1).with_timeout(BACKGROUND_TIMEOUT))?;
        Ok(Self {
            breakers: client.keys().buckets().map(|_| CircuitBreaker::default()).collect(),
            client: Arc::new(client),
            listener: CompletionListener::default(),
            slow_calls: Mutex::default(),
        })
    }

    fn script(&self, script: &'static Script, id: OperationId) -> RoutedCommand {
        // An empty first argument selects the server's clock.
        RoutedCommand::script(script, self.client.keys().bucket(id), [self.client.keys().lock(id)], [""])
    }

    /// Returns `None` if Redis is unavailable or slow.
    async fn run(&self, call: RoutedCommand) -> Option<Value> {
        let breaker = &self.breakers[usize::from(call.bucket)];
        if !breaker.allow() {
            return None;
        }
        let client = Arc::clone(&self.client);
        let mut call = Box::pin(async move { client.run(call).await });
        if let Ok(reply) = timeout(REQUEST_TIMEOUT, &mut call).await {
            return breaker.observe(reply);
        }
        // The breaker ignores the late reply. Otherwise a slow server would keep the circuit closed.
        breaker.on_timeout();
        let mut slow_calls = self.slow_calls.lock();
        while slow_calls.try_join_next().is_some() {}
        if slow_calls.len() < MAX_BACKGROUND_CALLS {
            slow_calls.spawn(async move { drop(call.await) });
        }
        None
    }
}

#[async_trait]
impl OperationLocks for RedisLocks {
    async fn lock(&self, id: OperationId, value: &[u8], ttl: Duration) {
        self.run(self.script(&LOCK, id).arg(value).arg(ttl.as_millis().to_string())).await;
    }

    async fn unlock(&self, id: OperationId, value: &[u8]) {
        self.run(self.script(&UNLOCK, id).arg(value).arg(self.client.keys().channel()).arg(&id.as_bytes()[..])).await;
    }

    async fn get(&self, id: OperationId) -> Option<Vec<u8>> {
        let keys = self.client.keys();
        let value = self.run(RoutedCommand::plain(keys.bucket(id), redis::cmd("GET")).arg(keys.lock(id))).await?;
        value.bytes().ok().filter(|value| !value.is_empty())
    }

    fn watch_unlock(&self, id: OperationId) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        self.listener.watch(&self.client, &[id])
    }
}

impl std::fmt::Debug for RedisLocks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RedisLocks").field("location", &self.client.options().location()).finish_non_exhaustive()
    }
}

/// Stops calls to an unavailable server, except for one trial call per second.
#[derive(Default)]
struct CircuitBreaker(Mutex<BreakerState>);

#[derive(Default)]
struct BreakerState {
    /// Timeouts since the last reply that came in time.
    timeouts: u32,
    /// While the circuit is open, the time of the next trial call.
    open_until: Option<Instant>,
}

impl CircuitBreaker {
    fn allow(&self) -> bool {
        let mut state = self.0.lock();
        match state.open_until {
            Some(until) if Instant::now() < until => false,
            Some(_) => {
                state.open_until = Some(Instant::now() + COOLDOWN);
                true
            }
            None => true,
        }
    }

    /// Updates the breaker with a call's result and returns the value on success.
    fn observe<T>(&self, result: Result<T, Error>) -> Option<T> {
        match result {
            Ok(value) => {
                if std::mem::take(&mut *self.0.lock()).open_until.is_some() {
                    tracing::info!("Redis is available again");
                }
                Some(value)
            }
            // A server at its memory limit rejects new locks, but can still read and free the
            // existing ones.
            Err(Error::Rejected { code, .. }) if code == "OOM" => None,
            Err(failure) => {
                self.trip(&failure);
                None
            }
        }
    }

    fn on_timeout(&self) {
        let timeouts = {
            let mut state = self.0.lock();
            state.timeouts += 1;
            state.timeouts
        };
        if timeouts >= MAX_TIMEOUTS {
            self.trip(&"too many timeouts");
        }
    }

    fn trip(&self, cause: &dyn std::fmt::Display) {
        if self.0.lock().open_until.replace(Instant::now() + COOLDOWN).is_none() {
            tracing::warn!(%cause, "Redis is unavailable; duplicates query the store instead");
        }
    }
}
