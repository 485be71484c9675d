//! Shadow mode counters: one hash per namespace and day, and an index of those hashes.
//!
//! All keys are in one bucket (a group of keys in the same cluster slot), so one script can save a
//! day's counters and delete expired ones.
//!
//! The load is low: each process writes once per second and only operators read.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use oncekey_core::{Namespace, OwnerId};
use oncekey_store::ShadowCount;
use oncekey_store::shadow::{SHADOW_RETENTION_DAYS, first_retained_day};

use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::scripts::SHADOW;

const BUCKET: u8 = 0;

/// Each write deletes expired counters. This TTL removes the rest after shadow mode is turned off.
const KEY_TTL: Duration = Duration::from_hours((SHADOW_RETENTION_DAYS as u64 + 2) * 24);

/// The number of fields that each HSCAN call should examine.
const SCAN_COUNT: usize = 1000;

/// The length of a node's ID.
const OWNER_LEN: usize = 16;

fn index(client: &RedisClient) -> Vec<u8> {
    client.keys().index(BUCKET, "shadow")
}

fn day_key(client: &RedisClient, day: &str) -> Vec<u8> {
    client.keys().index(BUCKET, &format!("shadow:{day}"))
}

/// Builds a hash field name from the node's 16-byte ID, the route's length, the route and the kind.
/// Each node saves running totals, so it needs its own field to avoid overwriting another's.
fn encode_field(owner: OwnerId, count: &ShadowCount) -> Vec<u8> {
    let route_len = u32::try_from(count.route.len()).unwrap_or(u32::MAX).to_be_bytes();
    [&owner.as_bytes()[..], &route_len, count.route.as_bytes(), count.kind.as_bytes()].concat()
}

/// Returns the route and kind from [`encode_field`].
fn decode_field(field: &[u8]) -> Option<(&str, &str)> {
    let (length, rest) = field.get(OWNER_LEN..)?.split_first_chunk()?;
    let (route, kind) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    Some((std::str::from_utf8(route).ok()?, std::str::from_utf8(kind).ok()?))
}

/// See [`oncekey_store::ShadowStats::save_shadow_counts`].
pub(crate) async fn save_shadow_counts(
    client: &RedisClient,
    owner: OwnerId,
    counts: &[ShadowCount],
) -> Result<(), Error> {
    let Some(first_day) = first_retained_day(counts) else { return Ok(()) };
    let mut days: BTreeMap<u32, Vec<Vec<u8>>> = BTreeMap::new();
    for count in counts {
        let total = count.count.min(i64::MAX.unsigned_abs()).to_string();
        let arguments = days.entry(count.day).or_default();
        arguments.extend([encode_field(owner, count), total.into_bytes()]);
    }
    let namespace = client.keys().namespace().as_str();
    let calls = days.into_iter().map(|(day, counts)| {
        let name = format!("{day}:{namespace}");
        let keys = [index(client), day_key(client, &name)];
        // The empty first argument selects the server's clock.
        let head = [String::new(), name, day.to_string(), first_day.to_string(), KEY_TTL.as_millis().to_string()];
        Call::script(&SHADOW, BUCKET, keys, head.into_iter().map(String::into_bytes).chain(counts))
    });
    client.run_all(calls).await.into_iter().try_for_each(|result| result.map(drop))
}

/// See [`oncekey_store::ShadowStats::load_shadow_counts`].
pub(crate) async fn load_shadow_counts(
    client: &RedisClient,
    namespace: &Namespace,
    since: u32,
) -> Result<Vec<ShadowCount>, Error> {
    let mut command = redis::cmd("ZRANGEBYSCORE");
    command.arg(index(client)).arg(since).arg("+inf");
    let mut sums: BTreeMap<(u32, String, String), u64> = BTreeMap::new();
    for name in client.run(Call::plain(BUCKET, command)).await?.into_vec()? {
        let name = name.text()?;
        // A name has the form `DAY:NAMESPACE`.
        let Some(day) = name.strip_suffix(namespace.as_str()).and_then(|day| day.strip_suffix(':')) else { continue };
        let day = day.parse().map_err(|_| Error::UnexpectedReply)?;
        for (field, count) in scan_day(client, name).await? {
            let (route, kind) = decode_field(&field).ok_or(Error::UnexpectedReply)?;
            let sum = sums.entry((day, route.to_owned(), kind.to_owned())).or_default();
            *sum = sum.saturating_add(count);
        }
    }
    let count = |((day, route, kind), count)| ShadowCount { route, kind, day, count };
    Ok(sums.into_iter().map(count).collect())
}

/// Reads one day's counters into a map, because HSCAN can return a field twice.
async fn scan_day(client: &RedisClient, name: &str) -> Result<HashMap<Vec<u8>, u64>, Error> {
    let mut counters = HashMap::new();
    let mut cursor = "0".to_owned();
    loop {
        let mut command = redis::cmd("HSCAN");
        command.arg(day_key(client, name)).arg(&cursor).arg("COUNT").arg(SCAN_COUNT);
        let [next, counts] = client.run(Call::plain(BUCKET, command)).await?.into_array()?;
        for (field, count) in counts.pairs()? {
            counters.insert(field, count.count()?);
        }
        next.text()?.clone_into(&mut cursor);
        if cursor == "0" {
            return Ok(counters);
        }
    }
}
