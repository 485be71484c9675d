//! A gate that lets tests order concurrent calls without sleeping.

use std::sync::Arc;

use tokio::sync::Semaphore;

/// Blocks callers until it is opened, then stays open. Clones share the same state.
#[derive(Clone, Debug)]
pub struct Gate {
    arrived: Arc<Semaphore>,
    open: Arc<Semaphore>,
}

impl Default for Gate {
    fn default() -> Self {
        Self { arrived: Arc::new(Semaphore::new(0)), open: Arc::new(Semaphore::new(0)) }
    }
}

impl Gate {
    /// Waits until one more call has arrived at the gate.
    pub async fn reached(&self) {
        self.arrived.acquire().await.expect("never closed").forget();
    }

    /// Releases all current and future callers.
    pub fn open(&self) {
        self.open.add_permits(1);
    }

    /// Signals arrival and waits until the gate is open.
    pub async fn pass(&self) {
        self.arrived.add_permits(1);
        drop(self.open.acquire().await);
    }
}
