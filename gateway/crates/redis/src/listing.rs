//! Lists records in two stages, applying the filter after reading each record.
//!
//! Running and unknown records come from their indexes, by the server time of their latest claim.
//! Completed and failed records, which are called settled, are in no index. They follow in the order that
//! SCAN finds them. A record that settles in between can appear in both stages, but it is not missed.
//! The scan also yields the records that their index has lost, for example to eviction.

use futures_util::future::try_join_all;
use oncekey_core::OperationId;
use oncekey_store::{Cursor, Filter, Page, Record, RecordSnapshot, State};

use crate::connection::value::Value;
use crate::connection::{RedisClient, RoutedCommand};
use crate::error::Error;
use crate::index_scan::IndexScan;
use crate::records::scan::{MAX_STEP, Scan};
use crate::records::{self, Reading};
use crate::schema::record::is_settled;

/// The record ID orders claims made in the same microsecond.
const TIEBREAK_LEN: usize = 16;

/// The maximum number of indexed records that are read at once.
const BATCH_SIZE: usize = 64;

/// The last step of a scan can find more records than fit on the page. The cursor then carries their IDs,
/// up to about this many.
const MAX_PENDING: usize = 8;

/// See [`oncekey_store::Store::list`].
pub(crate) async fn list(
    client: &RedisClient,
    filter: &Filter,
    cursor: Option<Cursor>,
    limit: u32,
) -> Result<Page, Error> {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut page = Page { records: Vec::new(), next: None };
    let scan_cursor = cursor.as_ref().filter(|cursor| Scan::is_cursor(cursor));
    if scan_cursor.is_none() {
        let has_more = add_indexed(client, filter, cursor.as_ref(), limit, &mut page).await?;
        if has_more {
            return Ok(page);
        }
    }
    if filter.state.is_none_or(is_settled) {
        add_unindexed(client, filter, scan_cursor, limit, &mut page).await?;
    }
    Ok(page)
}

/// Adds indexed records to the page. Returns whether there are more than it can hold.
async fn add_indexed(
    client: &RedisClient,
    filter: &Filter,
    cursor: Option<&Cursor>,
    limit: usize,
    page: &mut Page,
) -> Result<bool, Error> {
    let indexes: &[&str] = match filter.state {
        Some(State::Processing) => &["running"],
        // A running record is effectively unknown once its claim has expired.
        None | Some(State::Unknown) => &["running", "unknown"],
        Some(State::Completed | State::Failed) => &[],
    };
    let mut members = IndexScan::new(client, indexes, TIEBREAK_LEN, cursor)?;
    let mut last_cursor = None;
    loop {
        let (mut positions, mut ids) = (Vec::new(), Vec::new());
        while ids.len() < BATCH_SIZE.min(limit.saturating_add(1))
            && let Some((position, member)) = members.next().await?
        {
            let id = OperationId::from_bytes(member.try_into().map_err(|_| Error::UnexpectedReply)?);
            // An evicted record that was claimed again can be in two indexes.
            if !ids.contains(&id) {
                positions.push(position);
                ids.push(id);
            }
        }
        if ids.is_empty() {
            return Ok(false);
        }
        for (position, reading) in positions.iter().zip(records::read_metadata(client, &ids, None).await?) {
            let Some(listed) = select(&reading, filter)? else { continue };
            if is_settled(listed.record.state) {
                continue;
            }
            if page.records.len() == limit {
                page.next = last_cursor;
                return Ok(true);
            }
            page.records.push(listed);
            last_cursor = Some(position.cursor());
        }
    }
}

/// Adds the records that are in no index to the page. It scans until it finds one more than fits, so that the last page
/// has no cursor.
async fn add_unindexed(
    client: &RedisClient,
    filter: &Filter,
    cursor: Option<&Cursor>,
    limit: usize,
    page: &mut Page,
) -> Result<(), Error> {
    let (mut scan, pending) = Scan::resume(client, cursor).await?;
    page.records.extend(read_unindexed(client, filter, &pending).await?);
    let mut step_size = limit.saturating_sub(page.records.len()).clamp(MAX_PENDING, MAX_STEP);
    while page.records.len() <= limit && !scan.is_finished() {
        let mut advanced = scan.clone();
        let found = read_unindexed(client, filter, &advanced.step(client, step_size).await?).await?;
        if page.records.len() + found.len() > limit.saturating_add(MAX_PENDING) && step_size > 1 {
            // The surplus would make the cursor too long, so repeat the step with fewer keys.
            step_size = step_size.div_ceil(4);
            continue;
        }
        // Larger steps are faster. Double the size if the page has room for these records and for
        // twice as many in the next step.
        if page.records.len() + 3 * found.len() <= limit {
            step_size = MAX_STEP.min(2 * step_size);
        }
        page.records.extend(found);
        scan = advanced;
    }
    let surplus = page.records.split_off(limit.min(page.records.len()));
    let pending: Vec<_> = surplus.iter().map(|listed| listed.record.identity.id()).collect();
    page.next = scan.suspend(client, &pending).await?;
    Ok(())
}

async fn read_unindexed(
    client: &RedisClient,
    filter: &Filter,
    ids: &[OperationId],
) -> Result<Vec<RecordSnapshot>, Error> {
    let readings = records::read_metadata(client, ids, None).await?;
    let found = readings.iter().filter_map(|reading| select(reading, filter).transpose());
    let found = found.collect::<Result<Vec<_>, _>>()?;
    let indexed = try_join_all(found.iter().map(|listed| is_indexed(client, &listed.record))).await?;
    Ok(found.into_iter().zip(indexed).filter_map(|(listed, is_indexed)| (!is_indexed).then_some(listed)).collect())
}

async fn is_indexed(client: &RedisClient, record: &Record) -> Result<bool, Error> {
    let index = match record.state {
        State::Completed | State::Failed => return Ok(false),
        State::Unknown => "unknown",
        State::Processing => "running",
    };
    let id = record.identity.id();
    let bucket = client.keys().bucket(id);
    let call = RoutedCommand::plain(bucket, redis::cmd("ZSCORE")).arg(client.keys().index(bucket, index));
    Ok(!matches!(client.run(call.arg(&id.as_bytes()[..])).await?, Value::Nil))
}

/// Returns the record if it exists and matches the filter.
fn select(reading: &Reading, filter: &Filter) -> Result<Option<RecordSnapshot>, Error> {
    let Some(found) = &reading.found else { return Ok(None) };
    Ok(Some(found.metadata()?).filter(|found| filter.matches(found)))
}
