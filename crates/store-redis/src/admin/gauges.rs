//! Store gauges. Counts come from the indexes, and the total size is estimated from a sample.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use oncekey_core::{OwnerId, State, Timestamp};
use oncekey_store::{Gauges, Stats};

use crate::connection::value::Value;
use crate::connection::{Call, Servers};
use crate::error::Error;
use crate::schema::keys::MEMBER_LEN;
use crate::scripts::GAUGES;

/// The last rank of running claims to inspect in each bucket, ordered by deadline.
const CLAIM_SCAN_LIMIT: &str = "199";

/// The number of records to sample in each bucket.
const SIZE_SAMPLES: &str = "4";

#[derive(Default)]
struct Totals {
    records: BTreeMap<&'static str, u64>,
    samples: u64,
    bytes: u64,
    oldest_processing: Option<Duration>,
    oldest_expired: Option<Duration>,
    backlog: u64,
    oldest_queued: Option<Duration>,
}

/// See [`oncekey_store::StoreAdmin::gauges`].
pub(crate) async fn gauges(servers: &Servers) -> Result<Gauges, Error> {
    let call = |bucket| {
        let keys = servers.keys();
        let arguments = [
            &servers.time_override(),
            CLAIM_SCAN_LIMIT.as_bytes(),
            SIZE_SAMPLES.as_bytes(),
            keys.record_prefix(bucket),
        ];
        Call::script(&GAUGES, bucket, keys.for_bucket(bucket), arguments)
    };
    let mut totals = Totals { records: State::ALL.map(|state| (state.name(), 0)).into(), ..Totals::default() };
    for reply in servers.run_per_bucket(call).await? {
        totals.add(reply)?;
    }
    let count: u64 = totals.records.values().sum();
    // Extrapolate from the mean sampled size.
    let bytes = totals.bytes.saturating_mul(count).checked_div(totals.samples).unwrap_or(0);
    Ok(Gauges {
        stats: Stats { records: totals.records, bytes },
        oldest_processing: totals.oldest_processing,
        oldest_expired: totals.oldest_expired,
        backlog: totals.backlog,
        oldest_queued: totals.oldest_queued,
    })
}

impl Totals {
    /// Adds one bucket's reply from `scripts/gauges.lua`.
    fn add(&mut self, reply: Value) -> Result<(), Error> {
        let [
            now,
            running,
            completed,
            failed,
            unknown,
            overdue,
            owners,
            claims,
            first_expiries,
            sizes,
            backlog,
            queued_since,
        ] = reply.into_array()?;
        let now = now.time()?;
        let running = running.count()?;
        let abandoned = self.scan_claims(claims.into_vec()?, owners, now)?;
        let expired = running.min(overdue.count()? + abandoned);
        for (state, count) in [
            (State::Processing, running - expired),
            (State::Completed, completed.count()?),
            (State::Failed, failed.count()?),
            (State::Unknown, unknown.count()? + expired),
        ] {
            *self.records.entry(state.name()).or_default() += count;
        }
        for first_expiry in first_expiries.into_vec()? {
            if !first_expiry.is(b"")
                && let expires = first_expiry.score()?
                && expires <= now
            {
                self.oldest_expired = self.oldest_expired.max(Some(now.since(expires)));
            }
        }
        for size in sizes.into_vec()? {
            self.samples += 1;
            self.bytes += size.count()?;
        }
        self.backlog += backlog.count()?;
        if !queued_since.is(b"") {
            self.oldest_queued = self.oldest_queued.max(Some(now.since(queued_since.time()?)));
        }
        Ok(())
    }

    /// Counts claims whose lease has expired, and tracks the oldest live claim. Skips claims past
    /// their deadline, which the script has already counted.
    fn scan_claims(&mut self, claims: Vec<Value>, owners: Value, now: Timestamp) -> Result<u64, Error> {
        let mut valid_until = HashMap::new();
        for (owner, until) in owners.pairs()? {
            valid_until.insert(owner, until.time()?);
        }
        let mut abandoned = 0;
        let mut claims = claims.into_iter();
        while let (Some(member), Some(deadline)) = (claims.next(), claims.next()) {
            let member = member.bytes()?;
            if deadline.score()? <= now {
                continue;
            }
            let (owner, started) =
                member.get(MEMBER_LEN..).and_then(|rest| rest.split_at_checked(16)).ok_or(Error::UnexpectedReply)?;
            // Queued operations have no owner and sort last.
            if owner == OwnerId::UNASSIGNED.as_bytes() {
                break;
            }
            if valid_until.get(owner).is_some_and(|until| now < *until) {
                let started = Value::Bytes(started.to_vec()).time()?;
                self.oldest_processing = self.oldest_processing.max(Some(now.since(started)));
            } else {
                abandoned += 1;
            }
        }
        Ok(abandoned)
    }
}
