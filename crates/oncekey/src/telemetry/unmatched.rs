//! Tracks the paths of keyed writes that match no route, in bounded memory. Paths cannot be metric
//! labels because clients choose them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use http::Method;
use parking_lot::Mutex;
use tokio::time::Instant;

const MAX_PATHS: usize = 100;
const MAX_METHOD_CHARS: usize = 20;
const MAX_PATH_CHARS: usize = 200;

/// Counts unmatched writes by method and path. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnmatchedTracker(Arc<Mutex<HashMap<(String, String), Count>>>);

#[derive(Clone, Copy, Debug)]
struct Count {
    requests: u64,
    last_seen: Instant,
}

/// Writes to one path that carried a key but matched no route.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnmatchedPath {
    /// The method.
    pub method: String,
    /// The path, with `{id}` in place of each segment that looks like an ID. A long path is truncated.
    pub path: String,
    /// A lower bound, because the count restarts if other paths evict this one.
    pub requests: u64,
    /// Time since the latest request.
    pub idle: Duration,
}

impl UnmatchedTracker {
    /// Counts a request. If the table is full, a new path evicts the one that has been idle longest.
    pub(crate) fn record(&self, method: &Method, path: &str) {
        let key = (method.as_str().chars().take(MAX_METHOD_CHARS).collect(), path_pattern(path));
        let now = Instant::now();
        let mut counts = self.0.lock();
        if counts.len() >= MAX_PATHS
            && !counts.contains_key(&key)
            && let Some(evicted) = counts.iter().min_by_key(|(_, count)| count.last_seen).map(|(key, _)| key.clone())
        {
            counts.remove(&evicted);
        }
        let count = counts.entry(key).or_insert(Count { requests: 0, last_seen: now });
        *count = Count { requests: count.requests + 1, last_seen: now };
    }

    /// Returns the paths in descending order of requests.
    pub(crate) fn paths(&self) -> Vec<UnmatchedPath> {
        let counts = self.0.lock().clone();
        let to_path = |((method, path), count): (_, Count)| UnmatchedPath {
            method,
            path,
            requests: count.requests,
            idle: count.last_seen.elapsed(),
        };
        let mut paths: Vec<_> = counts.into_iter().map(to_path).collect();
        paths.sort_by(|a, b| (b.requests, &a.path, &a.method).cmp(&(a.requests, &b.path, &b.method)));
        paths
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
        let tracker = UnmatchedTracker::default();
        for length in 0..2 * MAX_PATHS {
            tracker.record(&Method::POST, &format!("/{}", "x".repeat(length)));
            tracker.record(&Method::POST, "/refunds");
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        let paths = tracker.paths();
        assert_eq!(paths.len(), MAX_PATHS);
        assert_eq!((&*paths[0].path, paths[0].requests, paths[0].idle), ("/refunds", 200, Duration::from_secs(1)));
    }
}
