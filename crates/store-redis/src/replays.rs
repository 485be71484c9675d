//! Replay counters.

use oncekey_core::RecordId;

use crate::error::Error;
use crate::keys::{self, BUCKETS};
use crate::scripts::REPLAYS;
use crate::servers::{Call, Servers};

/// Records per script call. This limits how long a script blocks the server.
const BATCH_SIZE: usize = 256;

/// See [`oncekey_store::Store::add_replays`]. A lost reply is not retried, to avoid counting twice.
pub(crate) async fn add_replays(servers: &Servers, replays: &[(RecordId, u32)]) -> Result<(), Error> {
    let mut buckets: [Vec<Vec<u8>>; BUCKETS as usize] = std::array::from_fn(|_| Vec::new());
    for (id, count) in replays {
        buckets[usize::from(keys::bucket(*id))].extend([id.as_bytes().to_vec(), count.to_string().into_bytes()]);
    }
    let mut calls = Vec::new();
    for (bucket, counts) in (0..BUCKETS).zip(&buckets) {
        for counts in counts.chunks(2 * BATCH_SIZE) {
            let arguments = std::iter::once(&[][..]).chain(counts.iter().map(|count| &count[..]));
            let call = Call::script(&REPLAYS, bucket, servers.keys().for_bucket(bucket), arguments);
            calls.push(Call { at_most_once: true, ..call });
        }
    }
    servers.run_all(calls).await.into_iter().try_for_each(|result| result.map(drop))
}
