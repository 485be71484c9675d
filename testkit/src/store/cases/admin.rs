//! Admin commands: resolve and purge.
//!
//! Resolving replaces an unknown outcome with the actual one, and purging deletes a record.

use std::assert_matches;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::OperationId;
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, AuditFilter, ClaimRequest, Event, Expected,
    ExpectedRecord, Filter, MAX_ADMIN_BATCH, Outcome, RecordSnapshot, Resolution, State, StoreError, Update,
};

use crate::store::{Actions as _, Fixture, LEASE, existing_record, fenced, granted, samples};

fn resolve_as_completed() -> Resolution {
    Resolution::Completed { response: samples::response("operator"), token: samples::token() }
}

/// Resolves a record a second later, as an operator who names its ID does. Also checks the prediction.
async fn resolve_by_id(fixture: &Fixture, id: OperationId, resolution: Resolution) -> ActionResult {
    fixture.clock.advance(Duration::from_secs(1));
    let command = AdminCommand { may_correct: true, ..samples::command(AdminAction::Resolve(resolution)) };
    let predicted = fixture.other.predict(id, &command).await.expect("predict");
    assert_eq!(fixture.other.apply(&[id], &command).await.expect("apply command"), [predicted]);
    predicted
}

/// Ends a transactional attempt on the key `k`, whose record must be absent or expired.
async fn finish_transactional(fixture: &Fixture, outcome: Outcome) -> OperationId {
    let identity = samples::identity("acc-1", "k");
    let old = fixture.get(&identity).await.map(|found| found.record);
    let replaces = old.map(|old| ExpectedRecord { token: old.token, state: old.state, expired: true });
    let transactional = fixture.store.supports_sql_completion();
    let mut claim = ClaimRequest { transactional, replaces, ..samples::claim(&identity, fixture.owner().await) };
    if !transactional {
        // This is how a copy leaves such a record in a store without transactional routes.
        claim.lifetimes.run = Duration::ZERO;
    }
    granted(&fixture.store.claim(claim.clone()).await);
    fixture.finish(&claim, outcome).await;
    identity.id()
}

/// Retries get the operator's response, which has the normal TTL.
pub async fn resolve_completed_stores_response(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    fixture.clock.advance(LEASE);
    let token = samples::token();
    let resolution = Resolution::Completed { response: samples::response("operator"), token };
    assert_eq!(fixture.other.resolve(id, resolution.clone()).await.expect("resolve"), ActionResult::Done);
    let found = existing_record(fixture.store.claim(samples::claim(&claim.identity, fixture.owner().await)).await);
    assert_eq!((found.record.state, found.record.token), (State::Completed, token));
    assert_eq!(found.record.response_status, Some(201));
    assert_eq!(found.record.times.ended, Some(fixture.now()));
    assert_eq!(found.record.times.expires, Some(fixture.now().after(claim.lifetimes.ttl)));
    assert_eq!(found.response, Some(samples::response("operator")));
    assert_eq!(
        fixture.store.resolve(id, resolution).await.expect("resolve"),
        ActionResult::Done,
        "resolve should be idempotent"
    );
}

/// The next claim is granted as the next attempt.
pub async fn resolve_failed_allows_retry(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    assert_eq!(fixture.store.resolve(id, Resolution::Failed).await.expect("resolve"), ActionResult::Done);
    let record = fixture.snapshot(&claim.identity).await.record;
    assert_eq!((record.state, record.token), (State::Failed, claim.token));
    assert_eq!(record.times.expires, Some(fixture.now().after(claim.lifetimes.ttl)));
    let expected = ExpectedRecord { token: claim.token, state: State::Failed, expired: false };
    assert_eq!(granted(&fixture.store.claim(samples::retry(&claim.identity, claim.owner, expected)).await), 2);
}

/// An expired claim counts as unknown even before a sweep.
pub async fn expired_claim_can_be_resolved(fixture: Fixture) {
    for (key, resolution, state) in
        [("completed", resolve_as_completed(), State::Completed), ("failed", Resolution::Failed, State::Failed)]
    {
        let claim = fixture.claimed("acc-1", key).await;
        fixture.clock.advance(LEASE);
        assert_eq!(fixture.store.resolve(claim.identity.id(), resolution).await.expect("resolve"), ActionResult::Done);
        assert_eq!(fixture.snapshot(&claim.identity).await.record.state, state);
    }
}

/// Records in other states are unchanged, and the result names their state.
pub async fn only_unknown_records_are_resolved(fixture: Fixture) {
    let outcomes = [
        (State::Processing, None),
        (State::Completed, Some(samples::completed("own"))),
        (State::Failed, Some(samples::failed())),
    ];
    for (state, outcome) in outcomes {
        let claim = fixture.claimed("acc-1", state.name()).await;
        let id = claim.identity.id();
        if let Some(outcome) = outcome {
            fixture.finish(&claim, outcome).await;
        }
        let before = fixture.snapshot(&claim.identity).await;
        for resolution in [resolve_as_completed(), Resolution::Failed] {
            assert_eq!(
                fixture.other.resolve(id, resolution).await.expect("store call"),
                ActionResult::NotUnknown(state)
            );
        }
        let after = fixture.snapshot(&claim.identity).await;
        assert_eq!((after.record, after.response), (before.record, before.response));
    }
}

/// Each correction is audited. The outcome of a later attempt is not the operator's to change.
pub async fn resolution_can_be_corrected_until_a_retry_runs(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    let correct = async |resolution| resolve_by_id(&fixture, id, resolution).await;
    let mut before = State::Unknown;
    for body in [None, Some("wrong"), Some("right"), None] {
        let response = body.map(samples::response);
        let completed = |response| Resolution::Completed { response, token: samples::token() };
        assert_eq!(correct(response.clone().map_or(Resolution::Failed, completed)).await, ActionResult::Done);
        let found = fixture.snapshot(&claim.identity).await;
        let state = if body.is_some() { State::Completed } else { State::Failed };
        assert_eq!((found.record.state, found.response), (state, response));
        let log = fixture.store.audit_log(&AuditFilter::default(), None, 1).await.expect("read audit log");
        let AuditChange::Record { before: logged, after, .. } = log.entries[0].change else { panic!("{log:?}") };
        assert_eq!((logged, after), (before, Some(state)));
        before = state;
    }
    assert_eq!(correct(Resolution::Failed).await, ActionResult::NotUnknown(State::Failed));

    let token = fixture.snapshot(&claim.identity).await.record.token;
    let expected = ExpectedRecord { token, state: State::Failed, expired: false };
    let retry = samples::retry(&claim.identity, fixture.owner().await, expected);
    granted(&fixture.store.claim(retry.clone()).await);
    fixture.finish(&retry, samples::failed()).await;
    assert_eq!(correct(resolve_as_completed()).await, ActionResult::NotUnknown(State::Failed));
}

/// Only a completed record with a 5xx counts, and only until it expires.
pub async fn recorded_error_is_listed_and_resolved(fixture: Fixture) {
    let finish = async |key, outcome| fixture.finished("acc-1", key, outcome).await.identity.id();
    let charged = finish("charged", samples::completed_with_status(500)).await;
    let harmless = finish("harmless", samples::completed_with_status(599)).await;
    let forgotten = finish("forgotten", samples::completed_with_status(500)).await;
    let refused = finish("refused", samples::completed_with_status(499)).await;
    finish("retryable", Outcome { event: Event::Fail, ..samples::completed_with_status(503) }).await;
    finish("unknown", samples::unknown()).await;
    let listed = async || {
        let filter = Filter { recorded_errors: true, ..Filter::default() };
        let page = fixture.other.list(&filter, None, 10).await.expect("list");
        let mut keys: Vec<_> =
            page.records.iter().map(|found| found.record.identity.key().as_str().to_owned()).collect();
        keys.sort();
        keys
    };
    assert_eq!(listed().await, ["charged", "forgotten", "harmless"]);

    assert_eq!(resolve_by_id(&fixture, charged, resolve_as_completed()).await, ActionResult::Done);
    let found = fixture.snapshot(&samples::identity("acc-1", "charged")).await;
    assert_eq!(found.response, Some(samples::response("operator")));
    assert_eq!(resolve_by_id(&fixture, harmless, Resolution::Failed).await, ActionResult::Done);
    let found = fixture.snapshot(&samples::identity("acc-1", "harmless")).await;
    assert_eq!((found.record.state, found.response), (State::Failed, None));
    assert_eq!(resolve_by_id(&fixture, refused, Resolution::Failed).await, ActionResult::NotUnknown(State::Completed));
    assert_eq!(listed().await, ["forgotten"]);

    fixture.clock.advance(samples::LIFETIMES.ttl);
    assert_eq!(resolve_by_id(&fixture, forgotten, Resolution::Failed).await, ActionResult::NotFound);
}

/// A retry would repeat the writes. Neither a correction nor the key's earlier history gets around that.
pub async fn committed_error_never_becomes_failed(fixture: Fixture) {
    let id = finish_transactional(&fixture, samples::unknown()).await;
    assert_eq!(resolve_by_id(&fixture, id, resolve_as_completed()).await, ActionResult::Done);
    fixture.clock.advance(samples::LIFETIMES.ttl);

    finish_transactional(&fixture, samples::completed_with_status(500)).await;
    for _ in 0..2 {
        assert_eq!(resolve_by_id(&fixture, id, Resolution::Failed).await, ActionResult::Committed);
        assert_eq!(resolve_by_id(&fixture, id, resolve_as_completed()).await, ActionResult::Done);
    }
    assert_eq!(resolve_by_id(&fixture, id, Resolution::Failed).await, ActionResult::Committed);
}

/// Its application never committed a response.
pub async fn transactional_record_that_was_unknown_can_be_corrected(fixture: Fixture) {
    let id = finish_transactional(&fixture, samples::unknown()).await;
    for resolution in [resolve_as_completed(), resolve_as_completed(), Resolution::Failed] {
        assert_eq!(resolve_by_id(&fixture, id, resolution).await, ActionResult::Done);
    }
}

/// Missing and expired records return `NotFound`.
pub async fn absent_record_is_not_resolved(fixture: Fixture) {
    let absent = samples::identity("acc-1", "absent").id();
    assert_eq!(
        fixture.store.resolve(absent, resolve_as_completed()).await.expect("store call"),
        ActionResult::NotFound
    );
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    fixture.clock.advance(claim.lifetimes.unknown_ttl);
    assert_eq!(fixture.store.resolve(id, Resolution::Failed).await.expect("store call"), ActionResult::NotFound);
    assert_eq!(fixture.snapshot(&claim.identity).await.record.state, State::Unknown);
}

/// Purging deletes a finished record and its response, and frees the key.
pub async fn purge_deletes_record(fixture: Fixture) {
    let outcomes = [samples::completed("x"), samples::failed(), samples::unknown()];
    for (n, outcome) in outcomes.into_iter().enumerate() {
        let claim = fixture.finished("acc-1", &format!("key-{n}"), outcome).await;
        let id = claim.identity.id();
        assert_eq!(fixture.other.purge(id).await.expect("purge"), ActionResult::Done);
        assert!(fixture.get(&claim.identity).await.is_none());
        assert_eq!(fixture.store.purge(id).await.expect("purge"), ActionResult::NotFound);
        assert_eq!(granted(&fixture.store.claim(samples::claim(&claim.identity, claim.owner)).await), 1);
        assert!(fixture.snapshot(&claim.identity).await.response.is_none());
    }
}

/// A running record can be purged only after its claim expires.
pub async fn live_claim_is_not_purged(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    assert_eq!(fixture.other.purge(claim.identity.id()).await.expect("store call"), ActionResult::Live);
    assert_eq!(fixture.snapshot(&claim.identity).await.record.state, State::Processing);
    fixture.clock.advance(LEASE);
    assert_eq!(fixture.other.purge(claim.identity.id()).await.expect("purge"), ActionResult::Done);
}

/// A bulk command returns independent results in the order of its IDs.
pub async fn command_reports_result_per_record(fixture: Fixture) {
    let unknown = fixture.finished("acc-1", "unknown", samples::unknown()).await;
    let done = fixture.finished("acc-1", "completed", samples::completed("own")).await;
    let running = fixture.claimed("acc-1", "running").await;
    let absent = samples::identity("acc-1", "absent").id();
    let ids = [absent, running.identity.id(), unknown.identity.id(), done.identity.id()];
    let resolved = fixture
        .other
        .apply(&ids, &samples::command(AdminAction::Resolve(resolve_as_completed())))
        .await
        .expect("apply command");
    let not_unknown = ActionResult::NotUnknown;
    assert_eq!(
        resolved,
        [ActionResult::NotFound, not_unknown(State::Processing), ActionResult::Done, not_unknown(State::Completed)]
    );
    let found = fixture.snapshot(&unknown.identity).await;
    assert_eq!((found.record.state, found.response), (State::Completed, Some(samples::response("operator"))));
    assert_eq!(fixture.snapshot(&done.identity).await.response, Some(samples::response("own")));

    let purged = fixture.other.apply(&ids, &samples::command(AdminAction::Purge)).await.expect("apply command");
    assert_eq!(purged, [ActionResult::NotFound, ActionResult::Live, ActionResult::Done, ActionResult::Done]);
    assert_eq!(fixture.snapshot(&running.identity).await.record.state, State::Processing);
    assert!(fixture.get(&unknown.identity).await.is_none() && fixture.get(&done.identity).await.is_none());
    assert_eq!(fixture.store.apply(&[], &samples::command(AdminAction::Purge)).await.expect("apply command"), []);
}

/// Records that have changed since they were selected are skipped.
pub async fn command_rechecks_filter(fixture: Fixture) {
    let older_than = Some(Duration::from_mins(5));
    let old_failed =
        Filter { scope: Some("acc-1".into()), state: Some(State::Failed), older_than, ..Filter::default() };
    let purge = AdminCommand { filter: Some(old_failed), ..samples::command(AdminAction::Purge) };
    let mut ids = Vec::new();
    for (scope, key) in
        [("acc-1", "failed-again"), ("acc-1", "untouched"), ("acc-1", "completed-later"), ("acc-2", "other-scope")]
    {
        let claim = fixture.finished(scope, key, samples::failed()).await;
        ids.push(claim.identity.id());
    }
    fixture.clock.advance(Duration::from_mins(10));
    // After these retries, "failed-again" is too recent for the filter and "completed-later" is in
    // another state. Only "untouched" still matches.
    for (key, outcome) in [("failed-again", samples::failed()), ("completed-later", samples::completed("late"))] {
        let identity = samples::identity("acc-1", key);
        let current = fixture.snapshot(&identity).await.record;
        let expected = ExpectedRecord { token: current.token, state: current.state, expired: false };
        let retry = samples::retry(&identity, fixture.owner().await, expected);
        granted(&fixture.store.claim(retry.clone()).await);
        fixture.finish(&retry, outcome).await;
    }
    let results = fixture.store.apply(&ids, &purge).await.expect("apply command");
    assert_eq!(
        results,
        [ActionResult::Unmatched, ActionResult::Done, ActionResult::Unmatched, ActionResult::Unmatched]
    );
    assert_eq!(fixture.snapshot(&samples::identity("acc-1", "failed-again")).await.record.attempts, 2);
}

/// Returns a command that names the record's present version.
async fn as_seen_now(fixture: &Fixture, claim: &ClaimRequest, action: AdminAction) -> AdminCommand {
    let versions = Some([fixture.snapshot(&claim.identity).await.version()].into());
    AdminCommand { versions, may_correct: true, ..samples::command(action) }
}

/// A resolution, a correction and a retry each make an earlier version outdated, even within one tick of the clock.
pub async fn command_applies_only_to_seen_versions(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    let apply = async |command: &AdminCommand| fixture.other.apply(&[id], command).await.expect("apply command")[0];
    let mut outdated = Vec::new();
    for resolution in [resolve_as_completed(), resolve_as_completed(), Resolution::Failed] {
        outdated.push(as_seen_now(&fixture, &claim, AdminAction::Purge).await);
        outdated.push(as_seen_now(&fixture, &claim, AdminAction::Resolve(Resolution::Failed)).await);
        let current = as_seen_now(&fixture, &claim, AdminAction::Resolve(resolution)).await;
        assert_eq!(apply(&current).await, ActionResult::Done);
        for command in &outdated {
            assert_eq!(apply(command).await, ActionResult::Unmatched);
        }
    }

    let before_retry = as_seen_now(&fixture, &claim, AdminAction::Purge).await;
    let failed = fixture.snapshot(&claim.identity).await.record;
    let expected = ExpectedRecord { token: failed.token, state: failed.state, expired: false };
    let retry = samples::retry(&claim.identity, fixture.owner().await, expected);
    granted(&fixture.store.claim(retry.clone()).await);
    fixture.finish(&retry, samples::failed()).await;
    assert_eq!(apply(&before_retry).await, ActionResult::Unmatched);
    assert_eq!(apply(&as_seen_now(&fixture, &claim, AdminAction::Purge).await).await, ActionResult::Done);
}

/// Neither changes what an operator sees as the outcome. A listing gives the same version as a single read.
pub async fn version_survives_replays_and_sweeps(fixture: Fixture) {
    let lapsed = fixture.claimed("acc-1", "lapsed").await;
    let replayed = fixture.finished("acc-1", "replayed", samples::completed("created")).await;
    fixture.clock.advance(LEASE);
    let listed = fixture.store.list(&Filter::default(), None, 10).await.expect("list").records;
    let versions = Some(listed.iter().map(RecordSnapshot::version).collect());

    assert_eq!(fixture.store.sweep(fixture.now(), 10).await.expect("sweep").marked_unknown, 1);
    fixture.store.add_replays(&[(replayed.identity.id(), 2)]).await.expect("count replays");
    let purge = AdminCommand { versions, ..samples::command(AdminAction::Purge) };
    let results = fixture.other.apply(&[lapsed.identity.id(), replayed.identity.id()], &purge).await;
    assert_eq!(results.expect("apply command"), [ActionResult::Done; 2]);
}

/// A command with too many IDs has no effect.
pub async fn oversized_command_is_rejected(fixture: Fixture) {
    let owner = fixture.owner().await;
    // One more record than a command may name.
    let ids = join_all((0..=MAX_ADMIN_BATCH).map(async |n| {
        let claim = samples::claim(&samples::identity("acc-1", &format!("k-{n}")), owner);
        assert_eq!(granted(&fixture.store.claim(claim.clone()).await), 1);
        fixture.finish(&claim, samples::failed()).await;
        claim.identity.id()
    }))
    .await;
    let rejected = fixture.store.apply(&ids, &samples::command(AdminAction::Purge)).await;
    assert_matches!(rejected, Err(StoreError::NotApplied(_)));
    let done = fixture.store.apply(&ids[1..], &samples::command(AdminAction::Purge)).await.expect("apply command");
    assert_eq!(done, vec![ActionResult::Done; MAX_ADMIN_BATCH]);
    assert!(
        fixture.get(&samples::identity("acc-1", "k-0")).await.is_some(),
        "the rejected command should have no effect"
    );
}

/// Two purges race with outcomes. All calls succeed and each record is purged once.
pub async fn concurrent_purges_and_outcomes_are_consistent(fixture: Fixture) {
    let mut claims = Vec::new();
    for n in 0..40 {
        claims.push(fixture.claimed("acc-1", &format!("k-{n}")).await);
    }
    let ids: Vec<_> = claims.iter().map(|claim| claim.identity.id()).collect();
    // Opposite orders can deadlock a store that locks records in the order given.
    let reversed: Vec<_> = ids.iter().rev().copied().collect();
    let complete = async {
        for claim in &claims {
            fixture.finish(claim, samples::completed("x")).await;
        }
    };
    let purge = |ids: Vec<_>| {
        let store = &fixture.other;
        async move {
            let mut done = 0;
            for _ in 0..5 {
                let results = store.apply(&ids, &samples::command(AdminAction::Purge)).await.expect("apply command");
                done += results.iter().filter(|result| **result == ActionResult::Done).count();
            }
            done
        }
    };
    let ((), first, second) = futures_util::future::join3(complete, purge(ids.clone()), purge(reversed)).await;
    let remaining = fixture.store.apply(&ids, &samples::command(AdminAction::Purge)).await.expect("apply command");
    let remaining = remaining.iter().filter(|result| **result == ActionResult::Done).count();
    assert_eq!(first + second + remaining, 40);
}

/// After a purge and a new claim, the old token cannot write.
pub async fn token_of_purged_record_is_fenced(fixture: Fixture) {
    let first = fixture.claimed("acc-1", "k").await;
    fixture.store.release_lease(first.owner).await.expect("release lease");
    assert_eq!(fixture.store.purge(first.identity.id()).await.expect("purge"), ActionResult::Done);
    let second = fixture.claimed("acc-1", "k").await;
    let found = fenced(fixture.store.finish(first.identity.id(), first.token, samples::completed("stale")).await);
    assert_eq!(found.map(|found| found.record.token), Some(second.token));
    assert_eq!(fixture.snapshot(&first.identity).await.record.state, State::Processing);
}

/// If the expected record no longer exists, the claim is attempt 1.
pub async fn reclaim_of_purged_record_is_first_attempt(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::failed()).await;
    assert_eq!(fixture.store.purge(first.identity.id()).await.expect("purge"), ActionResult::Done);
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let second = samples::retry(&first.identity, fixture.owner().await, expected);
    assert_eq!(granted(&fixture.store.claim(second).await), 1);
}

/// Asks the backend to delete a record. Returns whether it did, after checking that the audit log agrees.
async fn delete(fixture: &Fixture, id: OperationId, expected: Expected) -> bool {
    let change = AuditChange::Sweep { deleted: 1, marked_unknown: 0 };
    let audit = Some(AuditEntry { at: fixture.now(), operator: samples::operator("delete"), change });
    let applied = fixture
        .other
        .backend()
        .update(vec![Update { audit, ..Update::new(id, expected, None) }])
        .await
        .expect("update");
    let log = fixture.store.audit_log(&AuditFilter::default(), None, 10).await.expect("read audit log");
    assert_eq!(log.entries.len(), usize::from(applied[0]));
    assert_eq!(fixture.store.get(id).await.expect("read").is_none(), applied[0]);
    applied[0]
}

/// A record that has changed since it was read is neither updated nor logged.
pub async fn update_requires_expected_version(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::unknown()).await;
    let id = claim.identity.id();
    assert!(!delete(&fixture, id, Expected::Absent).await);
    let ended = fixture.snapshot(&claim.identity).await.record.times.ended;
    let later = ended.map(|ended| ended.after(Duration::from_micros(1)));
    assert!(!delete(&fixture, id, Expected::Version(samples::token(), State::Unknown, ended)).await);
    assert!(!delete(&fixture, id, Expected::Version(claim.token, State::Processing, ended)).await);
    assert!(!delete(&fixture, id, Expected::Version(claim.token, State::Unknown, later)).await);
    assert!(delete(&fixture, id, Expected::Version(claim.token, State::Unknown, ended)).await);
}

/// A heartbeat can renew an expired claim between reading and updating it, without changing its version.
pub async fn update_spares_live_claim(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let (id, expected) = (claim.identity.id(), Expected::Version(claim.token, State::Processing, None));
    assert!(!delete(&fixture, id, expected).await);
    fixture.clock.advance(LEASE);
    assert!(delete(&fixture, id, expected).await);
}
