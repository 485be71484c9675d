//! Batches record lookups.
//!
//! Starting a statement costs more than finding a record, so lookups that arrive while one
//! statement runs share the next.

use std::sync::Arc;

use oncekey_core::OperationId;
use oncekey_store::RecordSnapshot;
use tokio::sync::{mpsc, oneshot};

use crate::connection::Session;
use crate::error::PgError;
use crate::records::{self, MAX_BATCH};

/// A pending lookup.
struct Job {
    id: OperationId,
    reply: oneshot::Sender<Result<Option<RecordSnapshot>, PgError>>,
}

/// A handle to a reader task. After it is dropped, the task finishes pending lookups and exits.
pub(crate) struct Reader(mpsc::Sender<Job>);

impl Reader {
    /// Starts a reader on a possibly shared session. Must be called within a Tokio runtime.
    pub(crate) fn start(session: Arc<Session>) -> Self {
        let (sender, queue) = mpsc::channel(session.server().options().queue_capacity.max(1));
        let tasks = session.server().tasks().clone();
        tasks.spawn(run(session, queue));
        Self(sender)
    }

    /// Reads a record and its response from a snapshot taken after this call.
    pub(crate) async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, PgError> {
        let (reply, receiver) = oneshot::channel();
        self.0.send(Job { id, reply }).await.map_err(|_| PgError::Closed)?;
        receiver.await.unwrap_or(Err(PgError::Closed))
    }
}

/// Runs lookups in batches until the queue closes.
async fn run(session: Arc<Session>, mut queue: mpsc::Receiver<Job>) {
    let mut jobs = Vec::with_capacity(MAX_BATCH);
    while queue.recv_many(&mut jobs, MAX_BATCH).await > 0 {
        // Skip cancelled lookups.
        jobs.retain(|job| !job.reply.is_closed());
        if jobs.is_empty() {
            continue;
        }
        let ids: Vec<_> = jobs.iter().map(|job| job.id).collect();
        match records::get_with_responses(&session, &ids).await {
            Ok(found) => {
                for (job, result) in jobs.drain(..).zip(found) {
                    _ = job.reply.send(result);
                }
            }
            Err(failure) => {
                for job in jobs.drain(..) {
                    _ = job.reply.send(Err(failure.clone()));
                }
            }
        }
    }
}
