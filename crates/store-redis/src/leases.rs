//! Owner leases. Every bucket holds a copy of each lease, so a script can check a claim and update
//! its record atomically. The cost of a heartbeat does not depend on the number of records.

use std::time::Duration;

use oncekey_core::{OwnerId, Timestamp};

use crate::error::Error;
use crate::record;
use crate::scripts::HEARTBEAT;
use crate::servers::{Call, Servers};

/// Used as both the time and the duration to write a lease that has already expired.
const EXPIRED: &str = "0";

/// See [`oncekey_store::Store::heartbeat`]. Returns the latest time of all masters, so the caller
/// can detect a clock that runs ahead.
pub(crate) async fn heartbeat(servers: &Servers, owner: OwnerId, lease: Duration) -> Result<Timestamp, Error> {
    let times = write_lease(servers, owner, &servers.time_override(), &record::micros(lease).to_string()).await?;
    times.into_iter().max().ok_or(Error::UnexpectedReply)
}

/// See [`oncekey_store::Store::release_lease`].
pub(crate) async fn release_lease(servers: &Servers, owner: OwnerId) -> Result<(), Error> {
    write_lease(servers, owner, EXPIRED.as_bytes(), EXPIRED).await.map(drop)
}

async fn write_lease(servers: &Servers, owner: OwnerId, now: &[u8], lease: &str) -> Result<Vec<Timestamp>, Error> {
    let call = |bucket| {
        let arguments = [now.to_vec(), owner.as_bytes().to_vec(), lease.as_bytes().to_vec()];
        Call::script(&HEARTBEAT, bucket, servers.keys().for_bucket(bucket), arguments)
    };
    servers.run_per_bucket(call).await?.iter().map(crate::value::Value::time).collect()
}
