//! The `oncekey rekey` command, which re-encrypts records after a key rotation.
//!
//! The *primary key* is the first configured encryption key. All new values are encrypted with it.

use oncekey_store::{Cursor, Store as _, StoreError};
use oncekey_store_sealed::{EncryptedStore, RekeyStats};
use serde::Serialize;

use crate::console::{Console, table};
use crate::exit::CliError;

const BATCH_SIZE: u32 = 100;

/// The maximum number of passes over the store. A record that changes during a pass needs a second
/// one. Further passes only find work if a node is still encrypting with another key.
const MAX_PASSES: u32 = 5;

#[derive(Serialize)]
struct RekeyView {
    /// Records scanned in the last pass.
    records: u64,
    /// Total re-encryptions. A record that keeps changing may be counted more than once.
    rekeyed: u64,
    /// Unreadable records in the last pass.
    unreadable: u64,
    /// The ID of the primary encryption key.
    key: String,
}

/// Re-encrypts all records with the primary key and prints the counts. With `dry_run`, it only
/// counts. Fails if any record is unreadable or still uses another key afterwards.
pub(crate) async fn rekey(store: &EncryptedStore, dry_run: bool, console: &mut Console<'_>) -> Result<(), CliError> {
    let mut rekeyed = 0;
    let mut last_pass = RekeyStats::default();
    let mut converged = false;
    let max_passes = if dry_run { 1 } else { MAX_PASSES };
    for _ in 0..max_passes {
        last_pass = run_pass(|cursor| store.rekey(cursor, BATCH_SIZE, dry_run)).await?;
        if !dry_run {
            // A worker that starts a queued operation changes the record's position in the listing. If
            // the record moves to a part that was already scanned, it is missed and keeps its old key.
            // Scan the queued and running records again, without counting them twice as scanned or
            // unreadable.
            let unfinished = run_pass(|cursor| store.rekey_unfinished(cursor, BATCH_SIZE)).await?;
            last_pass += RekeyStats { scanned: 0, unreadable: 0, ..unfinished };
        }
        rekeyed += last_pass.reencrypted;
        // `changed` counts records that another writer modified before they could be re-encrypted. They
        // may still use an old key, so they need another pass.
        converged = last_pass.reencrypted == 0 && last_pass.changed == 0;
        if converged {
            break;
        }
    }
    let view = RekeyView {
        records: last_pass.scanned,
        rekeyed,
        unreadable: last_pass.unreadable,
        key: store.primary_key_id().to_string(),
    };
    if console.json {
        console.print_json(&view)?;
    } else {
        let rows = [
            ("records", view.records.to_string()),
            ("rekeyed", view.rekeyed.to_string()),
            ("unreadable", view.unreadable.to_string()),
            ("key", view.key),
        ];
        console.print(&table(&rows.map(|(name, value)| [name.to_owned(), value])))?;
    }
    console.note(&format!(
        "This covers the namespace `{}`. Rekey every namespace that uses a key before you remove that key.",
        store.namespace().as_str()
    ));
    if dry_run {
        console.note("Nothing was changed.");
    } else if !converged {
        return Err(CliError::failed(
            "Records are still being encrypted with another key. Configure the same key order on every node, \
             then run rekey again.",
        ));
    }
    if last_pass.unreadable > 0 {
        return Err(CliError::failed(format_args!(
            "Unreadable records ({}) were left unchanged; see the log for their IDs. Keep the old keys.",
            last_pass.unreadable
        )));
    }
    Ok(())
}

/// Calls `run_batch` with each successive cursor until the scan ends, and sums the results.
async fn run_pass<F>(run_batch: impl Fn(Option<Cursor>) -> F) -> Result<RekeyStats, CliError>
where
    F: Future<Output = Result<(RekeyStats, Option<Cursor>), StoreError>>,
{
    let mut total = RekeyStats::default();
    let mut cursor = None;
    loop {
        let (batch, next) = run_batch(cursor).await?;
        total += batch;
        cursor = next;
        if cursor.is_none() {
            return Ok(total);
        }
    }
}
