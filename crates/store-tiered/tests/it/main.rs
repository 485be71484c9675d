//! Redis in front of durable stores: the shared suite on each, and what only two tiers can show.

mod accepted;
mod nodes;
mod place;
mod sealing;
mod staleness;

mod memory_redis_7 {
    use crate::place::memory_redis_7;
    oncekey_store_test::suite!(memory_redis_7);
}

mod memory_valkey_cluster {
    use crate::place::memory_valkey_cluster;
    oncekey_store_test::suite!(memory_valkey_cluster);
}

mod postgres_15_redis_7 {
    use crate::place::postgres_15_redis_7;
    oncekey_store_test::suite!(postgres_15_redis_7);
}

mod postgres_18_valkey_9 {
    use crate::place::postgres_18_valkey_9;
    oncekey_store_test::suite!(postgres_18_valkey_9);
}

mod postgres_15_without_redis {
    use crate::place::postgres_15_without_redis;
    oncekey_store_test::suite!(postgres_15_without_redis);
}

mod sealed_memory_redis_7 {
    use crate::place::sealed_memory_redis_7;
    oncekey_store_test::suite!(sealed_memory_redis_7);
}

/// All cases but those of accepted work, which is refused here (the first of them sees to that), and three: an operation
/// that is tried again counts twice in its scope while it runs, a result is listed by when it was recorded, and of two
/// lines of the trail in the same microsecond either may come first (decision 88).
mod claims_in_redis {
    use crate::place::claims_in_redis;
    oncekey_store_test::suite! {
        @claims_in_redis;
        claiming:
            first_claim_is_granted
            second_claim_is_held
            own_claim_found_again_is_granted
            own_claim_that_ended_is_held
            of_64_concurrent_claims_one_is_granted
            a_thousand_claims_on_other_keys_are_all_granted
            identities_never_meet
            awkward_texts_are_kept
            an_unclaimed_record_is_absent;
        replacing:
            a_failed_record_is_attempted_again
            another_attempt_keeps_the_fingerprint
            an_expired_record_is_replaced_afresh
            a_record_whose_state_changed_is_held
            a_record_whose_token_changed_is_held
            a_claim_that_is_valid_again_is_held
            a_token_of_a_purged_record_is_fenced
            replacing_a_purged_record_starts_afresh;
        outcomes:
            outcomes_follow_the_transition_table
            another_token_is_fenced
            other_events_are_no_outcomes
            a_repeated_outcome_is_written_once
            a_late_outcome_counts_after_the_lapse
            a_late_outcome_counts_after_the_sweep
            a_late_outcome_counts_after_an_operators_failed
            an_operators_completed_fences;
        responses:
            bodies_are_kept_to_the_byte
            a_body_not_stored_is_told_from_an_empty_one
            header_lines_are_kept
            trailers_are_kept
            the_span_of_an_execution_is_kept
            statuses_are_kept
            a_failed_record_keeps_its_answer
            a_large_body_is_kept
            a_later_answer_replaces_the_earlier;
        living:
            a_heartbeat_is_valid_for_its_lease
            an_owner_without_heartbeat_is_not_alive
            a_retired_owner_is_not_alive
            a_claim_lapses_at_its_deadline
            an_expired_record_is_still_reported
            a_peek_reads_many_without_answers;
        sweeping:
            only_expired_records_are_deleted
            the_given_time_decides
            a_live_claim_is_never_swept
            a_claim_without_owner_is_marked
            a_claim_past_its_deadline_is_marked_as_of_it
            a_claim_lapsed_long_ago_is_deleted
            a_step_is_bounded
            claims_and_sweeps_get_along;
        accepting:
            what_is_accepted_waits_for_ever;
        listing:
            nothing_is_listed_of_nothing
            each_filter_applies
            the_state_filter_goes_by_what_a_record_counts_as
            pages_are_stable
            the_last_page_has_no_next
            a_foreign_cursor_is_refused;
        operating:
            resolving_as_completed_gives_the_answer
            resolving_as_failed_lets_a_retry_run
            a_lapsed_claim_is_resolved_as_unknown
            only_unknown_is_resolved
            an_absent_record_is_not_resolved
            purging_deletes
            a_live_claim_is_not_purged
            an_order_says_of_each_record_what_became_of_it
            an_order_spares_what_no_longer_matches
            an_order_is_bounded
            orders_and_outcomes_get_along;
        auditing:
            what_changes_nothing_leaves_no_line
            a_repeated_order_leaves_one_line
            the_trail_comes_in_parts
            each_filter_of_the_trail_applies
            a_sweep_by_hand_is_noted
            old_lines_are_swept;
        counting:
            replays_add_up
            the_records_of_one_scope_are_counted
            stats_count_by_state
            stats_tell_the_size
            gauges_agree_with_stats
            gauges_tell_how_long_the_oldest_claim_runs
            gauges_tell_how_far_sweeping_lags
            a_promise_names_what_falls_short;
    }
}
