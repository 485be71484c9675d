//! Counts, in bounded memory, what cannot be a metric label because clients choose it: scopes and paths.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use http::Method;
use oncekey_core::Scope;
use parking_lot::Mutex;
use tokio::time::Instant;

const MAX_ENTRIES: usize = 100;
const MAX_METHOD_CHARS: usize = 20;
const MAX_PATH_CHARS: usize = 200;

/// The recent mistakes of clients, for the dashboard. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub struct Observers {
    key_reuse: Arc<RecentCounts<String>>,
    unmatched: Arc<RecentCounts<(String, String)>>,
}

/// How often something was seen.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Observed<T> {
    /// What was seen.
    pub subject: T,
    /// A lower bound, because the count restarts if other subjects evict this one.
    pub count: u64,
    /// The time since it was last seen.
    pub idle: Duration,
}

impl Observers {
    /// Returns the values of the scopes that recently got `key-reused`, the most frequent first.
    pub fn key_reuse(&self) -> Vec<Observed<String>> {
        self.key_reuse.list()
    }

    /// Returns the methods and paths of recent keyed writes that matched no route, the most frequent first.
    /// A path has `{id}` in place of each segment that looks like an ID, and a long one is truncated.
    pub fn unmatched(&self) -> Vec<Observed<(String, String)>> {
        self.unmatched.list()
    }

    pub(crate) fn record_key_reuse(&self, scope: &Scope) {
        self.key_reuse.record(scope.value().to_owned());
    }

    pub(crate) fn record_unmatched(&self, method: &Method, path: &str) {
        self.unmatched.record((method.as_str().chars().take(MAX_METHOD_CHARS).collect(), path_pattern(path)));
    }
}

/// The count of each subject and when it was last seen.
#[derive(Debug, Default)]
struct RecentCounts<T>(Mutex<HashMap<T, (u64, Instant)>>);

impl<T: Clone + Hash + Ord> RecentCounts<T> {
    /// If the table is full, a new subject evicts the one that has been idle longest.
    fn record(&self, subject: T) {
        let now = Instant::now();
        let mut counts = self.0.lock();
        if counts.len() >= MAX_ENTRIES
            && !counts.contains_key(&subject)
            && let Some(evicted) = counts.iter().min_by_key(|(_, (_, seen))| *seen).map(|(subject, _)| subject.clone())
        {
            counts.remove(&evicted);
        }
        let (count, last_seen) = counts.entry(subject).or_insert((0, now));
        *count += 1;
        *last_seen = now;
    }

    fn list(&self) -> Vec<Observed<T>> {
        let counts = self.0.lock().clone().into_iter();
        let mut list: Vec<_> =
            counts.map(|(subject, (count, seen))| Observed { subject, count, idle: seen.elapsed() }).collect();
        list.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.subject.cmp(&b.subject)));
        list
    }
}

/// Groups the paths of one endpoint, such as `/orders/17/cancel` and `/orders/18/cancel`.
fn path_pattern(path: &str) -> String {
    let segments = path.split('/').map(|segment| if looks_like_id(segment) { "{id}" } else { segment });
    segments.flat_map(|segment| "/".chars().chain(segment.chars())).skip(1).take(MAX_PATH_CHARS).collect()
}

/// Accepts numbers, UUIDs and tokens such as `ord_8f3a91c2`, but not names such as `v1` or `oauth2`.
fn looks_like_id(segment: &str) -> bool {
    let digits = segment.bytes().filter(u8::is_ascii_digit).count();
    digits >= 3 || (digits > 0 && digits == segment.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_replaced_and_long_paths_truncated() {
        for (path, pattern) in [
            ("/", "/"),
            ("/v1/oauth2/", "/v1/oauth2/"),
            ("/orders/7/cancel", "/orders/{id}/cancel"),
            ("/orders/ord_8f3a91c2", "/orders/{id}"),
            ("/orders/2f1e4c1a-7d0b-8f3e-9a55-0c6d2b9e41aa", "/orders/{id}"),
        ] {
            assert_eq!(path_pattern(path), pattern);
        }
        assert_eq!(path_pattern(&"/é".repeat(1000)).chars().count(), MAX_PATH_CHARS);
    }

    #[tokio::test(start_paused = true)]
    async fn active_path_survives_a_flood_of_others() {
        let observers = Observers::default();
        for length in 0..2 * MAX_ENTRIES {
            observers.record_unmatched(&Method::POST, &format!("/{}", "x".repeat(length)));
            observers.record_unmatched(&Method::POST, "/refunds");
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        let paths = observers.unmatched();
        assert_eq!(paths.len(), MAX_ENTRIES);
        assert_eq!((&*paths[0].subject.1, paths[0].count, paths[0].idle), ("/refunds", 200, Duration::from_secs(1)));
    }
}
