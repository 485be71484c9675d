//! Computes request fingerprints, using the blocking thread pool for large bodies.

use std::sync::Arc;

use oncekey_core::fingerprint::{BodyTooLargeError, Fingerprint, Recipe};
use tokio::task::spawn_blocking;

use crate::budget::{MemoryBudget, MemoryPermit};
use crate::request::KeyedRequest;

/// Bodies up to this many bytes take a millisecond or two and are fingerprinted inline.
const INLINE_LIMIT: u64 = 256 * 1024;

/// Computes the fingerprint. `decoding` holds the bytes needed to decode the body and their permit.
///
/// If the future is dropped, the permit is released when the blocking task ends. The body size
/// limit keeps that delay short.
pub(crate) async fn compute(
    request: &Arc<KeyedRequest>,
    recipe: &Recipe,
    decoding: (u64, Option<MemoryPermit>),
    budget: &MemoryBudget,
) -> Result<Fingerprint, BodyTooLargeError> {
    let (decoding, memory_permit) = decoding;
    if decoding.max(request.body.bytes.len() as u64) <= INLINE_LIMIT {
        return request.fingerprint(recipe);
    }
    let (request, recipe, cpu_permit) =
        (Arc::clone(request), recipe.clone(), budget.acquire_fingerprint_permit().await);
    let task = spawn_blocking(move || {
        let fingerprint = request.fingerprint(&recipe);
        drop((memory_permit, cpu_permit));
        fingerprint
    });
    match task.await {
        Ok(fingerprint) => fingerprint,
        Err(error) => match error.try_into_panic() {
            // Propagate the panic as if the work had run inline.
            Ok(panic) => std::panic::resume_unwind(panic),
            // The runtime is shutting down and will drop this task.
            Err(_) => std::future::pending().await,
        },
    }
}
