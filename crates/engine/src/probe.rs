//! Resolves unknown outcomes by probing the upstream (protocol rule E7).
//!
//! The probe runs without a claim. Claiming first would fence off an owner that may still record
//! the real outcome, and would reset the send time on every probe. The result is written with
//! compare-and-set:
//!
//! - If the operation took effect, [`Store::resolve`](oncekey_store::Store::resolve) completes the
//!   record only if it is still unknown. The new token fences off later writes.
//! - If the operation is absent, a claim replaces the record only if its token and state are
//!   unchanged. One node therefore executes, and an outcome recorded in the meantime wins. The
//!   previous owner is fenced off and checks its claim before it sends anything.

use std::sync::Arc;

use oncekey_core::{RecordedResponse, State, Token};
use oncekey_store::{ExpectedRecord, Resolution, ResolveResult, StoreError};
use tokio::time::timeout;

use crate::call::ProbeResult;
use crate::leader::Leader;
use crate::single_flight::SharedOutcome;
use crate::{fault, random};

pub(crate) enum ProbeOutcome {
    Reply(SharedOutcome),
    /// Nothing was executed: the record may be taken over.
    Absent,
    /// The record changed during the probe and must be read again.
    Changed,
}

impl<A: Send + 'static> Leader<A> {
    /// Probes the upstream and records the outcome if the operation took effect. `may_execute` is
    /// whether a "not found" result can be trusted.
    pub(crate) async fn probe_upstream(&self, may_execute: bool) -> ProbeOutcome {
        let id = self.guard.id;
        let unknown = ProbeOutcome::Reply(SharedOutcome::Unknown { recoverable: true });
        let Some(probe) = self.call().probe.clone() else {
            tracing::warn!(parent: &self.span, operation = %id, "the route uses the probe policy but has no probe");
            return ProbeOutcome::Reply(SharedOutcome::Unknown { recoverable: false });
        };
        fault::point("before_probe").await;
        let pending = probe.call(self.call().identity.clone());
        let Some(result) = self.node.abort.run_until_cancelled(pending).await else { return unknown };
        fault::point("after_probe").await;
        match result {
            ProbeResult::Completed(response) => self.record_probe_response(response).await,
            ProbeResult::Absent if may_execute || fault::broken("probe_early") => {
                tracing::info!(parent: &self.span, operation = %id, "probe found no operation; executing again");
                ProbeOutcome::Absent
            }
            ProbeResult::Absent => {
                tracing::info!(parent: &self.span, operation = %id, "probe found no operation, but the policy does not allow another attempt now");
                unknown
            }
            ProbeResult::Inconclusive(reason) => {
                tracing::warn!(parent: &self.span, operation = %id, reason, "probe was inconclusive");
                unknown
            }
        }
    }

    /// An ambiguous write is retried once with the same token, which makes it idempotent.
    async fn record_probe_response(&self, response: Arc<RecordedResponse>) -> ProbeOutcome {
        let id = self.guard.id;
        let token = Token::from_bytes(random::bits());
        for _ in 0..2 {
            let resolution = Resolution::Completed { response: Arc::clone(&response), token };
            match timeout(self.node.settings.store_timeout, self.node.store.resolve(id, resolution)).await {
                Ok(Ok(ResolveResult::Done)) => {
                    tracing::info!(parent: &self.span, operation = %id, "recorded outcome from probe");
                    fault::point("before_reply").await;
                    return ProbeOutcome::Reply(SharedOutcome::Recorded { response, waited: false, retryable: false });
                }
                Ok(Ok(ResolveResult::NotUnknown(_))) => return ProbeOutcome::Changed,
                // The record is gone or has expired by a clock that this node may not trust.
                // Retrying would not help.
                Ok(Ok(ResolveResult::NotFound)) => {
                    return ProbeOutcome::Reply(SharedOutcome::Unknown { recoverable: true });
                }
                Ok(Err(StoreError::MayHaveBeenApplied(error))) => {
                    tracing::warn!(parent: &self.span, operation = %id, %error, "probe outcome may not have been recorded");
                }
                Ok(Err(StoreError::Corrupt(error))) => {
                    tracing::error!(parent: &self.span, operation = %id, %error, "cannot read record");
                    return ProbeOutcome::Reply(SharedOutcome::Unreadable);
                }
                Ok(Err(error)) => {
                    tracing::warn!(parent: &self.span, operation = %id, %error, "cannot record probe outcome");
                    break;
                }
                Err(_) => break,
            }
        }
        // The next retry probes again.
        ProbeOutcome::Reply(SharedOutcome::StoreUnavailable)
    }
}

/// Returns whether replacing this record is a takeover, meaning that its last attempt may have taken effect.
pub(crate) fn is_takeover(expected: &ExpectedRecord) -> bool {
    !expected.expired && matches!(expected.state, State::Processing | State::Unknown)
}
