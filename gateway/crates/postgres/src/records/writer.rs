//! Group commit of claims and outcomes.
//!
//! A writer commits everything that is pending as one batch, and the next one accumulates during the
//! commit. It normally uses one connection, since two would halve the batches and double the WAL
//! flushes. However, a flood of claims or a locked row must not delay outcomes, so these *urgent* writes
//! overflow to a second connection.
//!
//! This module handles queueing, batching and errors. `changes` writes a batch.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use foldhash::{HashMapExt as _, HashSet, HashSetExt as _};
use oncekey_store::StoreError;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::records::changes::{self, Change, ChangeResult, DuplicateRate, Results};

/// Limits on the operations and body bytes in a batch, which bound its latency.
const MAX_BATCH_OPERATIONS: usize = 512;
const MAX_BATCH_BYTES: usize = 8 * 1024 * 1024;

/// Attempts for a batch that hits a deadlock or serialization failure.
const MAX_ATTEMPTS: u32 = 5;

/// How long a batch waits for a row lock before it is split to find the blocked operation. This
/// leaves time for another node's commit without noticeably delaying the rest of the batch.
const BATCH_LOCK_TIMEOUT: Duration = Duration::from_millis(100);

/// Urgent writes move to the second connection if their delay or number exceeds these limits. The delay
/// is well above the duration of a normal batch on a busy server, where splitting batches would only
/// add commits.
const MAX_URGENT_DELAY: Duration = Duration::from_millis(25);
const MAX_URGENT_PENDING: usize = 256;

/// A submitted operation and the channel for its result.
struct Job {
    item: Change,
    reply: oneshot::Sender<Result<Option<ChangeResult>, StoreError>>,
}

/// A handle to a writer. After it is dropped, the writer finishes the submitted operations.
pub(crate) struct Writer {
    normal: mpsc::Sender<Job>,
    urgent: mpsc::Sender<Job>,
}

impl Writer {
    /// Starts a writer on two sessions that nothing else sends statements on. Must be called within a Tokio runtime.
    pub(crate) fn start(server: &Server, [first, second]: [Arc<Session>; 2]) -> Self {
        let capacity = server.options().queue_capacity.max(1);
        let (normal, normal_rx) = mpsc::channel(capacity);
        let (urgent, urgent_rx) = mpsc::channel(capacity);
        let (overflow, overflow_rx) = mpsc::channel(capacity);
        let queues = Queues { normal: normal_rx, urgent: urgent_rx, overflow };
        server.tasks().spawn(WriterTask::new(first).run(queues));
        server.tasks().spawn(WriterTask::new(second).run_overflow(overflow_rx));
        Self { normal, urgent }
    }

    /// Writes and commits `item`. It is submitted on the first poll, and dropping the future after
    /// that does not cancel it.
    pub(crate) async fn run(&self, item: Change) -> Result<Option<ChangeResult>, StoreError> {
        let queue = if item.is_urgent() { &self.urgent } else { &self.normal };
        let (reply, receiver) = oneshot::channel();
        queue.try_send(Job { item, reply }).map_err(|error| match error {
            TrySendError::Full(_) => PgError::QueueFull.not_applied(),
            TrySendError::Closed(_) => PgError::Closed.not_applied(),
        })?;
        // The runtime shut down or the task panicked, possibly after committing.
        receiver.await.unwrap_or_else(|_| Err(StoreError::MayHaveBeenApplied(PgError::Closed.into())))
    }
}

struct Queues {
    normal: mpsc::Receiver<Job>,
    urgent: mpsc::Receiver<Job>,
    /// Feeds the second connection.
    overflow: mpsc::Sender<Job>,
}

impl Queues {
    /// Moves queued jobs to `pending`, urgent ones first, waiting if there are none. Returns
    /// `false` once the queues are closed and empty.
    async fn receive(&mut self, pending: &mut VecDeque<Job>) -> bool {
        if pending.is_empty() {
            let first = tokio::select! {
                biased;
                Some(job) = self.urgent.recv() => job,
                Some(job) = self.normal.recv() => job,
                else => return false,
            };
            pending.push_back(first);
        }
        // This many urgent jobs would crowd normal ones out of the batch, so the second connection
        // takes them.
        if self.urgent.len() > MAX_URGENT_PENDING && !self.normal.is_empty() {
            while self.overflow.capacity() > 0
                && let Ok(job) = self.urgent.try_recv()
            {
                let _ = self.overflow.try_send(job);
            }
        }
        for queue in [&mut self.urgent, &mut self.normal] {
            while pending.len() < MAX_BATCH_OPERATIONS
                && let Ok(job) = queue.try_recv()
            {
                pending.push_back(job);
            }
        }
        true
    }

    /// Waits until a batch is written. If that is slow, forwards urgent jobs to the second connection
    /// in the meantime.
    async fn wait_for_batch(&mut self, write: impl Future<Output = ()>) {
        let mut write = pin!(write);
        if timeout(MAX_URGENT_DELAY, &mut write).await.is_ok() {
            return;
        }
        loop {
            tokio::select! {
                biased;
                () = &mut write => return,
                Some(job) = self.urgent.recv(), if self.overflow.capacity() > 0 => {
                    let _ = self.overflow.try_send(job);
                }
            }
        }
    }
}

/// A task that writes batches on its own connection.
struct WriterTask {
    session: Arc<Session>,
    duplicates: DuplicateRate,
}

impl WriterTask {
    fn new(session: Arc<Session>) -> Self {
        Self { session, duplicates: DuplicateRate::default() }
    }

    async fn run(mut self, mut queues: Queues) {
        let mut pending = VecDeque::new();
        while queues.receive(&mut pending).await {
            queues.wait_for_batch(self.write_all(next_batch(&mut pending))).await;
        }
    }

    async fn run_overflow(mut self, mut queue: mpsc::Receiver<Job>) {
        let mut received = Vec::new();
        let mut pending = VecDeque::new();
        while !pending.is_empty() || queue.recv_many(&mut received, MAX_BATCH_OPERATIONS).await > 0 {
            pending.extend(received.drain(..));
            self.write_all(next_batch(&mut pending)).await;
        }
    }

    /// Writes a batch and replies to every caller. A rejected batch is bisected so that only the
    /// offending operation fails. Only a batch of one waits for the full lock timeout.
    async fn write_all(&mut self, batch: Vec<Job>) {
        let mut results = Results::with_capacity(batch.len());
        let mut parts = vec![batch];
        while let Some(mut part) = parts.pop() {
            let configured = self.session.server().options().lock_timeout;
            let lock_timeout = if part.len() > 1 { configured.min(BATCH_LOCK_TIMEOUT) } else { configured };
            let items: Vec<_> = part.iter().map(|job| &job.item).collect();
            match self.write(&items, lock_timeout, &mut results).await {
                Ok(()) => {
                    for job in part {
                        let written = results.remove(&job.item.id());
                        // The caller may have been cancelled.
                        let _ = job.reply.send(written.transpose().map_err(PgError::into_write_error));
                    }
                }
                Err(failure) if part.len() > 1 && failure.rejection_code().is_some() => {
                    let second = part.split_off(part.len() / 2);
                    parts.extend([second, part]);
                }
                Err(failure) => {
                    for job in part {
                        // An earlier statement of the batch may have committed this change.
                        _ = job.reply.send(Err(if results.contains_key(&job.item.id()) {
                            StoreError::MayHaveBeenApplied(failure.clone().into())
                        } else {
                            failure.clone().into_write_error()
                        }));
                    }
                }
            }
        }
    }

    async fn write(&mut self, batch: &[&Change], lock_timeout: Duration, results: &mut Results) -> Result<(), PgError> {
        for _ in 1..MAX_ATTEMPTS {
            match changes::write(batch, &self.session, lock_timeout, &mut self.duplicates, results).await {
                // Earlier statements of the batch may have committed. Repeating them is safe because
                // they carry the same tokens, by which the store recognizes its own writes.
                Err(failure) if failure.is_transient() => {}
                result => return result,
            }
        }
        changes::write(batch, &self.session, lock_timeout, &mut self.duplicates, results).await
    }
}

/// Takes the next batch, sorted by urgency and then by ID so that nodes lock rows in the same
/// order. A second job for the same record is deferred to a later batch.
fn next_batch(pending: &mut VecDeque<Job>) -> Vec<Job> {
    let mut batch = Vec::new();
    let mut ids = HashSet::with_capacity(pending.len());
    let mut bytes = 0;
    let mut deferred = VecDeque::new();
    while batch.len() < MAX_BATCH_OPERATIONS
        && bytes < MAX_BATCH_BYTES
        && let Some(job) = pending.pop_front()
    {
        if ids.insert(job.item.id()) {
            bytes += job.item.size();
            batch.push(job);
        } else {
            deferred.push_back(job);
        }
    }
    deferred.append(pending);
    *pending = deferred;
    batch.sort_unstable_by_key(|job| (!job.item.is_urgent(), *job.item.id().as_bytes()));
    batch
}
