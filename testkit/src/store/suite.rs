//! The lists of conformance cases and the macros that expand them.

/// Expands to one `#[tokio::test]` per case, with one module per group. `$fixture` is the path of a
/// function without arguments that returns a [`Fixture`](crate::store::Fixture). Attributes before it, such as
/// `#[ignore = "needs PgBouncer"]`, apply to each test.
#[macro_export]
macro_rules! suite {
    ($(#[$attribute:meta])* $fixture:path) => {
        $crate::suite! {
            @groups [$(#[$attribute])*] $fixture;
            claims:
                first_claim_is_granted
                second_claim_finds_record
                claim_is_idempotent
                finished_claim_is_not_granted_again
                only_one_concurrent_claim_is_granted
                claims_on_distinct_keys_are_all_granted
                identities_do_not_collide
                special_characters_round_trip
                unclaimed_record_is_absent;
            reclaim:
                failed_record_is_retried
                retry_keeps_fingerprint
                expired_record_is_replaced
                changed_state_blocks_reclaim
                changed_token_blocks_reclaim
                renewed_lease_blocks_reclaim;
            outcomes:
                outcomes_follow_transition_table
                wrong_token_is_fenced
                release_frees_key
                cause_is_stored_until_outcome_is_settled
                non_outcome_events_are_rejected
                repeated_outcome_is_written_once
                late_outcome_is_written_after_claim_expiry
                late_outcome_is_written_after_sweep
                late_outcome_is_written_after_resolve_failed
                resolve_completed_fences_late_outcome;
            responses:
                binary_bodies_round_trip
                unstored_body_differs_from_empty_body
                headers_round_trip
                trailers_round_trip
                trace_context_round_trips
                statuses_round_trip
                failed_record_keeps_response
                large_body_round_trips
                later_response_replaces_earlier
                changed_expiry_keeps_response;
            leases:
                lease_expires_on_time
                owner_without_heartbeat_is_dead
                released_lease_expires_claims
                claim_expires_at_deadline
                expired_record_is_still_returned
                get_many_omits_responses;
            sweep:
                only_expired_records_are_deleted
                sweep_uses_given_time
                live_claim_is_never_swept
                abandoned_claim_is_marked_unknown
                claim_of_released_lease_is_marked_at_sweep
                overdue_claim_is_marked_at_deadline
                long_expired_claim_is_deleted
                sweep_respects_limit
                concurrent_sweeps_preserve_new_claims;
            listing:
                empty_store_lists_nothing
                newest_claim_comes_first
                owner_filter_lists_claims_of_one_node
                filters_apply
                source_filter_ignores_endpoints
                state_filter_uses_effective_state
                pages_are_stable
                last_page_has_no_cursor
                invalid_cursor_is_rejected;
            admin:
                resolve_completed_stores_response
                resolve_failed_allows_retry
                expired_claim_can_be_resolved
                only_unknown_records_are_resolved
                resolution_can_be_corrected_until_a_retry_runs
                recorded_error_is_listed_and_resolved
                committed_error_never_becomes_failed
                transactional_record_that_was_unknown_can_be_corrected
                absent_record_is_not_resolved
                purge_deletes_record
                live_claim_is_not_purged
                update_requires_expected_version
                update_spares_live_claim
                command_reports_result_per_record
                command_rechecks_filter
                command_applies_only_to_seen_versions
                version_survives_replays_and_sweeps
                oversized_command_is_rejected
                concurrent_purges_and_outcomes_are_consistent
                token_of_purged_record_is_fenced
                reclaim_of_purged_record_is_first_attempt;
            audit_log:
                every_change_is_logged
                no_op_commands_are_not_logged
                repeated_command_is_logged_once
                audit_log_is_paginated
                audit_filters_apply
                manual_sweep_is_logged
                old_entries_are_swept;
            gauges:
                replays_accumulate
                stats_count_by_state
                stats_report_size
                gauges_agree_with_stats
                gauges_report_oldest_claim
                gauges_report_sweep_lag
                weak_guarantee_lists_its_causes;
        }
    };
    // The internal rules. For `group: case_a case_b;`, they generate a module
    // `group` with one test for each function of that name in `cases::group`.
    (@groups $attributes:tt $fixture:path; $($group:ident: $($case:ident)+;)+) => {
        $(mod $group {
            #[allow(unused_imports, reason = "the fixture's path may be relative to the caller's module")]
            use super::*;
            $($crate::suite!(@test $attributes $fixture, $group::$case);)+
        })+
    };
    (@test [$($attribute:tt)*] $fixture:path, $group:ident::$case:ident) => {
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        $($attribute)*
        async fn $case() {
            $crate::store::cases::$group::$case($fixture()).await;
        }
    };
}

/// Like [`suite!`], but for two namespaces in one database. `$fixture` must use
/// [`Fixture::with_two_namespaces`](crate::store::Fixture::with_two_namespaces).
#[macro_export]
macro_rules! namespace_suite {
    ($(#[$attribute:meta])* $fixture:path) => {
        $crate::suite! {
            @groups [$(#[$attribute])*] $fixture;
            namespaces:
                other_namespace_cannot_be_read_or_changed;
        }
    };
}
