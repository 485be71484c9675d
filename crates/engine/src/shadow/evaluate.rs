//! Evaluates shadow requests using claims in the shadow namespaces.

use http::{HeaderMap, StatusCode};
use oncekey_core::policy::{OnUnknown, RecordingPolicy, ResponseClass};
use oncekey_core::record::{Lifetimes, Origin};
use oncekey_core::response::RecordedBody;
use oncekey_core::{
    EffectiveState, Event, Fingerprint, Identity, Recipe, RecordId, RecordedResponse, Scope, Token, effective_state,
};
use oncekey_store::{Claim, ExpectedRecord, Outcome, RecordSnapshot};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

use super::{ClaimSlot, OTHER_SCOPE, ShadowClaim, ShadowOutcome, ShadowRequest};
use crate::claim::{ClaimOutcome, ClaimPurpose, acquire_claim};
use crate::node::Node;
use crate::recorder::AbandonAction;
use crate::{fault, random};

/// The claim limit for a record that keeps changing.
const MAX_CLAIMS: u32 = 5;

/// Placeholder statuses. Shadow records store no responses and avoid the `unknown` state, which no
/// operator would resolve.
const KNOWN: StatusCode = StatusCode::OK;
const UNKNOWN: StatusCode = StatusCode::GATEWAY_TIMEOUT;

impl<A: Send + 'static> Node<A> {
    /// Makes a shadow claim and reports the outcome. If the claim is granted, reporting waits until
    /// the request finishes.
    pub(super) async fn evaluate_shadow(&self, request: ShadowRequest, slot: &ClaimSlot) {
        let ShadowRequest { identity, origin, policy, fingerprint, refingerprint, on_outcome } = request;
        let report = |predicted| self.report_shadow(identity.namespace(), &policy, &*on_outcome, predicted);
        let fingerprint = match fingerprint.await {
            Ok(fingerprint) => fingerprint,
            Err(code) => return report(ShadowOutcome::Reject(code)),
        };
        let matches_request = |snapshot: &RecordSnapshot| {
            let stored = &snapshot.record.fingerprint;
            if stored.recipe() == fingerprint.recipe() {
                *stored == fingerprint
            } else {
                refingerprint(stored.recipe()) == *stored
            }
        };
        let mut namespace = identity.namespace().shadow();
        if fault::broken("shadow_claims_are_real") {
            namespace = identity.namespace().clone();
        }
        let shadow = identity.with_namespace(namespace);
        let lifetimes = policy.timing.lifetimes(self.settings.lease);
        let mut claim = self.shadow_claim(shadow, fingerprint.clone(), origin.clone(), lifetimes);
        for _ in 0..MAX_CLAIMS {
            let requested_at = self.clock.elapsed();
            match acquire_claim(
                &self.store,
                &self.shadow.recorder,
                claim.clone(),
                ClaimPurpose::Execute,
                self.settings.store_timeout,
            )
            .await
            {
                ClaimOutcome::Granted { attempt } => {
                    let (id, token) = (claim.identity.id(), claim.token);
                    let (namespace, policy) = (identity.namespace().clone(), Arc::clone(&policy));
                    *slot.lock() =
                        Some(ShadowClaim { id, token, namespace, policy, on_outcome: Arc::clone(&on_outcome) });
                    if attempt == 1 {
                        self.track_key_scope(&identity, origin, lifetimes).await;
                    }
                    return;
                }
                ClaimOutcome::Exists(snapshot) => match self.decide_shadow(&snapshot, requested_at, matches_request) {
                    Ok(predicted) => return report(predicted),
                    Err(replaces) => {
                        claim.replaces = Some(replaces);
                        claim.token = Token::from_bytes(random::bits());
                    }
                },
                ClaimOutcome::Unavailable | ClaimOutcome::Lost | ClaimOutcome::Unreadable => {
                    return report(ShadowOutcome::StoreError);
                }
            }
        }
        // The record keeps changing, so other nodes are executing it.
        report(ShadowOutcome::Wait);
    }

    /// Returns the outcome for an existing record, or `Err` if the record can be reclaimed.
    fn decide_shadow(
        &self,
        snapshot: &RecordSnapshot,
        requested_at: Duration,
        matches_request: impl FnOnce(&RecordSnapshot) -> bool,
    ) -> Result<ShadowOutcome, ExpectedRecord> {
        let replaces = |expired| ExpectedRecord { token: snapshot.record.token, state: snapshot.record.state, expired };
        let trusted = self.observe_store_time(snapshot.now, requested_at);
        let state = effective_state(&snapshot.record, snapshot.now, snapshot.owner_alive, trusted);
        if state == EffectiveState::Absent {
            return Err(replaces(true));
        }
        if !matches_request(snapshot) {
            return Ok(ShadowOutcome::Mismatch);
        }
        match state {
            EffectiveState::Queued | EffectiveState::Processing => Ok(ShadowOutcome::Wait),
            EffectiveState::Completed if snapshot.record.response_status != Some(UNKNOWN.as_u16()) => {
                Ok(ShadowOutcome::Replay)
            }
            EffectiveState::Completed | EffectiveState::Unknown => Ok(ShadowOutcome::Unknown),
            EffectiveState::Failed | EffectiveState::Absent => Err(replaces(false)),
        }
    }

    /// Records and reports the outcome of a request that holds the claim.
    pub(super) async fn finish_shadow(&self, claim: ShadowClaim, class: ResponseClass) {
        let ShadowClaim { id, token, namespace, policy, on_outcome } = claim;
        let (predicted, outcome) = match class {
            ResponseClass::Completed | ResponseClass::Declined => (ShadowOutcome::Execute, completed(KNOWN)),
            ResponseClass::Failed => (ShadowOutcome::Fail, failed()),
            // The next retry would have executed again.
            ResponseClass::Unknown if matches!(policy.on_unknown, OnUnknown::Retry) => {
                (ShadowOutcome::Unknown, failed())
            }
            ResponseClass::Unknown => (ShadowOutcome::Unknown, completed(UNKNOWN)),
        };
        let predicted =
            if self.record_shadow(id, token, outcome).await { predicted } else { ShadowOutcome::StoreError };
        self.report_shadow(&namespace, &policy, &*on_outcome, predicted);
    }

    /// Counts a key that was first used in another scope. The first use is stored in a
    /// scope-independent record whose fingerprint is derived from the operation ID.
    async fn track_key_scope(&self, identity: &Identity, origin: Origin, lifetimes: Lifetimes) {
        let route = origin.route.clone();
        let scope = Scope::new("any", "any").expect("a valid scope");
        let key_identity = Identity::new(identity.namespace().shadow_keys(), scope, identity.key().clone());
        let id = *identity.id().as_bytes();
        let mut digest = [0; 32];
        digest[..16].copy_from_slice(&id);
        digest[16..].copy_from_slice(&id);
        let fingerprint = Fingerprint::from_parts(digest, Recipe::default());
        let mut claim = self.shadow_claim(key_identity, fingerprint, origin, lifetimes);
        for _ in 0..MAX_CLAIMS {
            let requested_at = self.clock.elapsed();
            match acquire_claim(
                &self.store,
                &self.shadow.recorder,
                claim.clone(),
                ClaimPurpose::Execute,
                self.settings.store_timeout,
            )
            .await
            {
                ClaimOutcome::Granted { .. } => {
                    self.record_shadow(claim.identity.id(), claim.token, completed(KNOWN)).await;
                    return;
                }
                ClaimOutcome::Exists(snapshot) => {
                    match self.decide_shadow(&snapshot, requested_at, |snapshot| {
                        *snapshot.record.fingerprint.digest() == digest
                    }) {
                        Ok(ShadowOutcome::Mismatch) => {
                            return self.count_shadow(identity.namespace(), &route, OTHER_SCOPE);
                        }
                        Ok(_) => return,
                        Err(replaces) => {
                            claim.replaces = Some(replaces);
                            claim.token = Token::from_bytes(random::bits());
                        }
                    }
                }
                ClaimOutcome::Unavailable | ClaimOutcome::Lost | ClaimOutcome::Unreadable => return,
            }
        }
    }

    fn shadow_claim(
        &self,
        identity: Identity,
        fingerprint: Fingerprint,
        origin: Origin,
        lifetimes: Lifetimes,
    ) -> Claim {
        let token = Token::from_bytes(random::bits());
        Claim { identity, token, owner: self.owner, fingerprint, origin, lifetimes, replaces: None }
    }

    /// Records an outcome and returns whether the call succeeded. On failure, releases the claim in
    /// the background so that it does not become `unknown`.
    async fn record_shadow(&self, id: RecordId, token: Token, outcome: Outcome) -> bool {
        let result = timeout(self.settings.store_timeout, self.store.record_outcome(id, token, outcome)).await;
        let recorded = matches!(result, Ok(Ok(_)));
        if !recorded {
            self.shadow.recorder.abandon_claim(id, token, AbandonAction::Record(Event::Fail));
        }
        recorded
    }
}

fn completed(status: StatusCode) -> Outcome {
    let response =
        RecordedResponse::new(status, &HeaderMap::new(), RecordedBody::NotStored, &RecordingPolicy::default());
    Outcome { event: Event::Complete, response: Some(Arc::new(response)) }
}

const fn failed() -> Outcome {
    Outcome { event: Event::Fail, response: None }
}
