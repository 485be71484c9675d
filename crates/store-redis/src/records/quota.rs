//! Record counts per scope, which are maintained only if a node has a quota.
//!
//! The first count creates the `quota` key in every bucket (see `schema/keys.rs`). From then on, the
//! scripts of all nodes count the records that they write. A scan then adds the existing records and
//! sets the key to `ready`.

use oncekey_core::Scope;
use tokio::sync::Mutex;

use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::records::scan::{MAX_STEP, Scan};
use crate::records::{chunks_by_bucket, with_ids};
use crate::schema::keys;
use crate::scripts::{COUNT_RECORDS, COUNT_SCOPE};

#[derive(Default)]
pub(crate) struct ScopeCounts {
    /// Keeps concurrent calls from each scanning the store.
    scanning: Mutex<()>,
}

impl ScopeCounts {
    /// See [`oncekey_store::Store::count_scope`].
    pub(crate) async fn count(&self, client: &RedisClient, scope: &Scope) -> Result<u64, Error> {
        if let Some(count) = read_count(client, scope).await? {
            return Ok(count);
        }
        let _guard = self.scanning.lock().await;
        if let Some(count) = read_count(client, scope).await? {
            return Ok(count);
        }
        Box::pin(count_existing_records(client)).await?;
        read_count(client, scope).await?.ok_or(Error::Contended)
    }
}

/// Returns `None` if the counts are not ready.
async fn read_count(client: &RedisClient, scope: &Scope) -> Result<Option<u64>, Error> {
    let scope = keys::scope_digest(client.keys().namespace(), scope);
    let counts = client.run_per_bucket(|bucket| client.script(&COUNT_SCOPE, bucket).arg(&scope[..])).await?;
    if counts.contains(&Value::Nil) {
        Ok(None)
    } else {
        counts.iter().map(Value::count).sum::<Result<_, _>>().map(Some)
    }
}

async fn count_existing_records(client: &RedisClient) -> Result<(), Error> {
    let set_stage =
        |bucket, stage| Call::plain(bucket, redis::cmd("SET")).arg(client.keys().index(bucket, "quota")).arg(stage);
    client.run_per_bucket(|bucket| set_stage(bucket, "counting").arg("NX")).await?;
    let mut scan = Scan::start(client).await?;
    while !scan.is_finished() {
        let ids = scan.step(client, MAX_STEP).await?;
        let mut calls = Vec::new();
        for (bucket, ids) in chunks_by_bucket(client, &ids, |id| *id) {
            calls.push(with_ids(client.script(&COUNT_RECORDS, bucket), &ids));
        }
        client.run_all(calls).await.into_iter().try_for_each(|reply| reply.map(drop))?;
    }
    // This fails if the servers changed during the scan, which may then have missed records.
    scan.suspend(client, &[]).await?;
    client.run_per_bucket(|bucket| set_stage(bucket, "ready").arg("XX")).await.map(drop)
}
