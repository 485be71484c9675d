//! In-memory shadow mode counters.
//!
//! Each node (the *owner*) saves running totals, so `put` keeps its highest total and `sums` adds up
//! the nodes. The *kind* is the outcome that the requests would have had. Days count from 1970-01-01.

use std::collections::{BTreeMap, HashMap};

use oncekey_core::OwnerId;

use crate::ShadowCount;
use crate::shadow::first_retained_day;

/// Totals by day, route, kind and owner.
#[derive(Default)]
pub(super) struct Counts(HashMap<Key, u64>);

#[derive(PartialEq, Eq, Hash)]
struct Key {
    day: u32,
    route: String,
    kind: String,
    owner: OwnerId,
}

impl Counts {
    pub(super) fn put(&mut self, owner: OwnerId, counts: &[ShadowCount]) {
        for ShadowCount { route, kind, day, count } in counts {
            let key = Key { day: *day, route: route.clone(), kind: kind.clone(), owner };
            let total = self.0.entry(key).or_default();
            *total = (*total).max(*count);
        }
        if let Some(first) = first_retained_day(counts) {
            self.0.retain(|key, _| key.day >= first);
        }
    }

    pub(super) fn sums(&self, since: u32) -> Vec<ShadowCount> {
        let mut sums = BTreeMap::<_, u64>::new();
        for (Key { day, route, kind, .. }, count) in &self.0 {
            if *day >= since {
                *sums.entry((*day, route, kind)).or_default() += count;
            }
        }
        sums.into_iter()
            .map(|((day, route, kind), count)| ShadowCount { route: route.clone(), kind: kind.clone(), day, count })
            .collect()
    }
}
