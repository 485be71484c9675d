//! The layout version marker. Redis needs no other schema.

pub mod keys;
pub(crate) mod preflight;
pub(crate) mod record;

use oncekey_store::StoreError;

use crate::RedisOptions;
use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::schema::record::LAYOUT_VERSION;

/// The result of [`migrate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationReport {
    /// The previous layout version, or 0 for a new store.
    pub from: u32,
    /// The current layout version.
    pub to: u32,
}

/// Writes the layout version if it is missing. Safe to repeat and to run concurrently.
///
/// Returns `Misconfigured` if the store has a different layout version.
pub async fn migrate(options: RedisOptions) -> Result<MigrationReport, StoreError> {
    let servers = RedisClient::new(options)?;
    let existed = check(&servers).await?;
    if !existed {
        let mut command = redis::cmd("SET");
        command.arg(servers.keys().index(BUCKET, NAME)).arg(LAYOUT_VERSION).arg("NX");
        servers.run(Call::plain(BUCKET, command)).await?;
        check(&servers).await?;
    }
    Ok(MigrationReport { from: if existed { LAYOUT_VERSION } else { 0 }, to: LAYOUT_VERSION })
}

/// The marker belongs to a bucket so that it is routed like any other key.
const BUCKET: u8 = 0;
const NAME: &str = "layout";

/// Returns whether the marker exists (a flushed server has none). Fails on a different version.
pub(crate) async fn check(servers: &RedisClient) -> Result<bool, Error> {
    let mut command = redis::cmd("GET");
    command.arg(servers.keys().index(BUCKET, NAME));
    match servers.run(Call::plain(BUCKET, command)).await? {
        Value::Nil => Ok(false),
        found => match found.number()? {
            found if found == i64::from(LAYOUT_VERSION) => Ok(true),
            found => Err(Error::LayoutMismatch { found, supported: LAYOUT_VERSION }),
        },
    }
}
