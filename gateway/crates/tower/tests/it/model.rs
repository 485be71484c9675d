//! Runs random scenarios on real engines and stores, and checks the guarantees after every step.
//!
//! - `steps` generates the scenarios.
//! - `cluster` runs them on two namespaces with two nodes each.
//! - `network` connects the nodes to the store and the upstream, and injects faults.
//! - `model` states the guarantees.
//!
//! A failure prints a shrunk scenario. The seed is fixed, so rerunning the test reproduces it. Set
//! `PROPTEST_RNG_SEED` to explore other scenarios, and `PROPTEST_CASES` to change their number.

mod cluster;
#[expect(clippy::module_inception, reason = "holds the type of the same name")]
mod model;
mod network;
#[cfg(feature = "system-tests")]
mod servers;
mod steps;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use oncekey_core::Namespace;
use oncekey_sqlite::{SqliteOptions, SqliteStore};
use oncekey_store::{ManualClock, StoreHandle};
use oncekey_testkit::{by_tier, scratch_dir};
use proptest::test_runner::{Config, RngSeed, TestError, TestRunner, contextualize_config};
use proptest_state_machine::ReferenceStateMachine as _;

use crate::model::cluster::{Backend, Cluster, Encryption};
use crate::model::steps::{Action, Fault, Key, Pick, Route, Scenario, ScheduledFault, Step, Until, Upstream};

const STEPS_PER_SCENARIO: usize = 100;

/// Runs random scenarios on the store that `open` connects to, and panics if one violates a guarantee.
///
/// In the full tier, a store's two tests run 100,000 steps together.
fn check(seed: u64, encryption: Encryption, open: impl AsyncFn(Namespace, Arc<ManualClock>) -> StoreHandle) {
    let backend = Backend::open(open);
    let mut runner = TestRunner::new(contextualize_config(Config {
        cases: by_tier(5, 500),
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        max_shrink_iters: 2000,
        max_shrink_time: 30_000,
        ..Config::default()
    }));
    let result = runner.run(&Scenario::sequential_strategy(STEPS_PER_SCENARIO), |(_, steps, steps_seen)| {
        let mut cluster = Cluster::start(&backend, encryption);
        for step in steps {
            // Shrinking starts by removing the steps after the one that failed.
            if let Some(steps_seen) = &steps_seen {
                steps_seen.fetch_add(1, Ordering::SeqCst);
            }
            cluster.run(step);
        }
        cluster.finish();
        Ok(())
    });
    if let Err(TestError::Fail(reason, (_, steps, _))) = &result {
        let steps: Vec<_> = steps.iter().map(|step| format!("{step:?}")).collect();
        panic!("shrunk scenario:\n{}\nviolation: {reason}", steps.join("\n"));
    }
    result.expect("generate scenarios");
}

fn check_sqlite(seed: u64, encryption: Encryption) {
    let directory = scratch_dir().expect("create directory");
    let options = SqliteOptions::new(directory.path().join("oncekey.db"));
    oncekey_sqlite::migrate(&options).expect("migrate");
    check(seed, encryption, async |namespace, clock| {
        SqliteStore::open(options.clone().with_namespace(namespace), clock).expect("open store").into()
    });
}

const KEY: Key = Key { namespace: 0, scope: "alice", route: Route::HoldsUnknown, is_moved: false };

/// Runs one scenario on SQLite.
fn check_steps(steps: impl IntoIterator<Item = Step>) {
    let directory = scratch_dir().expect("create directory");
    let options = SqliteOptions::new(directory.path().join("oncekey.db"));
    oncekey_sqlite::migrate(&options).expect("migrate");
    let backend = Backend::open(async |namespace, clock| {
        SqliteStore::open(options.clone().with_namespace(namespace), clock).expect("open store").into()
    });
    let mut cluster = Cluster::start(&backend, Encryption::Off);
    for step in steps {
        cluster.run(step);
    }
    cluster.finish();
}

/// The node never learns that its outcome was written, so it cannot recognize the late copy of its claim.
#[test]
fn late_claim_after_an_unconfirmed_outcome_ends() {
    let steps = [
        (Action::Request, Some(Fault::Overtaken)),
        (Action::Respond(Pick::Oldest), Some(Fault::ReplyDelayed)),
        (Action::Purge, None),
        (Action::Wait(Until::RecordsExpire), None),
    ];
    check_steps(steps.map(|(action, fault)| {
        let fault = fault.map(|fault| ScheduledFault { fault, after_calls: 0 });
        Step { key: KEY, node: 0, action, upstream: Upstream::Created, slow: true, fault }
    }));
}

#[test]
fn redirect_outlasts_the_unknown_outcome_that_follows_it() {
    let [first, moved] = KEY.chain();
    let steps = [
        (first, Action::Duplicates, Upstream::Redirects),
        (moved, Action::Duplicates, Upstream::Disconnects),
        (moved, Action::Wait(Until::RecordsExpire), Upstream::Created),
        (moved, Action::Request, Upstream::Created),
    ];
    check_steps(steps.map(|(key, action, upstream)| Step { key, node: 0, action, upstream, slow: false, fault: None }));
}

/// The redirect is committed while its request still runs, and the node that commits the next record crashes.
#[test]
fn transaction_after_a_redirect_commits_once() {
    let [first, moved] = Key { route: Route::Transactional, ..KEY }.chain();
    for redirect in [Upstream::Redirects, Upstream::Moves] {
        let steps = [
            (first, Action::Duplicates, redirect),
            (moved, Action::Duplicates, Upstream::Disconnects),
            (first, Action::Respond(Pick::Oldest), Upstream::Created),
            (moved, Action::Request, Upstream::Disconnects),
            (moved, Action::Crash, Upstream::Created),
            (moved, Action::Wait(Until::LeasesExpire), Upstream::Created),
            (moved, Action::Duplicates, Upstream::Created),
        ];
        check_steps(steps.map(|(key, action, upstream)| Step {
            key,
            node: 0,
            action,
            upstream,
            slow: true,
            fault: None,
        }));
    }
}

#[test]
fn guarantees_hold_on_sqlite() {
    check_sqlite(1, Encryption::Off);
}

#[test]
fn guarantees_hold_on_encrypted_sqlite() {
    check_sqlite(2, Encryption::On);
}
