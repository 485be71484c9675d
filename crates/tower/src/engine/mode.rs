//! Whether a call executes its operation, enqueues it, or takes it from the queue.

use oncekey_core::Token;
use oncekey_store::QueuedRequest;

/// When an operation is executed.
#[derive(Clone, Debug)]
pub enum ExecutionMode {
    /// Execute now while the caller waits.
    Immediate,
    /// Enqueue this request without calling the handler. The caller immediately gets `Accepted` or
    /// the existing outcome.
    Enqueue(QueuedRequest),
    /// Execute the queued operation that a worker reserved when its record had this token.
    Dequeued(Token),
}
