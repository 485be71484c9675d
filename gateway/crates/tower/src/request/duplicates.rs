//! Lets concurrent duplicates share one copy of their body (protocol rule W3).
//!
//! A waiter keeps its request, because it executes if the first request releases the key. Equal
//! fingerprints do not imply equal bytes, and a signature may cover the bytes, so only identical
//! bodies are shared.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use oncekey_core::OperationId;
use parking_lot::Mutex;

use crate::body::buffer::BufferedBody;

/// Smaller bodies are not worth sharing, because they use less memory than their connection's
/// buffers.
const MIN_SHARED_BYTES: usize = 4096;

/// The body of one request for each operation that has calls on this node.
#[derive(Default)]
pub(crate) struct SharedBodies(Mutex<HashMap<OperationId, Weak<SharedBody>>>);

/// A body that later duplicates can use. It lives as long as any request uses it.
struct SharedBody {
    body: BufferedBody,
    id: OperationId,
    bodies: Arc<SharedBodies>,
}

impl SharedBodies {
    /// Replaces `body` with that of a concurrent duplicate if they are identical. Without such a
    /// duplicate, offers it to later requests.
    pub(crate) fn share(self: &Arc<Self>, id: OperationId, body: &mut BufferedBody) {
        if body.bytes.len() < MIN_SHARED_BYTES {
            return;
        }
        let shared = {
            let mut bodies = self.0.lock();
            bodies.get(&id).and_then(Weak::upgrade).unwrap_or_else(|| {
                let shared = Arc::new(SharedBody { body: body.clone(), id, bodies: Arc::clone(self) });
                bodies.insert(id, Arc::downgrade(&shared));
                shared
            })
        };
        if shared.body.bytes == body.bytes {
            *body = BufferedBody { bytes: shared.body.bytes.clone(), permit: Some(shared) };
        }
    }
}

impl Drop for SharedBody {
    fn drop(&mut self) {
        let mut bodies = self.bodies.0.lock();
        // Another request may have replaced the entry since the last reference was dropped.
        if bodies.get(&self.id).is_some_and(|entry| entry.strong_count() == 0) {
            bodies.remove(&self.id);
        }
    }
}
