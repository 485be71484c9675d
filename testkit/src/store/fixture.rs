//! The fixture passed to each conformance case.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Identity, Namespace, OperationId};
use oncekey_store::{ClaimRequest, Clock, ManualClock, Outcome, OwnerId, RecordSnapshot, StoreHandle, Timestamp};

use crate::store::{granted, samples, written};

/// The initial time of the test clock.
pub const START: Timestamp = Timestamp::from_micros(1_796_083_200_000_000);

/// The lease duration used by [`Fixture::owner`].
pub const LEASE: Duration = Duration::from_secs(30);

/// An empty store with a manual clock.
pub struct Fixture {
    /// The store under test.
    pub store: StoreHandle,
    /// A second handle to the same records, which simulates another process if the store supports that.
    pub other: StoreHandle,
    /// The clock of both handles.
    pub clock: Arc<ManualClock>,
    /// Whether the database deletes completed and failed records by its own clock, so that sweeps
    /// delete only unknown ones.
    pub has_native_expiry: bool,
    _resource: Option<Box<dyn Any + Send>>,
}

impl Fixture {
    /// Creates a fixture for a single-process store. Both handles are the same.
    pub fn new<S: Into<StoreHandle>>(open: impl FnOnce(Arc<dyn Clock>) -> S) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let store: StoreHandle = open(clock.clone()).into();
        Self { other: store.clone(), store, clock, has_native_expiry: false, _resource: None }
    }

    /// Creates a fixture for a multi-process store by calling `open` twice. `resource`, such as a
    /// temporary directory, lives as long as the fixture.
    pub fn shared<P: Any + Send, S: Into<StoreHandle>>(resource: P, open: impl Fn(&P, Arc<dyn Clock>) -> S) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let store = open(&resource, clock.clone()).into();
        let other = open(&resource, clock.clone()).into();
        Self { store, other, clock, has_native_expiry: false, _resource: Some(Box::new(resource)) }
    }

    /// Like [`shared`](Self::shared), but `other` is bound to another namespace. Its name is a
    /// prefix of `default`, which exposes stores that match namespaces by prefix.
    pub fn with_two_namespaces<P: Any + Send, S: Into<StoreHandle>>(
        resource: P,
        open: impl Fn(&P, Arc<dyn Clock>, Namespace) -> S,
    ) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let [store, other] = ["default", "def"]
            .map(|namespace| open(&resource, clock.clone(), namespace.parse().expect("valid namespace")).into());
        Self { store, other, clock, has_native_expiry: false, _resource: Some(Box::new(resource)) }
    }

    /// Wraps both handles, for example with a broken store for a negative control.
    #[must_use]
    pub fn wrapped<S: Into<StoreHandle>>(self, wrap: impl Fn(StoreHandle) -> S) -> Self {
        Self { store: wrap(self.store).into(), other: wrap(self.other).into(), ..self }
    }

    /// Returns the clock's time.
    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Returns an outcome whose record is deleted by a sweep, and how long that record is retained.
    pub fn swept_outcome(&self) -> (Outcome, Duration) {
        if self.has_native_expiry {
            (samples::unknown(), samples::LIFETIMES.unknown_ttl)
        } else {
            (samples::completed("x"), samples::LIFETIMES.ttl)
        }
    }

    /// Creates an owner whose lease is valid for [`LEASE`].
    pub async fn owner(&self) -> OwnerId {
        let owner = samples::owner();
        self.store.heartbeat(owner, LEASE).await.expect("heartbeat");
        owner
    }

    /// Claims a key for a new owner and asserts that the claim is granted.
    pub async fn claimed(&self, scope: &str, key: &str) -> ClaimRequest {
        let claim = samples::claim(&samples::identity(scope, key), self.owner().await);
        assert_eq!(granted(&self.store.claim(claim.clone()).await), 1, "a first claim is the first attempt");
        claim
    }

    /// Like [`claimed`](Self::claimed), and then records `outcome`.
    pub async fn finished(&self, scope: &str, key: &str, outcome: Outcome) -> ClaimRequest {
        let claim = self.claimed(scope, key).await;
        self.finish(&claim, outcome).await;
        claim
    }

    /// Records an outcome, asserts that it is written, and returns the record's expiry time.
    pub async fn finish(&self, claim: &ClaimRequest, outcome: Outcome) -> Timestamp {
        written(&self.store.finish(claim.identity.id(), claim.token, outcome).await)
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

/// Claims `key` in the scope `acc-1` and completes it with `body`.
pub async fn insert_completed(store: &StoreHandle, key: &str, body: &'static str) -> OperationId {
    let claim = samples::claim_for(key);
    granted(&store.claim(claim.clone()).await);
    written(&store.finish(claim.identity.id(), claim.token, samples::completed(body)).await);
    claim.identity.id()
}

/// Runs a future from a fixture function, which the suite calls synchronously on a multi-threaded runtime.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(future))
}
