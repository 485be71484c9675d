//! Reserves and reschedules queued operations. The `claims` module enqueues them.
//!
//! Each bucket (see `keys.rs`) has its own queue. A worker reserves operations, which hides them
//! from other workers for a while. So that one long queue cannot starve the rest, this module serves
//! buckets round-robin, and `scripts/reserve_due.lua` does the same for scopes within a bucket.
//!
//! The request is part of its record's value, so both are deleted together.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::{OperationId, Timestamp, Token};
use oncekey_store::{QueueEntry, QueuedRequest, ReservedOperation, RetrySchedule, change};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::keys::BUCKETS;
use crate::records::update::{Plan, Purpose, Write, update};
use crate::records::{self, Reading};
use crate::schema::record::{self, Payload, RecordValue};
use crate::scripts::{QUEUED_BYTES, READY, RESERVE_DUE};

/// How long cached queue lengths are used. A bucket that was empty is skipped until the next refresh,
/// so without this limit its new operations would wait for the other buckets to drain.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);

/// Timeout for reading a queue length, so that an unavailable server does not block the others.
const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of queued requests that `queued_bytes` samples per index, divided among the buckets.
const TOTAL_SAMPLE_SIZE: usize = 256;
const MIN_BUCKET_SAMPLE_SIZE: usize = 16;

/// Round-robin scheduler over the buckets, local to this process.
pub(crate) struct Scheduler(Mutex<SchedulerState>);

struct SchedulerState {
    /// The number of due operations in each bucket.
    ready: [u64; BUCKETS as usize],
    /// The next bucket to serve.
    next: usize,
    refreshed_at: Option<Instant>,
}

impl Default for Scheduler {
    fn default() -> Self {
        Self(Mutex::new(SchedulerState { ready: [0; BUCKETS as usize], next: 0, refreshed_at: None }))
    }
}

impl Scheduler {
    /// See [`oncekey_store::Store::reserve`]. Uses cached queue lengths, and refreshes them
    /// when they are stale or yield fewer than `limit` operations. `skipped_scope` is the digest of a scope
    /// to skip, or empty.
    pub(crate) async fn reserve(
        &self,
        client: &RedisClient,
        skipped_scope: &[u8],
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, Error> {
        let limit = u64::from(limit);
        let mut reserved = Vec::new();
        let is_fresh = self.0.lock().refreshed_at.is_some_and(|at| at.elapsed() < REFRESH_INTERVAL);
        if is_fresh {
            self.reserve_from_buckets(client, skipped_scope, limit, reserve_for, &mut reserved).await?;
        }
        let missing = limit.saturating_sub(reserved.len() as u64);
        if missing > 0 {
            let more = async {
                self.refresh(client, skipped_scope).await?;
                self.reserve_from_buckets(client, skipped_scope, missing, reserve_for, &mut reserved).await
            };
            match more.await {
                // Report the error only if nothing was reserved. Otherwise the reserved operations
                // would stay hidden from all workers until their reservation expired.
                Err(error) if reserved.is_empty() => return Err(error),
                _ => {}
            }
        }
        Ok(reserved)
    }

    /// Reads the queue lengths. A bucket that does not reply counts as empty.
    async fn refresh(&self, client: &RedisClient, skipped_scope: &[u8]) -> Result<(), Error> {
        let keys = client.keys();
        // The queues are usually empty, so try a cheap EXISTS before running a script.
        // `waiting` holds ready operations, and `later` holds reserved or rescheduled ones.
        let exists_call = |bucket| {
            let mut command = redis::cmd("EXISTS");
            command.arg(keys.index(bucket, "waiting")).arg(keys.index(bucket, "later"));
            Call::plain(bucket, command)
        };
        let non_empty = poll_buckets(client, keys.buckets().map(exists_call)).await?;
        let non_empty = non_empty.into_iter().filter(|(_, found)| !matches!(found, Value::Number(0)));
        let calls = non_empty.map(|(bucket, _)| client.script(&READY, bucket).arg(skipped_scope));
        let mut ready = [0; BUCKETS as usize];
        for (bucket, count) in poll_buckets(client, calls).await? {
            ready[usize::from(bucket)] = count.count()?;
        }
        let mut state = self.0.lock();
        state.ready = ready;
        state.refreshed_at = Some(Instant::now());
        Ok(())
    }

    /// Reserves up to `limit` operations based on the cached queue lengths.
    async fn reserve_from_buckets(
        &self,
        client: &RedisClient,
        skipped_scope: &[u8],
        limit: u64,
        reserve_for: Duration,
        reserved: &mut Vec<ReservedOperation>,
    ) -> Result<(), Error> {
        let shares = self.0.lock().allocate(limit);
        let reserve_for = record::micros(reserve_for);
        let calls = (0..BUCKETS).zip(shares).filter(|(_, share)| *share > 0).map(|(bucket, share)| {
            // A retry would reserve different operations. If the reply is lost, these become due
            // again when the reservation expires.
            Call {
                at_most_once: true,
                ..client.script(&RESERVE_DUE, bucket).arg(share).arg(reserve_for).arg(skipped_scope)
            }
        });
        for (bucket, reply) in successful_replies(join_all(calls.map(|call| run_call(client, call))).await)? {
            // The reply is the time, the number of operations that remain, and the reserved ones.
            let (now, mut reply) = reply.stamped()?;
            let remaining = reply.next().ok_or(Error::UnexpectedReply)?.count()?;
            self.0.lock().ready[usize::from(bucket)] = remaining;
            reserved.extend(reply.filter_map(|entry| decode_reserved(now, entry)));
        }
        Ok(())
    }
}

impl SchedulerState {
    /// Distributes `limit` round-robin over non-empty buckets and deducts the shares from `ready`.
    fn allocate(&mut self, limit: u64) -> [u64; BUCKETS as usize] {
        let mut shares = [0; BUCKETS as usize];
        for _ in 0..limit.min(self.ready.iter().sum()) {
            while self.ready[self.next] == 0 {
                self.next = (self.next + 1) % self.ready.len();
            }
            self.ready[self.next] -= 1;
            shares[self.next] += 1;
            self.next = (self.next + 1) % self.ready.len();
        }
        shares
    }
}

/// Runs a call and returns its bucket with the result.
async fn run_call(client: &RedisClient, call: Call) -> (u8, Result<Value, Error>) {
    (call.bucket, client.run(call).await)
}

/// Runs the calls concurrently and returns the replies that arrive within [`POLL_TIMEOUT`].
async fn poll_buckets(client: &RedisClient, calls: impl Iterator<Item = Call>) -> Result<Vec<(u8, Value)>, Error> {
    let timed_out =
        || Error::Unreachable { address: client.options().location(), cause: "timed out waiting for a reply".into() };
    let polls = calls.map(|call| async {
        let bucket = call.bucket;
        timeout(POLL_TIMEOUT, run_call(client, call)).await.unwrap_or_else(|_| (bucket, Err(timed_out())))
    });
    successful_replies(join_all(polls).await)
}

/// Drops failed calls. Returns an error only if all of them failed.
fn successful_replies(replies: Vec<(u8, Result<Value, Error>)>) -> Result<Vec<(u8, Value)>, Error> {
    if replies.iter().any(|(_, reply)| reply.is_ok()) {
        return Ok(replies.into_iter().filter_map(|(bucket, reply)| Some((bucket, reply.ok()?))).collect());
    }
    replies.into_iter().map(|(bucket, reply)| Ok((bucket, reply?))).collect()
}

/// Decodes one entry from `scripts/reserve_due.lua`. A corrupt entry is skipped so that it does not
/// block the others.
fn decode_reserved(now: Timestamp, entry: Value) -> Option<ReservedOperation> {
    let decode = || -> Result<ReservedOperation, Error> {
        let [id, snapshot] = entry.into_array()?;
        let found = Reading::parse(id.id()?, now, snapshot)?.found.ok_or(Error::UnexpectedReply)?;
        let queue_token = found.value.decode()?.1.ok_or(Error::UnexpectedReply)?.token;
        Ok(ReservedOperation {
            snapshot: found.metadata()?,
            request: QueuedRequest(found.value.payload()),
            queue_token,
        })
    };
    decode().inspect_err(|failure| tracing::error!(%failure, "skipping a queued operation that cannot be decoded")).ok()
}

/// See [`oncekey_store::Store::reschedule`]. Returns `false` if the request was discarded, since no
/// worker could execute it.
pub(crate) async fn reschedule(
    client: &RedisClient,
    id: OperationId,
    token: Token,
    schedule: RetrySchedule,
) -> Result<bool, Error> {
    update(client, records::read_one_metadata(client, id).await?, |reading| {
        let Some(found) = &reading.found else { return Ok(Plan::Return(false)) };
        let (record, ticket) = found.value.decode()?;
        // A record has a ticket only while it holds a queued request.
        Ok(match ticket.and(change::on_reschedule(&record, token, schedule, found.now)) {
            Some(record) => {
                let due = Some(found.now.after(schedule.delay));
                Plan::Write(Write { due, ..Write::put(Purpose::Progress, record, Payload::Unchanged) }, true)
            }
            None => Plan::Return(false),
        })
    })
    .await
}

/// See [`oncekey_store::Store::queued_bytes`]. `scope` is a scope digest.
pub(crate) async fn queued_bytes(client: &RedisClient, scope: Option<[u8; 8]>) -> Result<u64, Error> {
    let sample_size = (TOTAL_SAMPLE_SIZE / client.keys().buckets().len()).max(MIN_BUCKET_SAMPLE_SIZE);
    let call = |bucket| client.script(&QUEUED_BYTES, bucket).arg(scope.as_slice().as_flattened()).arg(sample_size);
    client.run_per_bucket(call).await?.iter().map(Value::count).sum()
}

/// See [`oncekey_store::Store::queue_entry`].
pub(crate) async fn entry(client: &RedisClient, id: OperationId) -> Result<Option<QueueEntry>, Error> {
    let (keys, bucket) = (client.keys(), client.keys().bucket(id));
    let value = match client.run(Call::plain(bucket, redis::cmd("GET")).arg(keys.record(id))).await? {
        Value::Nil => return Ok(None),
        value => RecordValue::new(id, value.bytes()?),
    };
    let (record, Some(ticket)) = value.decode()? else { return Ok(None) };
    // The `later` index holds reserved and rescheduled operations, scored by their due time.
    let call = Call::plain(bucket, redis::cmd("ZSCORE")).arg(keys.index(bucket, "later"));
    let due = match client.run(call.arg(ticket.member(&record.identity))).await? {
        Value::Nil => None,
        score => Some(score.score()?),
    };
    Ok(Some(QueueEntry { request: QueuedRequest(value.payload()), token: ticket.token, since: ticket.since, due }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes `(bucket, due operations)` pairs. The first round starts at bucket 5.
    fn state(ready: &[(usize, u64)]) -> SchedulerState {
        let mut state = SchedulerState { ready: [0; BUCKETS as usize], next: 5, refreshed_at: None };
        for (bucket, count) in ready {
            state.ready[*bucket] = *count;
        }
        state
    }

    /// Returns `(bucket, operations to reserve)` pairs.
    fn shares(state: &mut SchedulerState, limit: u64) -> Vec<(usize, u64)> {
        state.allocate(limit).into_iter().enumerate().filter(|(_, share)| *share > 0).collect()
    }

    #[test]
    fn buckets_are_served_round_robin() {
        let mut state = state(&[(3, 1), (6, 1000), (63, 2)]);
        assert_eq!(shares(&mut state, 1), [(6, 1)]);
        assert_eq!(shares(&mut state, 1), [(63, 1)]);
        assert_eq!(shares(&mut state, 1), [(3, 1)]);
        assert_eq!(shares(&mut state, 10), [(6, 9), (63, 1)]);
        assert_eq!(shares(&mut state, 2000), [(6, 990)]);
        assert_eq!(shares(&mut state, 1), []);
    }
}
