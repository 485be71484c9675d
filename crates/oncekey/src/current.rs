//! Tells the application's closure which operation it runs for.

use oncekey_core::OperationId;
use tokio::task::futures::TaskLocalFuture;
use uuid::Uuid;

tokio::task_local! {
    static OPERATION_ID: Option<OperationId>;
}

/// Returns the operation's ID inside a closure of `run`, `run_then` or [`Once::run`](crate::Once::run).
///
/// The same ID is in the response header `Oncekey-Operation-Id` and in oncekey's log, and `oncekey records show` takes
/// it. Save it on the rows that the closure inserts, so that you can tell which request created them after its record
/// has expired.
///
/// The ID depends only on the namespace, the scope and the key. A key that is used again after it has expired therefore
/// gets the same ID, so do not send the ID to a provider as an idempotency key.
///
/// Returns `None` for a request without a key, outside those closures, and in a task that one of them has spawned.
pub fn current_operation_id() -> Option<Uuid> {
    OPERATION_ID.try_with(|id| *id).ok().flatten().map(|id| Uuid::from_bytes(*id.as_bytes()))
}

/// Calls an application's closure and runs its future. [`current_operation_id`] returns `id` during both, because a
/// closure that is not `async` does part of its work before it returns the future.
pub(crate) fn with_operation_id<F: Future>(
    id: Option<OperationId>,
    call: impl FnOnce() -> F,
) -> TaskLocalFuture<Option<OperationId>, F> {
    OPERATION_ID.scope(id, OPERATION_ID.sync_scope(id, call))
}
