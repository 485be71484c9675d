//! Remembers the things that oncekey does only once for each route.

use std::collections::HashSet;
use std::sync::Arc;

use http::Method;
use parking_lot::Mutex;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Milestone {
    /// The route's counters exist.
    MetricsDeclared,
    /// A success was checked for writes outside its transaction.
    SuccessChecked,
    /// The log has said that a returned error rolls its writes back.
    RollbackReported,
    /// The log has said that messages are kept for longer than `ttl`.
    ShorterTtlReported,
}

type Entry = (Arc<str>, Option<Method>, Milestone);

#[derive(Default)]
pub(crate) struct Milestones(Mutex<HashSet<Entry>>);

impl Milestones {
    /// Notes that a route has reached `milestone`. Returns whether this is the first time.
    pub(crate) fn reach(&self, route: &Arc<str>, method: &Method, milestone: Milestone) -> bool {
        self.0.lock().insert(entry(route, method, milestone))
    }

    pub(crate) fn has_reached(&self, route: &Arc<str>, method: &Method, milestone: Milestone) -> bool {
        self.0.lock().contains(&entry(route, method, milestone))
    }
}

/// Returns the set's entry for a milestone. Unusual methods share one entry, because clients can invent methods, and
/// the set could otherwise grow without limit.
fn entry(route: &Arc<str>, method: &Method, milestone: Milestone) -> Entry {
    let is_usual = matches!(*method, Method::POST | Method::PUT | Method::PATCH | Method::DELETE);
    (Arc::clone(route), is_usual.then(|| method.clone()), milestone)
}
