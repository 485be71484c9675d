//! The conformance suite on each combination of tiers, plus cache-specific tests.

mod encryption;
mod fixture;
mod nodes;
mod queue;
mod staleness;

mod memory_redis_7 {
    use crate::fixture::memory_redis_7;
    oncekey_store_test::suite!(memory_redis_7);
}

mod memory_valkey_cluster {
    use crate::fixture::memory_valkey_cluster;
    oncekey_store_test::suite!(memory_valkey_cluster);
}

mod postgres_15_redis_7 {
    use crate::fixture::postgres_15_redis_7;
    oncekey_store_test::suite!(postgres_15_redis_7);
}

mod postgres_18_valkey_9 {
    use crate::fixture::postgres_18_valkey_9;
    oncekey_store_test::suite!(postgres_18_valkey_9);
}

mod postgres_15_without_redis {
    use crate::fixture::postgres_15_without_redis;
    oncekey_store_test::suite!(postgres_15_without_redis);
}

mod encrypted_memory_redis_7 {
    use crate::fixture::encrypted_memory_redis_7;
    oncekey_store_test::suite!(encrypted_memory_redis_7);
}

/// Lock mode has no queue, and the first queue case checks that it rejects one. Three other cases
/// do not apply: a running retry counts twice in its scope, outcomes are listed by recording time,
/// and audit entries in the same microsecond are unordered.
mod lock_mode {
    use crate::fixture::lock_mode;
    oncekey_store_test::suite! {
        @lock_mode;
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
            renewed_lease_blocks_reclaim
            token_of_purged_record_is_fenced
            reclaim_of_purged_record_is_first_attempt;
        outcomes:
            outcomes_follow_transition_table
            wrong_token_is_fenced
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
            later_response_replaces_earlier;
        leases:
            lease_expires_on_time
            owner_without_heartbeat_is_dead
            released_lease_expires_claims
            claim_expires_at_deadline
            expired_record_is_still_returned
            get_metadata_omits_responses;
        sweep:
            only_expired_records_are_deleted
            sweep_uses_given_time
            live_claim_is_never_swept
            abandoned_claim_is_marked_unknown
            overdue_claim_is_marked_at_deadline
            long_expired_claim_is_deleted
            sweep_respects_limit
            concurrent_sweeps_preserve_new_claims;
        queue:
            queued_operation_never_expires;
        listing:
            empty_store_lists_nothing
            filters_apply
            state_filter_uses_effective_state
            pages_are_stable
            last_page_has_no_cursor
            invalid_cursor_is_rejected;
        admin:
            resolve_completed_stores_response
            resolve_failed_allows_retry
            expired_claim_can_be_resolved
            only_unknown_records_are_resolved
            absent_record_is_not_resolved
            purge_deletes_record
            live_claim_is_not_purged
            command_reports_result_per_record
            command_rechecks_filter
            oversized_command_is_rejected
            concurrent_purges_and_outcomes_are_consistent;
        audit_log:
            no_op_and_unaudited_commands_are_not_logged
            repeated_command_is_logged_once
            audit_log_is_paginated
            audit_filters_apply
            manual_sweep_is_logged
            old_entries_are_swept;
        gauges:
            replays_accumulate
            scope_count_matches_exact_scope
            stats_count_by_state
            stats_report_size
            gauges_agree_with_stats
            gauges_report_oldest_claim
            gauges_report_sweep_lag
            weak_guarantee_reports_limits;
    }
}
