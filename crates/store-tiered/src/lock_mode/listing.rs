//! Merges the paginated listings of two stores, newest first.
//!
//! In lock mode, running claims are in Redis and outcomes are in a durable store. These are the two
//! "tiers". A merged cursor has the form `REDIS|DURABLE`. Each part is `^` at the start of that tier,
//! `=` followed by the tier's own cursor, or empty at its end.

use async_trait::async_trait;
use oncekey_core::Timestamp;
use oncekey_store::{AuditEntry, AuditFilter, Cursor, Filter, ListedRecord, StoreAdmin, StoreError};

const SEPARATOR: char = '|';

/// The items of a page and the cursor of the next one.
type PageResult<T> = Result<(Vec<T>, Option<Cursor>), StoreError>;

/// A filter for records or audit entries.
#[async_trait]
pub(crate) trait Listing: Sync {
    type Item: Send;

    /// Fetches a page from one store, newest first.
    async fn fetch(&self, store: &dyn StoreAdmin, from: Option<Cursor>, limit: u32) -> PageResult<Self::Item>;

    /// Returns the sort key of an item.
    fn timestamp(item: &Self::Item) -> Timestamp;
}

#[async_trait]
impl Listing for Filter {
    type Item = ListedRecord;

    async fn fetch(&self, store: &dyn StoreAdmin, from: Option<Cursor>, limit: u32) -> PageResult<ListedRecord> {
        let page = store.list(self, from, limit).await?;
        Ok((page.records, page.next))
    }

    fn timestamp(listed: &ListedRecord) -> Timestamp {
        listed.record.times.started
    }
}

#[async_trait]
impl Listing for AuditFilter {
    type Item = AuditEntry;

    async fn fetch(&self, store: &dyn StoreAdmin, from: Option<Cursor>, limit: u32) -> PageResult<AuditEntry> {
        let page = store.audit_log(self, from, limit).await?;
        Ok((page.entries, page.next))
    }

    fn timestamp(entry: &AuditEntry) -> Timestamp {
        entry.at
    }
}

/// The position in one tier's listing.
#[derive(Clone)]
enum TierCursor {
    Start,
    After(Cursor),
    End,
}

/// The positions in both tiers.
struct MergedCursor {
    redis: TierCursor,
    durable: TierCursor,
}

impl MergedCursor {
    fn parse(cursor: Option<Cursor>) -> Result<Self, StoreError> {
        let Some(Cursor(text)) = cursor else {
            return Ok(Self { redis: TierCursor::Start, durable: TierCursor::Start });
        };
        let invalid = || StoreError::NotApplied("invalid cursor".into());
        let (redis, durable) = text.split_once(SEPARATOR).ok_or_else(invalid)?;
        let parse = |text: &str| match text.split_at_checked(1) {
            None => Ok(TierCursor::End),
            Some(("=", rest)) => Ok(TierCursor::After(Cursor(rest.to_owned()))),
            Some(("^", "")) => Ok(TierCursor::Start),
            Some(_) => Err(invalid()),
        };
        Ok(Self { redis: parse(redis)?, durable: parse(durable)? })
    }

    fn encode(self) -> Option<Cursor> {
        let text = |position: TierCursor| match position {
            TierCursor::End => String::new(),
            TierCursor::Start => "^".to_owned(),
            TierCursor::After(cursor) => format!("={}", cursor.0),
        };
        let is_done = matches!((&self.redis, &self.durable), (TierCursor::End, TierCursor::End));
        (!is_done).then(|| Cursor(format!("{}{SEPARATOR}{}", text(self.redis), text(self.durable))))
    }
}

/// Returns how many of the newest `limit` items come from each tier.
fn split_limit(redis: &[Timestamp], durable: &[Timestamp], limit: u32) -> (u32, u32) {
    let (mut from_redis, mut from_durable) = (0_usize, 0_usize);
    for _ in 0..limit {
        match (redis.get(from_redis), durable.get(from_durable)) {
            (Some(redis_time), Some(durable_time)) if redis_time < durable_time => from_durable += 1,
            (Some(_), _) => from_redis += 1,
            (None, Some(_)) => from_durable += 1,
            (None, None) => break,
        }
    }
    let share = |count| u32::try_from(count).unwrap_or(u32::MAX);
    (share(from_redis), share(from_durable))
}

/// Returns a merged page and the next cursor. Each tier is queried twice: once to find its share of
/// the page, and once to get exactly that share with a matching cursor.
pub(crate) async fn page<L: Listing>(
    listing: &L,
    redis_store: &dyn StoreAdmin,
    durable_store: &dyn StoreAdmin,
    cursor: Option<Cursor>,
    limit: u32,
) -> PageResult<L::Item> {
    let MergedCursor { redis, durable } = MergedCursor::parse(cursor)?;
    let (redis_times, redis) = peek_times(listing, redis_store, redis, limit).await?;
    let (durable_times, durable) = peek_times(listing, durable_store, durable, limit).await?;
    let (from_redis, from_durable) = split_limit(&redis_times, &durable_times, limit);
    let (mut items, redis) = read_tier(listing, redis_store, &redis, from_redis).await?;
    let (durable_items, durable) = read_tier(listing, durable_store, &durable, from_durable).await?;
    items.extend(durable_items);
    items.sort_by_key(|item| std::cmp::Reverse(L::timestamp(item)));
    Ok((items, MergedCursor { redis, durable }.encode()))
}

/// Returns the timestamps of a tier's next items. The position becomes `End` if there are none.
async fn peek_times<L: Listing>(
    listing: &L,
    store: &dyn StoreAdmin,
    position: TierCursor,
    limit: u32,
) -> Result<(Vec<Timestamp>, TierCursor), StoreError> {
    let (items, _next) = read_tier(listing, store, &position, limit).await?;
    Ok((items.iter().map(L::timestamp).collect(), if items.is_empty() { TierCursor::End } else { position }))
}

/// Returns up to `limit` items of a tier, and the position after them.
async fn read_tier<L: Listing>(
    listing: &L,
    store: &dyn StoreAdmin,
    position: &TierCursor,
    limit: u32,
) -> Result<(Vec<L::Item>, TierCursor), StoreError> {
    let from = match position {
        TierCursor::Start if limit > 0 => None,
        TierCursor::After(cursor) if limit > 0 => Some(cursor.clone()),
        position => return Ok((Vec::new(), position.clone())),
    };
    let (items, next) = listing.fetch(store, from, limit).await?;
    Ok((items, next.map_or(TierCursor::End, TierCursor::After)))
}
