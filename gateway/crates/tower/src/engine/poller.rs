//! Polls records owned by other nodes, batching all waiters of this process into one query.

use std::collections::HashMap;
use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::{RecordSnapshot, StoreHandle};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

/// How long to collect polls before querying the store. A store notification ends the wait early.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The time limit for one query. Without it, a query that hangs would block all later polls.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Records per query.
const BATCH_SIZE: usize = 500;

type PollRequest = (OperationId, oneshot::Sender<PollResult>);

pub(super) enum PollResult {
    /// The record, without its response.
    Found(Box<RecordSnapshot>),
    Missing,
    Unavailable,
}

pub(super) struct Poller(mpsc::Sender<PollRequest>);

impl Poller {
    /// Returns the poller and its background task, which the caller must spawn.
    pub(super) fn new(store: StoreHandle) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (sender, receiver) = mpsc::channel(BATCH_SIZE);
        (Self(sender), run(store, receiver))
    }

    /// Returns the record's current state. It waits for the next query, which reads the records of many waiters at
    /// once.
    pub(super) async fn poll(&self, id: OperationId) -> PollResult {
        let (sender, receiver) = oneshot::channel();
        if self.0.send((id, sender)).await.is_err() {
            return PollResult::Unavailable;
        }
        receiver.await.unwrap_or(PollResult::Unavailable)
    }
}

async fn run(store: StoreHandle, mut requests: mpsc::Receiver<PollRequest>) {
    let mut batch = Vec::new();
    while requests.recv_many(&mut batch, BATCH_SIZE).await > 0 {
        let watched: Vec<_> = batch.iter().map(|(id, _)| *id).collect();
        match store.watch_completion(&watched) {
            // Wait for a notification, but no longer than the interval, because notifications can be lost.
            Some(notification) => {
                let _ = timeout(POLL_INTERVAL, notification).await;
            }
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
        while batch.len() < BATCH_SIZE
            && let Ok(request) = requests.try_recv()
        {
            batch.push(request);
        }
        let ids: Vec<_> = batch.iter().map(|(id, _)| *id).collect();
        let records = read_records(&store, &ids).await;
        for (id, reply) in batch.drain(..) {
            let result = match &records {
                Some(records) => match records.get(&id) {
                    Some(snapshot) => PollResult::Found(Box::new(snapshot.clone())),
                    None => PollResult::Missing,
                },
                None => PollResult::Unavailable,
            };
            let _ = reply.send(result); // The receiver may be gone.
        }
    }
}

/// Returns the records that exist, or `None` if the query fails or times out.
async fn read_records(store: &StoreHandle, ids: &[OperationId]) -> Option<HashMap<OperationId, RecordSnapshot>> {
    let Ok(Ok(snapshots)) = timeout(QUERY_TIMEOUT, store.get_many(ids)).await else { return None };
    Some(snapshots.into_iter().map(|snapshot| (snapshot.record.identity.id(), snapshot)).collect())
}
