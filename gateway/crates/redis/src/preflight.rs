//! The checks that `oncekey check` runs before opening the store.
//!
//! The buckets of a cluster can be on different servers, so the permissions are checked in each.

use oncekey_store::{Guarantee, StoreError, Timestamp};

use crate::connection::RedisClient;
use crate::error::Error;
use crate::scripts::PREFLIGHT;
use crate::{RedisOptions, guarantee};

/// The result of [`preflight`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightReport {
    /// The latest time reported by any server.
    pub now: Timestamp,
    /// Required commands that the user is not permitted to run.
    pub missing: Vec<String>,
    /// The guarantee that the servers' settings allow.
    pub guarantee: Guarantee,
}

/// Reads the server time and checks the user's permissions. Each command runs on a temporary key
/// that is deleted afterwards.
pub async fn preflight(options: RedisOptions) -> Result<PreflightReport, StoreError> {
    let client = RedisClient::new(options)?;
    let guarantee = guarantee::guarantee(&client).await?;
    let mut report = PreflightReport { now: Timestamp::from_micros(0), missing: Vec::new(), guarantee };
    for bucket in client.keys().buckets() {
        let reply = match client.run(client.script(&PREFLIGHT, bucket)).await {
            Ok(reply) => reply,
            Err(Error::Rejected { code, .. }) if code == "NOPERM" => {
                report.missing = vec!["EVALSHA and EVAL on its keys".to_owned()];
                return Ok(report);
            }
            Err(error) => return Err(error.into()),
        };
        let [now, rejected] = reply.into_array()?;
        report.now = report.now.max(now.time()?);
        for rejected in rejected.into_vec()? {
            let command = rejected.text()?.to_owned();
            if !report.missing.contains(&command) {
                report.missing.push(command);
            }
        }
    }
    Ok(report)
}
