//! Resolves the upstream's addresses and spreads requests across them (protocol rule E16).
//!
//! Each configured upstream URL (an `Endpoint`) resolves to one or more addresses. The balancer keeps a
//! `Transport`, which owns the connections, for each address and picks them in round-robin order.
//! Requests trigger new DNS lookups, so the set of addresses (`Replicas`) follows the upstream as it
//! scales.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::future::join_all;
use oncekey_store::Clock;
use oncekey_tower::NotExecuted;
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use super::connect::Address;
use super::options::{Endpoint, UpstreamOptions};
use super::transport::Transport;

/// The age at which resolved addresses become stale. The next request then starts a DNS lookup.
const REFRESH_AFTER: Duration = Duration::from_secs(1);
/// How long that request waits for the lookup before it uses the previous addresses.
const REFRESH_WAIT: Duration = Duration::from_millis(100);
/// The maximum age of addresses that stay in use while lookups are slow or failing. Older ones may
/// have been reassigned to another service.
const MAX_ADDRESS_AGE: Duration = Duration::from_secs(10);

pub(super) struct Balancer {
    options: UpstreamOptions,
    clock: Arc<dyn Clock>,
    /// The addresses of all endpoints.
    current: ArcSwap<Replicas>,
    /// The addresses of each endpoint. Locked during a lookup, so that only one runs at a time.
    by_endpoint: Arc<Mutex<Vec<Replicas>>>,
    /// The round-robin counter.
    turn: AtomicUsize,
    tasks: TaskTracker,
}

/// One transport for each address.
#[derive(Clone, Default)]
pub(super) struct Replicas {
    pub(super) transports: Vec<Arc<Transport>>,
    /// Why an endpoint could not be resolved.
    error: Option<NotExecuted>,
    /// The `Clock::elapsed` time of the lookup, or `None` before the first one.
    resolved_at: Option<Duration>,
}

impl Replicas {
    /// Explains why there are no transports.
    pub(super) fn lookup_error(&self) -> NotExecuted {
        self.error.clone().unwrap_or_else(|| NotExecuted::because("the upstream has no addresses"))
    }
}

impl Balancer {
    pub(super) fn new(options: UpstreamOptions, clock: Arc<dyn Clock>) -> Self {
        Self {
            by_endpoint: Arc::new(Mutex::new(vec![Replicas::default(); options.endpoints.len()])),
            options,
            clock,
            current: ArcSwap::default(),
            turn: AtomicUsize::new(0),
            tasks: TaskTracker::new(),
        }
    }

    /// Returns the current addresses, resolving them first if necessary. Cancel safe.
    pub(super) async fn replicas(self: &Arc<Self>) -> Arc<Replicas> {
        let replicas = self.current.load_full();
        if self.age(&replicas) < REFRESH_AFTER {
            return replicas;
        }
        // Box the rarely needed lookup, so that it does not enlarge the future of every request.
        Box::pin(self.refresh(self.age(&replicas) >= MAX_ADDRESS_AGE)).await;
        self.current.load_full()
    }

    /// Returns the index of the next transport that is not in `tried`. Transports that recently
    /// failed to connect come last.
    pub(super) fn pick(&self, transports: &[Arc<Transport>], tried: &[usize]) -> Option<usize> {
        let mut untried = (0..transports.len()).filter(|index| !tried.contains(index));
        if transports.len() == 1 {
            return untried.next();
        }
        let now = self.clock.elapsed();
        let mut healthy = untried.clone().filter(|index| !transports[*index].is_avoided(now));
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let position = turn % healthy.clone().count().max(1);
        if let Some(index) = healthy.nth(position) {
            return Some(index);
        }
        // Every remaining transport has failed recently, so take turns among those.
        untried.cycle().nth(turn % transports.len().max(1))
    }

    fn age(&self, replicas: &Replicas) -> Duration {
        replicas.resolved_at.map_or(Duration::MAX, |at| self.clock.elapsed().saturating_sub(at))
    }

    /// Resolves all endpoints in a separate task. `must_wait` means that the current addresses are too
    /// old to use, so the caller waits for the result. Otherwise it waits at most `REFRESH_WAIT`, and
    /// not at all if a lookup is already running.
    async fn refresh(self: &Arc<Self>, must_wait: bool) {
        let lock = Arc::clone(&self.by_endpoint);
        let guard = if must_wait { Some(lock.lock_owned().await) } else { lock.try_lock_owned().ok() };
        // Check the age again, because another request may have finished a lookup in the meantime.
        let Some(mut by_endpoint) = guard.filter(|_| self.age(&self.current.load()) >= REFRESH_AFTER) else { return };
        let this = Arc::clone(self);
        let lookup = self.tasks.spawn(async move {
            let UpstreamOptions { endpoints, connect_timeout, .. } = &this.options;
            let results = join_all(endpoints.iter().map(|endpoint| resolve(endpoint, *connect_timeout))).await;
            this.update(&mut by_endpoint, results);
        });
        let max_wait = if must_wait { Duration::MAX } else { REFRESH_WAIT };
        let _ = timeout(max_wait, lookup).await;
    }

    /// Applies one lookup result per endpoint. Addresses that remain keep their connections.
    fn update(&self, by_endpoint: &mut [Replicas], results: Vec<Result<Vec<Address>, NotExecuted>>) {
        let resolved_at = Some(self.clock.elapsed());
        for ((endpoint, replicas), result) in self.options.endpoints.iter().zip(&mut *by_endpoint).zip(results) {
            let transport = |address| match replicas.transports.iter().find(|known| *known.address() == address) {
                Some(known) => Arc::clone(known),
                None => Arc::new(Transport::new(endpoint, address, &self.options, Arc::clone(&self.clock))),
            };
            match result.map(|addresses| addresses.into_iter().map(transport).collect()) {
                Ok(transports) => *replicas = Replicas { transports, error: None, resolved_at },
                Err(error) => {
                    if replicas.error.is_none() {
                        tracing::warn!(host = endpoint.host(), %error, "an upstream host name does not resolve");
                    }
                    if self.age(replicas) >= MAX_ADDRESS_AGE {
                        replicas.transports.clear();
                    }
                    replicas.error = Some(error);
                }
            }
        }
        let transports = by_endpoint.iter().flat_map(|replicas| &replicas.transports).cloned().collect();
        let error = by_endpoint.iter().find_map(|replicas| replicas.error.clone());
        self.current.store(Arc::new(Replicas { transports, error, resolved_at }));
    }

    /// Returns the transport of a client that has resolved its only address.
    #[cfg(test)]
    pub(super) fn only_transport(&self) -> Arc<Transport> {
        Arc::clone(&self.current.load().transports[0])
    }
}

async fn resolve(endpoint: &Endpoint, limit: Duration) -> Result<Vec<Address>, NotExecuted> {
    let port = match endpoint {
        Endpoint::Unix(path) => return Ok(vec![Address::Unix(path.clone())]),
        Endpoint::Tcp { authority, tls } => authority.port_u16().unwrap_or(if tls.is_some() { 443 } else { 80 }),
    };
    let mut addresses: Vec<_> = timeout(limit, tokio::net::lookup_host((endpoint.host(), port)))
        .await
        .map_err(|_| NotExecuted::because("timed out resolving the upstream host"))?
        .map_err(|error| NotExecuted::because(format!("cannot resolve the upstream host: {error}")))?
        .collect();
    // Name servers rotate their answers, which would disturb the round-robin order.
    addresses.sort_unstable();
    addresses.dedup();
    Ok(addresses.into_iter().map(Address::Tcp).collect())
}

#[cfg(test)]
mod tests {
    use oncekey_store::ManualClock;
    use oncekey_store::Timestamp;

    use super::*;

    #[test]
    fn addresses_follow_dns_and_briefly_outlive_failed_lookups() {
        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
        let balancer = Balancer::new(UpstreamOptions::new(vec![Endpoint::http("api".parse().unwrap())]), clock.clone());
        let address = |host| Address::Tcp(([10, 0, 0, host], 80).into());
        let mut by_endpoint = [Replicas::default()];
        let mut update = |result| {
            balancer.update(&mut by_endpoint, vec![result]);
            balancer.current.load().transports.clone()
        };
        let before = update(Ok(vec![address(1), address(2)]));
        let after = update(Ok(vec![address(2), address(3)]));
        assert!(Arc::ptr_eq(&before[1], &after[0]), "a remaining address should keep its connections");
        for host in [2, 3, 2, 3] {
            assert_eq!(*after[balancer.pick(&after, &[]).unwrap()].address(), address(host));
        }
        assert_eq!(update(Err(NotExecuted::because("no response"))).len(), 2);
        clock.advance(MAX_ADDRESS_AGE);
        assert_eq!(update(Err(NotExecuted::because("no response"))).len(), 0);
    }
}
