//! Leads a call past the recorded redirects of its key (protocol rule E17).
//!
//! A key's records form a *chain*: each redirect is followed by the record of the request for its location.
//! They are ordinary records, so claims, waiting and polls work as for any other. Every call starts at the
//! first record, and comes here only if it cannot execute there.
//!
//! The chain is found through its redirects, so they must not expire before the record that follows them.

use std::sync::Arc;

use oncekey_core::policy::ResponseClass;
use oncekey_core::redirect::{MAX_REDIRECTS, moves_request};
use oncekey_core::{EffectiveState, OperationId, Record, RecordedResponse, State, Timestamp, effective_state};
use oncekey_store::{RecordSnapshot, StoreError};
use tokio::time::timeout;

use super::Engine;
use super::call::{Call, CallResult};
use super::node::Node;
use super::reply::Reply;

/// Returns whether a call that got `reply` may belong to a later record. Even a running record does not rule
/// that out, because the client can learn of the redirect before this node does.
pub(super) fn may_continue(reply: &Reply) -> bool {
    match reply {
        Reply::KeyReused => true,
        Reply::Replayed { response, retryable: false, .. } => moves_request(response.status),
        _ => false,
    }
}

/// Runs a call that got `reply` from its key's first record. Returns the record that it belongs to, and its result.
pub(super) async fn follow(engine: &Engine, mut call: Box<Call>, reply: Reply) -> (OperationId, CallResult) {
    let node = &engine.node;
    let (redirects, own) = match find_place(node, &call).await {
        Ok((redirects, _)) if redirects.is_empty() => return (call.identity.id(), reply.into()),
        Ok(place) => place,
        Err(StoreError::Corrupt(_)) => return (call.identity.id(), Reply::Unreadable.into()),
        Err(_) => return (call.identity.id(), Reply::StoreUnavailable.into()),
    };
    call.identity = call.identity.after_redirects(redirects.len());
    let id = call.identity.id();

    // Answer from this snapshot. A claim could find that the whole chain has expired since, and execute.
    if let Some(own) = &own
        && let Some(response) = completed_response(own)
    {
        let reply = if call.matches(&own.record.fingerprint) {
            Reply::Replayed { response: Arc::clone(response), waited: false, retryable: false }
        } else {
            Reply::KeyReused
        };
        if redirects.iter().any(|redirect| final_expiry(redirect, own).is_some()) {
            node.spawn_abortable(shorten(Arc::clone(node), redirects, id));
        }
        return (id, reply.into());
    }
    if !extend(node, &call, &redirects).await {
        return (id, Reply::StoreUnavailable.into());
    }
    let (result, _) = engine.lead_or_follow(call).await;
    if matches!(result, CallResult::Executed { class: ResponseClass::Completed, .. }) {
        node.spawn_abortable(shorten(Arc::clone(node), redirects, id));
    }
    (id, result)
}

/// Returns the redirects that precede a call's own record, and that record if it exists.
async fn find_place(node: &Node, call: &Call) -> Result<(Vec<RecordSnapshot>, Option<RecordSnapshot>), StoreError> {
    let mut chain = Vec::new();
    let mut place = 0;
    for step in 0..=MAX_REDIRECTS {
        let Some(found) = read(node, call.identity.after_redirects(step).id()).await? else { break };
        let is_redirect = completed_response(&found).is_some_and(|sent| moves_request(sent.status));
        chain.push(found);
        if !is_redirect || step == MAX_REDIRECTS {
            break;
        }
        // Read on in either case, because the call may be for the location of a later redirect.
        if call.handler.follows(&chain) {
            place = step + 1;
        }
    }
    let own = chain.drain(place..).next();
    Ok((chain, own))
}

/// Returns a record unless it has expired.
async fn read(node: &Node, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
    let requested_at = node.clock.elapsed();
    Ok(node.read(id).await?.filter(|found| {
        let trust_clock = node.lease.store_time.observe(found.now, requested_at);
        effective_state(&found.record, found.now, found.owner_alive, trust_clock) != EffectiveState::Absent
    }))
}

fn completed_response(found: &RecordSnapshot) -> Option<&Arc<RecordedResponse>> {
    found.response.as_ref().filter(|_| found.record.state == State::Completed && !found.is_encrypted())
}

/// Makes the redirects outlast whatever the call leaves behind: at worst an unknown outcome that an
/// operator resolves on its last day. Returns `false` if the store did not confirm that.
async fn extend(node: &Node, call: &Call, redirects: &[RecordSnapshot]) -> bool {
    let lifetimes = call.policy.timing.lifetimes(node.settings.lease);
    for RecordSnapshot { record, now, .. } in redirects {
        let needed = now.after(lifetimes.run).after(lifetimes.unknown_ttl).after(lifetimes.ttl);
        // The margin saves duplicates from repeating the write.
        if record.times.expires < Some(needed) && !set_expiry(node, record, needed.after(lifetimes.run)).await {
            return false;
        }
    }
    true
}

/// Lets the redirects expire together with the record `last`, if that has completed. A failure only keeps
/// them for longer.
async fn shorten(node: Arc<Node>, redirects: Vec<RecordSnapshot>, last: OperationId) {
    let Ok(Some(last)) = read(&node, last).await else { return };
    for redirect in &redirects {
        if let Some(expires) = final_expiry(redirect, &last) {
            set_expiry(&node, &redirect.record, expires).await;
        }
    }
}

/// Returns the new expiry of a redirect, if `last` ends the chain and the redirect's expiry has to change.
fn final_expiry(redirect: &RecordSnapshot, last: &RecordSnapshot) -> Option<Timestamp> {
    completed_response(last).filter(|response| !moves_request(response.status))?;
    let Record { times, lifetimes, .. } = &redirect.record;
    let expires = last.record.times.expires?.max(times.ended?.after(lifetimes.ttl));
    (times.expires != Some(expires)).then_some(expires)
}

async fn set_expiry(node: &Node, record: &Record, expires: Timestamp) -> bool {
    let id = record.identity.id();
    let result = timeout(node.settings.store_timeout, node.store.set_expiry(id, record.token, expires)).await;
    let is_set = matches!(result, Ok(Ok(true)));
    if !is_set {
        tracing::warn!(operation = %id, "cannot change the expiry of a recorded redirect");
    }
    is_set
}
