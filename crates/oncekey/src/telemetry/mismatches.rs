//! Tracks the scopes with the most key mismatches in bounded memory. Scopes cannot be metric labels
//! because their cardinality is unbounded.

use std::collections::HashMap;
use std::sync::Arc;

use oncekey_core::Scope;
use parking_lot::Mutex;

/// Any scope with more than `1 / MAX_SCOPES` of all mismatches is guaranteed to be tracked.
const MAX_SCOPES: usize = 256;

/// Counts mismatches by scope. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct MismatchTracker(Arc<Mutex<HashMap<Scope, Count>>>);

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    mismatches: u64,
    inherited: u64,
}

/// The estimated mismatch count of one scope.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScopeKeyReuse {
    /// The scope.
    pub scope: Scope,
    /// An upper bound. The actual count is lower by at most `max_overcount`.
    pub count: u64,
    /// The part of the count that was inherited from an evicted scope.
    pub max_overcount: u64,
}

impl MismatchTracker {
    /// Counts a mismatch. If the table is full, a new scope evicts the one with the lowest count
    /// and inherits that count (the Space-Saving algorithm).
    pub(crate) fn record(&self, scope: &Scope) {
        let mut counts = self.0.lock();
        if let Some(count) = counts.get_mut(scope) {
            count.mismatches += 1;
            return;
        }
        let mut inherited = 0;
        if counts.len() >= MAX_SCOPES
            && let Some((evicted, count)) = counts.iter().min_by_key(|(_, count)| count.mismatches)
        {
            inherited = count.mismatches;
            let evicted = evicted.clone();
            counts.remove(&evicted);
        }
        counts.insert(scope.clone(), Count { mismatches: inherited + 1, inherited });
    }

    /// Returns up to `limit` scopes in descending order of mismatches.
    pub(crate) fn top(&self, limit: usize) -> Vec<ScopeKeyReuse> {
        let counts = self.0.lock().clone();
        let mut scopes: Vec<_> = counts
            .into_iter()
            .map(|(scope, Count { mismatches, inherited })| ScopeKeyReuse {
                scope,
                count: mismatches,
                max_overcount: inherited,
            })
            .collect();
        scopes.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.scope.value().cmp(b.scope.value())));
        scopes.truncate(limit);
        scopes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scope(number: usize) -> Scope {
        Scope::new("header:X-Account-Id", &format!("acc-{number:04}")).expect("valid scope")
    }

    #[test]
    fn finds_top_scope_among_many() {
        let mismatches = MismatchTracker::default();
        for number in 0..20_000 {
            mismatches.record(&scope(number));
            if number % 20 == 0 {
                mismatches.record(&scope(7));
            }
        }
        let top = mismatches.top(1000);
        assert_eq!(top.len(), MAX_SCOPES);
        let heaviest = &top[0];
        assert_eq!(heaviest.scope, scope(7));
        let actual = 1001;
        assert!(heaviest.count >= actual && heaviest.count - heaviest.max_overcount <= actual, "{heaviest:?}");
    }

    #[test]
    fn counts_are_exact_below_capacity() {
        let mismatches = MismatchTracker::default();
        for number in [1, 2, 2, 3, 3, 3] {
            mismatches.record(&scope(number));
        }
        let top: Vec<_> = mismatches.top(2).into_iter().map(|entry| (entry.scope, entry.count)).collect();
        assert_eq!(top, [(scope(3), 3), (scope(2), 2)]);
    }
}
