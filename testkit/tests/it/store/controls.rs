//! Negative controls: the listed cases must fail for each defect.
//!
//! This shows that the conformance suite detects bugs. Each entry of `controls!` becomes a test that
//! runs its cases on a memory store with one deliberate `Defect`.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt;
use oncekey_store::MemoryStore;
use oncekey_testkit::store::{BrokenStore, Defect, Fixture, cases};

fn broken_fixture(defect: Defect) -> Fixture {
    Fixture::new(MemoryStore::new).wrapped(|store| BrokenStore::new(store.backend().clone(), defect))
}

/// Whether the case panics when it is given the broken store.
async fn catches<F: Future<Output = ()>>(case: impl FnOnce(Fixture) -> F, defect: Defect) -> bool {
    AssertUnwindSafe(case(broken_fixture(defect))).catch_unwind().await.is_err()
}

macro_rules! controls {
    ($($name:ident: $defect:ident is caught by $($group:ident::$case:ident),+;)+) => {$(
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $name() {
            $(assert!(catches(cases::$group::$case, Defect::$defect).await, stringify!($case));)+
        }
    )+};
}

controls! {
    control_grants_twice: GrantsTwice is caught by
        claims::second_claim_finds_record, claims::only_one_concurrent_claim_is_granted;
    control_ignores_tokens: IgnoresTokens is caught by
        outcomes::wrong_token_is_fenced, outcomes::resolve_completed_fences_late_outcome,
        admin::token_of_purged_record_is_fenced;
    control_ignores_states: IgnoresStates is caught by reclaim::changed_state_blocks_reclaim;
    control_sweeps_live: SweepsLive is caught by
        sweep::live_claim_is_never_swept, sweep::only_expired_records_are_deleted,
        sweep::sweep_uses_given_time;
    control_corrupts_binary: CorruptsBinary is caught by responses::binary_bodies_round_trip;
    control_folds_case: FoldsCase is caught by claims::identities_do_not_collide;
    control_ignores_lease_release: IgnoresLeaseRelease is caught by leases::released_lease_expires_claims;
    control_updates_live: UpdatesLive is caught by admin::update_spares_live_claim;
    control_counts_expired_as_running: CountsExpiredAsRunning is caught by gauges::gauges_agree_with_stats;
    control_ignores_cursors: IgnoresCursors is caught by listing::last_page_has_no_cursor,
        audit_log::audit_log_is_paginated;
    control_ignores_versions: IgnoresVersions is caught by admin::update_requires_expected_version;
    control_skips_audit_log: SkipsAuditLog is caught by audit_log::every_change_is_logged;
    control_audits_rejections: AuditsRejections is caught by admin::update_requires_expected_version;
}
