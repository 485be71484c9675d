//! Lets concurrent duplicates share one copy of their body (protocol rule W3).
//!
//! A waiter keeps its request, because it executes if the first request releases the key. Equal
//! fingerprints do not imply equal bytes, and a signature may cover the bytes, so only identical
//! bodies are shared.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use oncekey_core::RecordId;
use parking_lot::Mutex;

use super::KeyedRequest;

/// Smaller bodies are not worth sharing, because they use less memory than their connection's
/// buffers.
const MIN_SHARED_BYTES: usize = 4096;

/// One request for each operation that has clients waiting for a response.
#[derive(Default)]
pub(crate) struct SharedBodies(Mutex<HashMap<RecordId, Weak<KeyedRequest>>>);

impl SharedBodies {
    /// Replaces the body with that of a concurrent duplicate if they are identical. Without such a
    /// duplicate, offers the body to later requests until the returned [`SharedBodyGuard`] is dropped.
    pub(crate) fn share(
        &self,
        id: RecordId,
        mut request: KeyedRequest,
    ) -> (Arc<KeyedRequest>, Option<SharedBodyGuard<'_>>) {
        if request.body.bytes.len() < MIN_SHARED_BYTES {
            return (Arc::new(request), None);
        }
        let mut requests = self.0.lock();
        let Some(first) = requests.get(&id).and_then(Weak::upgrade) else {
            let request = Arc::new(request);
            requests.insert(id, Arc::downgrade(&request));
            return (request, Some(SharedBodyGuard { bodies: self, id }));
        };
        drop(requests);
        if first.body.bytes == request.body.bytes {
            request.body.bytes.clone_from(&first.body.bytes);
            request.body.permit.clone_from(&first.body.permit);
        }
        (Arc::new(request), None)
    }
}

/// Removes an operation from [`SharedBodies`] when dropped.
pub(crate) struct SharedBodyGuard<'a> {
    bodies: &'a SharedBodies,
    id: RecordId,
}

impl Drop for SharedBodyGuard<'_> {
    fn drop(&mut self) {
        self.bodies.0.lock().remove(&self.id);
    }
}
