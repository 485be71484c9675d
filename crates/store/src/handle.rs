//! A shared reference to a store and its capabilities.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use oncekey_core::sql::Schema;

use crate::{OperationLocks, OperationQueue, Store, StoreAdmin, StoreError};

/// A [`Store`] and its optional capabilities. It is cheap to clone and dereferences to the store.
///
/// Any store, or `Arc` of a store, converts into a handle:
///
/// ```
/// use oncekey_store::{MemoryStore, StoreHandle};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), oncekey_store::StoreError> {
/// let store = StoreHandle::from(MemoryStore::default());
/// assert_eq!(store.describe(), "memory");
/// assert_eq!(store.admin()?.gauges().await?.backlog, 0);
/// # Ok(())
/// # }
/// ```
///
/// The constructors are for implementing [`Store::into_handle`]. A backend uses [`full`](Self::full)
/// or [`minimal`](Self::minimal), and a wrapper around another store uses [`wrap`](Self::wrap).
#[derive(Clone)]
pub struct StoreHandle(Arc<Parts>);

#[derive(Clone)]
struct Parts {
    store: Arc<dyn Store>,
    admin: Option<Arc<dyn StoreAdmin>>,
    queue: Option<Arc<dyn OperationQueue>>,
    locks: Option<Arc<dyn OperationLocks>>,
    is_encrypted: bool,
    sql_schema: Option<Schema>,
}

impl StoreHandle {
    /// Creates a handle with every capability.
    pub fn full<S: StoreAdmin + OperationQueue>(store: Arc<S>) -> Self {
        Self::minimal(store.clone()).with_admin(store.clone()).with_queue(store)
    }

    /// Creates a handle without capabilities. Add them by passing the same store to the `with_` methods.
    pub fn minimal(store: Arc<dyn Store>) -> Self {
        Self(Arc::new(Parts { store, admin: None, queue: None, locks: None, is_encrypted: false, sql_schema: None }))
    }

    /// Adds the [`StoreAdmin`] capability.
    #[must_use]
    pub fn with_admin(mut self, admin: Arc<dyn StoreAdmin>) -> Self {
        Arc::make_mut(&mut self.0).admin = Some(admin);
        self
    }

    /// Adds the [`OperationQueue`] capability.
    #[must_use]
    pub fn with_queue(mut self, queue: Arc<dyn OperationQueue>) -> Self {
        Arc::make_mut(&mut self.0).queue = Some(queue);
        self
    }

    /// Creates a handle that has the same capabilities as this one and sends every call to `wrapper`.
    ///
    /// The wrapper must implement every trait so that no call can bypass it. Otherwise an encrypting
    /// wrapper could store queued requests in plaintext.
    #[must_use]
    pub fn wrap<W: StoreAdmin + OperationQueue>(&self, wrapper: Arc<W>) -> Self {
        Self(Arc::new(Parts {
            admin: self.0.admin.is_some().then(|| wrapper.clone() as _),
            queue: self.0.queue.is_some().then(|| wrapper.clone() as _),
            store: wrapper,
            locks: self.0.locks.clone(),
            is_encrypted: self.0.is_encrypted,
            sql_schema: self.0.sql_schema.clone(),
        }))
    }

    /// Adds locks, on which duplicates wait instead of querying the store.
    #[must_use]
    pub fn with_locks(mut self, locks: impl OperationLocks) -> Self {
        Arc::make_mut(&mut self.0).locks = Some(Arc::new(locks));
        self
    }

    /// Returns the locks, if there are any.
    pub fn locks(&self) -> Option<&dyn OperationLocks> {
        self.0.locks.as_deref()
    }

    /// Returns whether this store, or one that it wraps, encrypts its records.
    pub fn is_encrypted(&self) -> bool {
        self.0.is_encrypted
    }

    /// Declares that the store encrypts its records.
    #[must_use]
    pub fn mark_encrypted(mut self) -> Self {
        Arc::make_mut(&mut self.0).is_encrypted = true;
        self
    }

    /// Declares that applications can complete the store's records by calling `complete` in `schema`.
    #[must_use]
    pub fn with_sql_completion(mut self, schema: Schema) -> Self {
        Arc::make_mut(&mut self.0).sql_schema = Some(schema);
        self
    }

    /// Returns whether applications can call `oncekey.complete`. It cannot write encrypted records.
    pub fn supports_sql_completion(&self) -> bool {
        self.0.sql_schema.is_some() && !self.0.is_encrypted
    }

    /// Returns the PostgreSQL schema of the SQL interface, if the store has one.
    pub fn sql_schema(&self) -> Option<&Schema> {
        self.0.sql_schema.as_ref()
    }

    /// Returns the administrative interface, or an error if the store has none.
    pub fn admin(&self) -> Result<&Arc<dyn StoreAdmin>, CapabilityError> {
        self.0.admin.as_ref().ok_or(CapabilityError::Admin)
    }

    /// Returns the operation queue, or an error if the store has none.
    pub fn queue(&self) -> Result<&Arc<dyn OperationQueue>, CapabilityError> {
        self.0.queue.as_ref().ok_or(CapabilityError::Queue)
    }
}

impl Deref for StoreHandle {
    type Target = dyn Store;

    fn deref(&self) -> &dyn Store {
        &*self.0.store
    }
}

impl<S: Store> From<S> for StoreHandle {
    fn from(store: S) -> Self {
        Arc::new(store).into_handle()
    }
}

impl<S: Store + ?Sized> From<Arc<S>> for StoreHandle {
    fn from(store: Arc<S>) -> Self {
        store.into_handle()
    }
}

impl fmt::Debug for StoreHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StoreHandle").field(&self.describe()).finish()
    }
}

/// The store lacks a capability. Converts into [`StoreError::Misconfigured`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CapabilityError {
    /// The store does not implement [`StoreAdmin`].
    #[error("this store does not support listing or changing records; use another store")]
    Admin,
    /// The store does not implement [`OperationQueue`].
    #[error("this store does not support queued operations; remove `async` from the route or use another store")]
    Queue,
    /// See [`StoreHandle::supports_sql_completion`].
    #[error("this store does not support `oncekey.complete`; use PostgreSQL without encryption")]
    SqlCompletion,
}

impl From<CapabilityError> for StoreError {
    fn from(error: CapabilityError) -> Self {
        Self::Misconfigured(Box::new(error))
    }
}
