//! The fixture passed to each conformance case.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Identity, OwnerId, Timestamp};
use oncekey_store::{Claim, Clock, ManualClock, RecordSnapshot, Store};

use crate::{granted, samples};

/// The initial time of the test clock.
pub const START: Timestamp = Timestamp::from_micros(1_796_083_200_000_000);

/// The lease duration used by [`Fixture::owner`].
pub const LEASE: Duration = Duration::from_secs(30);

/// An empty store with a manual clock.
pub struct Fixture {
    /// The store under test.
    pub store: Arc<dyn Store>,
    /// A second handle to the same records, which simulates another process if the store supports that.
    pub other: Arc<dyn Store>,
    /// The clock of both handles.
    pub clock: Arc<ManualClock>,
    /// How long the store may still report an expired claim as running. Zero unless it has a cache.
    pub max_staleness: Duration,
    /// Whether the store supports queued operations. If not, it must reject them.
    pub supports_queue: bool,
    guard: Option<Box<dyn Any + Send>>,
}

impl Fixture {
    /// Creates a fixture for a single-process store. Both handles are the same.
    pub fn new(open: impl FnOnce(Arc<dyn Clock>) -> Arc<dyn Store>) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let store = open(clock.clone());
        Self { other: store.clone(), store, clock, max_staleness: Duration::ZERO, supports_queue: true, guard: None }
    }

    /// Creates a fixture for a multi-process store by calling `open` twice. `resource`, such as a
    /// temporary directory, lives as long as the fixture.
    pub fn shared<P: Any + Send>(resource: P, open: impl Fn(&P, Arc<dyn Clock>) -> Arc<dyn Store>) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let (store, other) = (open(&resource, clock.clone()), open(&resource, clock.clone()));
        Self {
            store,
            other,
            clock,
            max_staleness: Duration::ZERO,
            supports_queue: true,
            guard: Some(Box::new(resource)),
        }
    }

    /// Wraps both handles, for example with a broken store for a negative control.
    #[must_use]
    pub fn wrapped(self, wrap: impl Fn(Arc<dyn Store>) -> Arc<dyn Store>) -> Self {
        Self {
            store: wrap(self.store),
            other: wrap(self.other),
            max_staleness: self.max_staleness,
            supports_queue: self.supports_queue,
            clock: self.clock,
            guard: self.guard,
        }
    }

    /// Returns the clock's time.
    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Creates an owner whose lease is valid for [`LEASE`].
    pub async fn owner(&self) -> OwnerId {
        let owner = samples::owner();
        self.store.heartbeat(owner, LEASE).await.expect("heartbeat");
        owner
    }

    /// Claims a key for a new owner and asserts that the claim is granted.
    pub async fn claimed(&self, scope: &str, key: &str) -> Claim {
        let claim = samples::claim(&samples::identity(scope, key), self.owner().await);
        assert_eq!(granted(&self.store.claim(claim.clone()).await), 1, "a first claim is the first attempt");
        claim
    }

    /// Reads a record.
    pub async fn get(&self, identity: &Identity) -> Option<RecordSnapshot> {
        self.store.get(identity.id()).await.expect("read")
    }

    /// Reads a record that must exist.
    pub async fn snapshot(&self, identity: &Identity) -> RecordSnapshot {
        self.get(identity).await.expect("record exists")
    }
}
