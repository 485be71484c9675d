//! Looks for the commits of applications that record their own outcome with `oncekey.complete`, and
//! reports their mistakes (protocol rules X3 to X5).

use std::time::Duration;

use oncekey_core::{Fingerprint, OperationId, RecordedResponse};
use oncekey_store::{Cause, Event, RecordSnapshot, State, Token};
use tokio::time::{sleep, timeout};

use super::backoff;
use super::decide::completed_response;
use super::node::Node;
use super::reply::Reply;
use super::settle::{Granted, Settlement};

/// The time limit for checking whether the application has committed, before a call replies `in-progress`.
const COMMIT_CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// The event that ends an attempt whose application sent a 2xx without committing.
pub(super) const MISSING_COMMIT: Event = Event::MarkUnknown(Cause::NotCommitted);

/// Reads the record, and returns a replay if the application has committed its response.
///
/// Waiting calls check this themselves, because the leader notices a commit only when its attempt ends. If the
/// application hangs after committing, the attempt does not end until `upstream_timeout`.
pub(super) async fn find_commit(node: &Node, id: OperationId, fingerprint: &Fingerprint) -> Option<Reply> {
    let Ok(Ok(Some(found))) = timeout(COMMIT_CHECK_TIMEOUT, node.read(id)).await else { return None };
    completed_response(found, fingerprint).map(|response| Reply::Replayed { response, waited: true, retryable: false })
}

/// Polls until the record is no longer `processing` with this token. The first read normally finds the commit.
pub(super) async fn wait_until_ended(node: &Node, id: OperationId, token: Token) -> Option<RecordSnapshot> {
    let is_running = |found: &RecordSnapshot| found.record.token == token && found.record.state == State::Processing;
    let mut polls = 0;
    loop {
        match node.read(id).await {
            Ok(found) if !found.as_ref().is_some_and(is_running) => return found,
            Ok(_) | Err(_) => sleep(backoff::contention(polls)).await,
        }
        polls += 1;
    }
}

/// An attempt on a transactional route, for logs and metrics.
pub(super) struct Report<'a> {
    pub(super) id: OperationId,
    pub(super) route: &'a str,
    pub(super) claim: Granted,
    /// Whether the application may have run, and then responded with a 5xx or not at all.
    pub(super) handler_failed: bool,
}

impl Report<'_> {
    /// Logs and counts the signs that the application uses `oncekey.complete` incorrectly. It never
    /// logs bodies, which may be confidential.
    pub(super) fn send(&self, node: &Node, settlement: &Settlement, committed: Option<&RecordedResponse>) {
        let Self { id, route, claim, handler_failed } = *self;
        match (committed, &settlement.sent) {
            (Some(committed), Some(sent)) if sent.status != committed.status || sent.body != committed.body => {
                node.counters.response_differences.increment(1);
                tracing::warn!(
                    operation = %id, route, sent_status = sent.status.as_u16(),
                    committed_status = committed.status.as_u16(), body_differs = sent.body != committed.body,
                    "the application's response differs from the one that it committed, so the client gets the \
                     committed one; send the same status and bytes that were passed to oncekey.complete"
                );
            }
            (None, _) if settlement.outcome.event == MISSING_COMMIT => {
                node.counters.integration_errors.increment(1);
                tracing::error!(
                    operation = %id, route,
                    "integration error: the application responded with success but did not commit a call to oncekey.complete"
                );
            }
            // Warn if a retry has failed too. The application may be committing its rows before it calls
            // `oncekey.complete`, and failing in between. Each attempt would then write the rows again. oncekey cannot
            // see those rows, so repeated failures are the only sign of this mistake.
            (None, sent) if handler_failed && claim.number > 1 => {
                node.counters.repeated_failures.increment(1);
                tracing::warn!(
                    operation = %id, route, attempt = claim.number, status = sent.as_ref().map(|sent| sent.status.as_u16()),
                    "repeated failure: another attempt ended without a commit; \
                     if the application commits its rows before it calls oncekey.complete, each attempt duplicates them"
                );
            }
            _ => {}
        }
    }
}
