//! Resolves unknown outcomes by probing the upstream (protocol rule E7).
//!
//! A *probe* asks the upstream whether an operation took effect. A "not found" result is trusted only
//! once `probe_settle` has passed since the attempt started, because the request may still be
//! running.
//!
//! The probe runs without a claim. Claiming first would fence off an owner that may still record the
//! real outcome, and would restart that period on every probe. The result is written with
//! compare-and-set:
//!
//! - If the operation took effect, [`Store::resolve`](oncekey_store::Store::resolve) completes the
//!   record only if it is still unknown. The new token fences off later writes.
//! - If the operation is absent, a claim replaces the record only if its token and state are
//!   unchanged. One node therefore executes, and an outcome recorded in the meantime wins. The
//!   previous owner is fenced off and checks its claim before it sends anything.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use oncekey_core::RecordedResponse;
use oncekey_store::{ExpectedRecord, Resolution, ResolveResult, StoreError, fault};
use tokio::time::timeout;

use super::context::Context;
use crate::call::{Call, ProbeResult, SharedOutcome};
use crate::random;

/// How many times to send the write that records a probe's response.
const MAX_WRITE_ATTEMPTS: u32 = 2;

/// Probes the upstream and records the outcome if the operation took effect. `may_execute` is
/// whether a "not found" result can be trusted.
///
/// Returns `Break` with the outcome for all calls, or `Continue` if the leader should claim again.
/// `Continue` holds the record to replace, or `None` if the record must be read again.
pub(super) async fn run<A>(
    cx: &Context<A>,
    call: &Call<A>,
    expected: ExpectedRecord,
    may_execute: bool,
) -> ControlFlow<SharedOutcome, Option<ExpectedRecord>> {
    let id = cx.id();
    let unknown = Break(SharedOutcome::Unknown { recoverable: true });
    let Some(probe) = &call.probe else {
        tracing::warn!(parent: &cx.span, operation = %id, "the route uses the probe policy but has no probe");
        return Break(SharedOutcome::Unknown { recoverable: false });
    };
    fault::point("before_probe").await;
    let pending = probe.call(call.identity.clone());
    let Some(result) = cx.node.abort.run_until_cancelled(pending).await else { return unknown };
    fault::point("after_probe").await;
    match result {
        ProbeResult::Completed(response) => record_response(cx, response).await,
        ProbeResult::Absent if may_execute || fault::broken("probe_early") => {
            tracing::info!(parent: &cx.span, operation = %id, "probe found no operation; executing again");
            Continue(Some(expected))
        }
        ProbeResult::Absent => {
            tracing::info!(parent: &cx.span, operation = %id, "probe found no operation, but the policy does not allow another attempt now");
            unknown
        }
        ProbeResult::Inconclusive(reason) => {
            tracing::warn!(parent: &cx.span, operation = %id, reason, "probe was inconclusive");
            unknown
        }
    }
}

/// Completes the record with the probe's response. An unacknowledged write is retried once, which
/// is safe because it uses the same token.
async fn record_response<A>(
    cx: &Context<A>,
    response: Arc<RecordedResponse>,
) -> ControlFlow<SharedOutcome, Option<ExpectedRecord>> {
    let id = cx.id();
    let token = random::token();
    for _ in 0..MAX_WRITE_ATTEMPTS {
        let resolution = Resolution::Completed { response: Arc::clone(&response), token };
        match timeout(cx.node.settings.store_timeout, cx.node.store.resolve(id, resolution)).await {
            Ok(Ok(ResolveResult::Done)) => {
                tracing::info!(parent: &cx.span, operation = %id, "recorded outcome from probe");
                fault::point("before_reply").await;
                return Break(SharedOutcome::Replayed { response, waited: false, retryable: false });
            }
            // The record changed during the probe. The next claim reads it again.
            Ok(Ok(ResolveResult::NotUnknown(_))) => return Continue(None),
            // The record was deleted, or the store considers it expired. If this node distrusts the
            // store's clock, it would still see an unknown record, so claiming again would only repeat
            // the probe.
            Ok(Ok(ResolveResult::NotFound)) => {
                return Break(SharedOutcome::Unknown { recoverable: true });
            }
            Ok(Err(StoreError::MayHaveBeenApplied(error))) => {
                tracing::warn!(parent: &cx.span, operation = %id, %error, "probe outcome may not have been recorded");
            }
            Ok(Err(StoreError::Corrupt(error))) => {
                tracing::error!(parent: &cx.span, operation = %id, %error, "cannot read record");
                return Break(SharedOutcome::Unreadable);
            }
            Ok(Err(error)) => {
                tracing::warn!(parent: &cx.span, operation = %id, %error, "cannot record probe outcome");
                break;
            }
            Err(_) => break,
        }
    }
    // The next retry probes again.
    Break(SharedOutcome::StoreUnavailable)
}
