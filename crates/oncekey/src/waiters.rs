//! Limits how many duplicates wait at once.

use oncekey_core::Identity;
use parking_lot::Mutex;

const MAX_TOTAL: usize = 256;
/// One scope may use half of the total, so that it cannot keep all others from waiting.
const MAX_PER_SCOPE: usize = MAX_TOTAL / 2;
const MAX_PER_KEY: usize = 64;

/// The operation of each duplicate that is waiting.
#[derive(Default)]
pub(crate) struct Waiters(Mutex<Vec<Identity>>);

/// Counts a duplicate as waiting until it is dropped.
pub(crate) struct Place<'a> {
    waiters: &'a Waiters,
    identity: Identity,
}

impl Waiters {
    /// Counts a duplicate as waiting, or returns `None` if that would exceed a limit.
    pub(crate) fn join(&self, identity: &Identity) -> Option<Place<'_>> {
        let mut waiting = self.0.lock();
        let in_scope = waiting.iter().filter(|other| other.scope() == identity.scope()).count();
        let on_key = waiting.iter().filter(|other| other.id() == identity.id()).count();
        if waiting.len() >= MAX_TOTAL || in_scope >= MAX_PER_SCOPE || on_key >= MAX_PER_KEY {
            return None;
        }
        waiting.push(identity.clone());
        Some(Place { waiters: self, identity: identity.clone() })
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let mut waiting = self.waiters.0.lock();
        if let Some(index) = waiting.iter().position(|other| other.id() == self.identity.id()) {
            waiting.swap_remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use oncekey_core::{Key, Namespace, Scope};

    use super::*;

    /// Lets 300 duplicates try to join, and returns those that got a place.
    fn fill(waiters: &Waiters, scope_and_key: impl Fn(u32) -> (u32, u32)) -> Vec<Place<'_>> {
        let identities = (0..300).map(scope_and_key).map(|(scope, key)| {
            let (scope, key) = (Scope::new("sql", &scope.to_string()), Key::from_decoded(&key.to_string()));
            Identity::new(Namespace::default(), scope.unwrap(), key.unwrap())
        });
        identities.filter_map(|identity| waiters.join(&identity)).collect()
    }

    #[test]
    fn each_key_each_scope_and_the_total_have_a_limit() {
        // Each line drops its places, so the next one starts from none.
        let waiters = Waiters::default();
        assert_eq!(fill(&waiters, |_| (0, 0)).len(), 64);
        assert_eq!(fill(&waiters, |number| (0, number)).len(), 128);
        assert_eq!(fill(&waiters, |number| (number, number)).len(), 256);
    }
}
