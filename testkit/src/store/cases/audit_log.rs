//! The audit log.

use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::{
    AUDIT_RETENTION, ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, AuditFilter, AuditSubject,
    Cursor, Filter, Resolution, State, SweepStats,
};

use crate::store::{Fixture, LEASE, samples};

fn resolve_as_completed() -> AdminAction {
    AdminAction::Resolve(Resolution::Completed { response: samples::response("operator"), token: samples::token() })
}

fn subject(scope: &str, key: &str) -> AuditSubject {
    AuditSubject {
        id: samples::identity(scope, key).id(),
        namespace: "default".to_owned(),
        scope_source: "header:X-Account-Id".to_owned(),
        scope: scope.to_owned(),
        key: key.to_owned(),
        route: "/orders".to_owned(),
    }
}

async fn create_unknown(fixture: &Fixture, scope: &str, key: &str) -> OperationId {
    fixture.finished(scope, key, samples::unknown()).await.identity.id()
}

async fn apply(fixture: &Fixture, id: OperationId, action: AdminAction) -> ActionResult {
    fixture.store.apply(&[id], &samples::command(action)).await.expect("apply command")[0]
}

async fn entries(fixture: &Fixture) -> Vec<AuditEntry> {
    let page = fixture.other.audit_log(&AuditFilter::default(), None, 100).await.expect("read audit log");
    assert_eq!(page.next, None);
    page.entries
}

/// Resolving and purging log the time, operator and states, and other handles see the entry.
pub async fn every_change_is_logged(fixture: Fixture) {
    // The quote and the non-ASCII letter expose escaping and encoding errors.
    const SCOPE: &str = "acc'1 é";
    let started = fixture.now();
    let first = create_unknown(&fixture, SCOPE, "k-1").await;
    assert_eq!(apply(&fixture, first, resolve_as_completed()).await, ActionResult::Done);
    fixture.clock.advance(Duration::from_secs(1));
    let second = fixture.claimed(SCOPE, "k-2").await.identity.id();
    fixture.clock.advance(LEASE);
    let resolved = fixture.now();
    assert_eq!(apply(&fixture, second, AdminAction::Resolve(Resolution::Failed)).await, ActionResult::Done);
    assert_eq!(apply(&fixture, first, AdminAction::Purge).await, ActionResult::Done);
    let expired = fixture.claimed(SCOPE, "k-3").await.identity.id();
    fixture.clock.advance(LEASE);
    assert_eq!(apply(&fixture, expired, AdminAction::Purge).await, ActionResult::Done);

    let entry = |at, key, before, after, response_status| {
        let change = AuditChange::Record { subject: subject(SCOPE, key), before, after, response_status };
        AuditEntry { at, operator: samples::operator("call-1"), change }
    };
    let expected = [
        entry(fixture.now(), "k-3", State::Unknown, None, None),
        entry(resolved, "k-1", State::Completed, None, None),
        entry(resolved, "k-2", State::Unknown, Some(State::Failed), None),
        entry(started, "k-1", State::Unknown, Some(State::Completed), Some(201)),
    ];
    assert_eq!(entries(&fixture).await, expected);
}

/// Commands that change nothing are not logged.
pub async fn no_op_commands_are_not_logged(fixture: Fixture) {
    let running = fixture.claimed("acc-1", "running").await.identity.id();
    let unknown = create_unknown(&fixture, "acc-1", "unknown").await;
    let absent = samples::identity("acc-1", "absent").id();
    assert_eq!(apply(&fixture, running, AdminAction::Purge).await, ActionResult::Live);
    assert_eq!(apply(&fixture, running, resolve_as_completed()).await, ActionResult::NotUnknown(State::Processing));
    assert_eq!(apply(&fixture, absent, AdminAction::Purge).await, ActionResult::NotFound);
    assert_eq!(apply(&fixture, absent, resolve_as_completed()).await, ActionResult::NotFound);
    let other = Filter { scope: Some("acc-2".to_owned()), ..Filter::default() };
    let command = AdminCommand { filter: Some(other), ..samples::command(AdminAction::Purge) };
    assert_eq!(fixture.store.apply(&[unknown], &command).await.expect("apply command"), [ActionResult::Unmatched]);
    assert_eq!(entries(&fixture).await, []);
}

/// A retry after a lost reply succeeds without a second entry.
pub async fn repeated_command_is_logged_once(fixture: Fixture) {
    let id = create_unknown(&fixture, "acc-1", "k").await;
    let command = AdminCommand {
        filter: Some(Filter { state: Some(State::Unknown), ..Filter::default() }),
        ..samples::command(resolve_as_completed())
    };
    for _ in 0..2 {
        assert_eq!(fixture.store.apply(&[id], &command).await.expect("apply command"), [ActionResult::Done]);
    }
    assert_eq!(entries(&fixture).await.len(), 1);
}

/// Pages have no gaps or duplicates while entries are added. Invalid cursors are rejected.
pub async fn audit_log_is_paginated(fixture: Fixture) {
    let mut ids = Vec::new();
    for n in 0..7 {
        ids.push(create_unknown(&fixture, "acc-1", &format!("k-{n}")).await);
    }
    for batch in [&ids[..3], &ids[3..]] {
        fixture.store.apply(batch, &samples::command(AdminAction::Purge)).await.expect("apply command");
    }
    let mut seen = Vec::new();
    let mut cursor = None;
    loop {
        let page = fixture.store.audit_log(&AuditFilter::default(), cursor.take(), 3).await.expect("read audit log");
        assert!(page.entries.len() <= 3);
        seen.extend(page.entries.into_iter().map(|entry| entry.change));
        fixture.store.log_sweep(SweepStats::default(), &samples::operator("later")).await.expect("log sweep");
        let Some(next) = page.next else { break };
        cursor = Some(next);
        assert!(seen.len() < 8, "pagination should end");
    }
    let mut keys: Vec<_> = seen
        .iter()
        .map(|change| match change {
            AuditChange::Record { subject, .. } => subject.key.clone(),
            AuditChange::Sweep { .. } => panic!("a new entry appeared on a later page"),
        })
        .collect();
    keys.sort();
    assert_eq!(keys, ["k-0", "k-1", "k-2", "k-3", "k-4", "k-5", "k-6"]);
    for text in ["", "x", "-1", "1 OR 1=1"] {
        let cursor = Some(Cursor(text.to_owned()));
        assert!(fixture.store.audit_log(&AuditFilter::default(), cursor, 3).await.is_err(), "{text}");
    }
}

/// Filters by record, scope and key can be combined, and never match a sweep.
pub async fn audit_filters_apply(fixture: Fixture) {
    for (scope, key) in [("acc-1", "a"), ("acc-1", "b"), ("acc-2", "a")] {
        let id = create_unknown(&fixture, scope, key).await;
        apply(&fixture, id, AdminAction::Purge).await;
    }
    fixture.store.log_sweep(SweepStats::default(), &samples::operator("sweep")).await.expect("log sweep");
    let text = |text: &str| Some(text.to_owned());
    let any = AuditFilter::default;
    let cases = [
        (any(), 4),
        (AuditFilter { id: Some(samples::identity("acc-2", "a").id()), ..any() }, 1),
        (AuditFilter { scope: text("acc-1"), ..any() }, 2),
        (AuditFilter { key: text("a"), ..any() }, 2),
        (AuditFilter { scope: text("acc-1"), key: text("a"), ..any() }, 1),
        (AuditFilter { scope: text("acc-1' OR '1'='1"), ..any() }, 0),
    ];
    for (filter, expected) in cases {
        let page = fixture.store.audit_log(&filter, None, 100).await.expect("read audit log");
        assert_eq!(page.entries.len(), expected, "{filter:?}");
    }
}

/// A manual sweep is logged with its counts.
pub async fn manual_sweep_is_logged(fixture: Fixture) {
    let stats = SweepStats { deleted: 7, marked_unknown: 2, has_more: false };
    fixture.store.log_sweep(stats, &samples::operator("sweep")).await.expect("log sweep");
    let change = AuditChange::Sweep { deleted: 7, marked_unknown: 2 };
    let expected = AuditEntry { at: fixture.now(), operator: samples::operator("sweep"), change };
    assert_eq!(entries(&fixture).await, [expected]);
}

/// Sweeps delete only the entries that exceed the retention period.
pub async fn old_entries_are_swept(fixture: Fixture) {
    for _ in 0..3 {
        fixture.store.log_sweep(SweepStats::default(), &samples::operator("old")).await.expect("log sweep");
    }
    fixture.clock.advance(AUDIT_RETENTION.saturating_sub(Duration::from_secs(1)));
    fixture.store.log_sweep(SweepStats::default(), &samples::operator("young")).await.expect("log sweep");
    while fixture.store.sweep(fixture.now(), 2).await.expect("sweep").has_more {}
    assert_eq!(entries(&fixture).await.len(), 4);
    fixture.clock.advance(Duration::from_secs(1));
    while fixture.store.sweep(fixture.now(), 2).await.expect("sweep").has_more {}
    let remaining = entries(&fixture).await;
    assert_eq!(remaining.iter().map(|entry| &*entry.operator.call_id).collect::<Vec<_>>(), ["young"]);
}
