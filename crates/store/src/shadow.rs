//! Shadow mode counters by route, outcome and day, as shown by `oncekey report`.

use oncekey_core::Namespace;

/// How many days of counts a store retains. Older counts are deleted when newer ones are saved.
pub const SHADOW_RETENTION_DAYS: u32 = 90;

/// One process's request count for a route, outcome and day. It is a running total, so saving it is
/// idempotent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShadowCount {
    /// The configured namespace.
    pub namespace: Namespace,
    /// The configured path of the route, `*` where none is configured.
    pub route: String,
    /// The outcome that the requests would have had. Opaque to the store.
    pub kind: String,
    /// Days since 1970-01-01, UTC, by the counting process's clock.
    pub day: u32,
    /// The number of requests.
    pub count: u64,
}

/// Returns the first day to retain when saving `counts`, or `None` if `counts` is empty.
pub fn first_retained_day(counts: &[ShadowCount]) -> Option<u32> {
    counts.iter().map(|count| count.day).max().map(|day| day.saturating_sub(SHADOW_RETENTION_DAYS))
}
