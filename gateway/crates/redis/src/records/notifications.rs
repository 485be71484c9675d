//! Completion notifications over pub/sub, for waiters on other nodes. Waiters also poll, since
//! notifications can be lost. A message is a sequence of binary record IDs.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use oncekey_core::OperationId;
use parking_lot::Mutex;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::connection::RedisClient;
use crate::error::Error;

/// A waiter that lags by more notifications than this is woken to poll.
const CHANNEL_CAPACITY: usize = 1024;

const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// How long to stay subscribed without waiters. Staying subscribed is not free, because every
/// finished operation sends a notification that this node must process.
const MAX_IDLE_SECS: u32 = 5;

/// Receives completion notifications. It holds a connection only while there are waiters.
pub(crate) struct CompletionListener {
    completions: broadcast::Sender<OperationId>,
    task: Mutex<JoinSet<()>>,
}

impl Default for CompletionListener {
    fn default() -> Self {
        Self { completions: broadcast::channel(CHANNEL_CAPACITY).0, task: Mutex::default() }
    }
}

impl CompletionListener {
    /// Resolves when a notification arrives for one of `ids`, or when notifications were dropped.
    pub(crate) fn watch(
        &self,
        client: &Arc<RedisClient>,
        ids: &[OperationId],
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let mut completions = self.completions.subscribe();
        let ids = ids.to_vec();
        {
            let mut task = self.task.lock();
            while task.try_join_next().is_some() {}
            if task.is_empty() {
                task.spawn(listen(Arc::clone(client), self.completions.clone()));
            }
        }
        Box::pin(async move {
            loop {
                match completions.recv().await {
                    Ok(id) if !ids.contains(&id) => {}
                    Ok(_) | Err(RecvError::Lagged(_)) => return,
                    Err(RecvError::Closed) => std::future::pending().await,
                }
            }
        })
    }
}

/// Listens until idle. One subscription is enough, since a cluster forwards messages to all nodes.
async fn listen(client: Arc<RedisClient>, completions: broadcast::Sender<OperationId>) {
    let reconnect_loop = async {
        loop {
            if let Err(failure) = listen_once(&client, &completions).await {
                tracing::debug!(%failure, "cannot subscribe to completion notifications");
            }
            sleep(RECONNECT_DELAY).await;
        }
    };
    tokio::select! {
        () = reconnect_loop => {}
        () = wait_until_idle(&completions) => {}
    }
}

/// Resolves after [`MAX_IDLE_SECS`] without waiters. A waiter that races with this falls back to
/// polling or subscribes again.
async fn wait_until_idle(completions: &broadcast::Sender<OperationId>) {
    let mut idle_secs = 0;
    while idle_secs < MAX_IDLE_SECS {
        sleep(Duration::from_secs(1)).await;
        idle_secs = if completions.receiver_count() == 0 { idle_secs + 1 } else { 0 };
    }
}

async fn listen_once(client: &RedisClient, completions: &broadcast::Sender<OperationId>) -> Result<(), Error> {
    let masters = client.masters().await?;
    let Some(master) = masters.first() else { return Ok(()) };
    let mut pubsub = master.connect_pubsub().await?;
    let subscribed = pubsub.subscribe(client.keys().channel()).await;
    subscribed.map_err(|error| Error::from_connection(&error, &master.address.to_string()))?;
    let mut messages = pubsub.on_message();
    while let Some(message) = messages.next().await {
        for id in message.get_payload_bytes().as_chunks().0 {
            let _ = completions.send(OperationId::from_bytes(*id)); // There may be no waiters.
        }
    }
    Ok(())
}
