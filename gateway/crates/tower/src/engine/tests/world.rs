//! The state of two nodes, the store, the network and the upstream, and the steps that change it.
//!
//! This stands in for the I/O of `leader`, `writer` and `attempt`. The decisions are the real ones.

use std::time::Duration;

use oncekey_core::policy::ResponseClass;
use oncekey_store::{Cause, ClaimRequest, Event, ExpectedRecord, OwnerId, RecordSnapshot, State, transition};

use super::store::{Hashed, REQUEST, Response, Row, Store, token};
use super::{Flaw, Route};
use crate::engine::NotExecuted;
use crate::engine::call::{Classified, Failure};
use crate::engine::decide::{Decision, DecisionContext, decide, is_running};
use crate::engine::reply::{Replies, Reply};
use crate::engine::settle::{Granted, Settlement, settle, settle_fenced};

/// A claim to be written. A token is the number of its claim.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) struct Intent {
    /// Set once a copy of the claim is in the network.
    token: Option<u8>,
    replaces: Option<(u8, State)>,
    cause: Option<Hashed<Cause>>,
    waited: bool,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) struct Attempt {
    token: u8,
    number: u32,
    earlier_cause: Option<Hashed<Cause>>,
}

/// How an attempt ends.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) enum Ending {
    NotSent,
    Timeout,
    Status(u16),
}

/// What a node's leader does next.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) enum Step {
    #[default]
    Idle,
    Claim(Intent),
    CheckAndSend(Attempt),
    Send(Attempt),
    Await(Attempt),
    Record(Attempt, Ending),
}

/// A write that the store has not acknowledged. It arrives at any later time, or never.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) enum Write {
    Claim(OwnerId, Intent),
    Finish(u8, Hashed<Event>, Option<Response>),
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
pub(super) struct World {
    pub(super) store: Store,
    pub(super) steps: [Step; 2],
    pub(super) restarts: [u8; 2],
    /// Whether the node's lease has lapsed since it began its claim.
    lapsed: [bool; 2],
    pub(super) network: Vec<Write>,
    last_token: u8,
    pub(super) calls: u8,
    pub(super) faults: u8,
    /// The attempts that the upstream is working on, and those that took effect.
    pub(super) executing: Vec<u8>,
    pub(super) effects: Vec<u8>,
    /// The distinct responses that clients were given as final.
    pub(super) responses: Vec<Response>,
}

/// # Nodes
impl World {
    pub(super) fn owner(&self, node: usize) -> OwnerId {
        OwnerId::from_bytes([u8::try_from(node).unwrap() + 2 * self.restarts[node]; 16])
    }

    pub(super) fn advance(&mut self, route: &Route, node: usize) {
        let step = self.steps[node];
        self.steps[node] = match step {
            Step::Claim(intent) => self.claim(route, node, intent),
            Step::CheckAndSend(attempt) if !route.has(Flaw::NoLeaseCheck) && !self.is_valid(node, attempt) => {
                Step::Record(attempt, Ending::NotSent)
            }
            Step::CheckAndSend(attempt) if route.has(Flaw::PauseAfterCheck) => Step::Send(attempt),
            Step::CheckAndSend(attempt) | Step::Send(attempt) => {
                self.executing.push(attempt.token);
                Step::Await(attempt)
            }
            Step::Record(attempt, ending) => self.record(route, attempt, ending),
            Step::Idle | Step::Await(_) => step,
        };
    }

    /// Acts on a record that prevented a claim.
    fn on_existing(&mut self, route: &Route, found: &RecordSnapshot, waited: bool) -> Step {
        match decide(found, DecisionContext { mismatch: None, trust_clock: true, waited }, &route.policy) {
            Decision::Reply(reply) => self.reply(&reply),
            Decision::WaitForOwner => Step::Claim(Intent { waited: true, ..Intent::default() }),
            Decision::Reclaim(reclaim) => Step::Claim(Intent {
                token: None,
                replaces: Some((reclaim.expected.token.as_bytes()[0], reclaim.expected.state)),
                cause: reclaim.cause.filter(|_| !route.has(Flaw::ForgetCause)).map(Hashed),
                waited,
            }),
        }
    }

    fn claim(&mut self, route: &Route, node: usize, intent: Intent) -> Step {
        let claim = intent.token.unwrap_or(self.last_token + 1);
        if let Some(number) = self.write_claim(route, self.owner(node), Intent { token: Some(claim), ..intent }) {
            self.last_token = self.last_token.max(claim);
            return Step::CheckAndSend(Attempt { token: claim, number, earlier_cause: intent.cause });
        }
        self.abandon(intent);
        match self.store.read().filter(|found| found.record.token != token(claim)) {
            Some(found) => self.on_existing(route, &found, intent.waited),
            None => Step::Idle,
        }
    }

    /// Sends the write that ends a claim of which a copy may have arrived, or may still arrive.
    fn abandon(&mut self, intent: Intent) {
        let Some(claim) = intent.token else { return };
        let event = intent.cause.map_or(Event::Fail, |cause| Event::Revert(cause.0));
        self.network.push(Write::Finish(claim, Hashed(event), None));
    }

    /// A lapse counts from the first copy of a claim until the request is sent, even if the lease is renewed.
    pub(super) fn note_lapses(&mut self) {
        for (node, lapsed) in self.lapsed.iter_mut().enumerate() {
            let has_claim =
                matches!(self.steps[node], Step::Claim(Intent { token: Some(_), .. }) | Step::CheckAndSend(_));
            *lapsed = has_claim && (*lapsed || self.store.leases[node].is_none());
        }
    }

    /// The check of `Attempt::begin`.
    fn is_valid(&mut self, node: usize, attempt: Attempt) -> bool {
        if !self.lapsed[node] {
            return true;
        }
        self.store.leases[node] = Some(self.owner(node));
        self.store.read().is_some_and(|found| found.record.token == token(attempt.token) && is_running(&found))
    }

    fn record(&mut self, route: &Route, attempt: Attempt, ending: Ending) -> Step {
        let (granted, settlement) = settle_attempt(route, attempt, ending);
        let claim = self.store.row.filter(|_| route.has(Flaw::NoFencing)).map_or(attempt.token, |row| row.token);
        let sent = settlement.sent.as_deref().map(Response::of);
        let recorded = settlement.outcome.response.as_deref().map(Response::of);
        let is_written = self.store.finish(claim, settlement.outcome.event, recorded);
        let Replies { reply, original, is_shared } = if is_written || route.has(Flaw::IgnoreFence) {
            settlement.replies
        } else {
            settle_fenced(&route.policy, granted, settlement, &REQUEST.fingerprint, self.store.read().as_ref())
        };
        // An at-most-once route may give its own caller a response that was not recorded. That is no replay.
        if !is_shared && !route.policy.transactional {
            return Step::Idle;
        }
        if original == Some(ResponseClass::Completed) {
            self.deliver(sent.unwrap());
        }
        self.reply(&reply)
    }

    /// The node's next write gets no acknowledgement. The node sends it again, or gives up.
    pub(super) fn lose_write(&mut self, route: &Route, node: usize, gives_up: bool) -> Option<()> {
        match self.steps[node] {
            Step::Claim(intent) => {
                self.last_token += u8::from(intent.token.is_none());
                let intent = Intent { token: intent.token.or(Some(self.last_token)), ..intent };
                self.network.push(Write::Claim(self.owner(node), Intent { waited: false, ..intent }));
                self.steps[node] = Step::Claim(intent);
                if gives_up {
                    self.abandon(intent);
                }
            }
            Step::Record(attempt, ending) => {
                let (_, Settlement { outcome, .. }) = settle_attempt(route, attempt, ending);
                let response = outcome.response.as_deref().map(Response::of);
                self.network.push(Write::Finish(attempt.token, Hashed(outcome.event), response));
            }
            _ => return None,
        }
        if gives_up {
            self.steps[node] = Step::Idle;
        }
        Some(())
    }

    fn reply(&mut self, reply: &Reply) -> Step {
        if let Reply::Replayed { response, retryable: false, .. } = reply {
            self.deliver(Response::of(response));
        }
        Step::Idle
    }

    fn deliver(&mut self, response: Response) {
        if !self.responses.contains(&response) {
            self.responses.push(response);
        }
    }
}

/// # The store, the upstream and the operator
impl World {
    pub(super) fn arrive(&mut self, route: &Route, index: usize) {
        match self.network.remove(index) {
            Write::Claim(owner, intent) => _ = self.write_claim(route, owner, intent),
            Write::Finish(claim, event, response) => _ = self.store.finish(claim, event.0, response),
        }
    }

    fn write_claim(&mut self, route: &Route, owner: OwnerId, intent: Intent) -> Option<u32> {
        let mut replaces = intent.replaces;
        if route.has(Flaw::NoCompareAndSet) && replaces.is_some() {
            replaces = self.store.row.map(|row| (row.token, row.state));
        }
        self.store.claim(&ClaimRequest {
            token: token(intent.token.unwrap()),
            owner,
            replaces: replaces.map(|(claim, state)| ExpectedRecord { token: token(claim), state, expired: false }),
            cause: intent.cause.map(|cause| cause.0),
            transactional: route.policy.transactional,
            ..REQUEST.clone()
        })
    }

    /// A request takes effect. A transaction commits only under the condition of `oncekey.complete`.
    pub(super) fn commit(&mut self, route: &Route, index: usize) -> Option<()> {
        let claim = self.executing.remove(index);
        if route.policy.transactional {
            let row = self.store.row.as_mut().filter(|row| row.transactional && row.state == State::Processing)?;
            if row.token != claim && !route.has(Flaw::CommitWithoutToken) {
                return None;
            }
            let response = Some(Response { status: 201, body: claim });
            *row = Row { state: State::Completed, response, cause: None, ..*row };
        }
        self.effects.push(claim);
        Some(())
    }

    /// Ends an attempt. The upstream's statuses are truthful, except that an application may send its 201
    /// before it commits. After a timeout or a 502, the request can still take effect.
    pub(super) fn end(&mut self, route: &Route, node: usize, ending: Ending) -> Option<()> {
        let attempt = match (self.steps[node], ending) {
            (Step::CheckAndSend(attempt), Ending::NotSent)
            | (Step::Await(attempt), Ending::Timeout | Ending::Status(502)) => attempt,
            (Step::Await(attempt), Ending::Status(201)) => {
                (route.policy.transactional || self.effects.contains(&attempt.token)).then_some(attempt)?
            }
            (Step::Await(attempt), Ending::Status(_)) if !self.effects.contains(&attempt.token) => {
                self.executing.retain(|claim| *claim != attempt.token);
                attempt
            }
            _ => return None,
        };
        self.steps[node] = Step::Record(attempt, ending);
        Some(())
    }

    /// The operator resolves an unknown record according to the upstream's data.
    pub(super) fn resolve(&mut self, route: &Route) -> Option<()> {
        self.store.sweep();
        let row = self.store.row?;
        let (event, token, response) = if self.effects.is_empty() {
            self.wait_for_upstream(route);
            (Event::ResolveFailed, row.token, None)
        } else {
            (Event::ResolveCompleted, u8::MAX, Some(Response { status: 200, body: 0 }))
        };
        let state = transition(Some(row.state), event, true).ok()?;
        self.store.row = Some(Row { state, token, response, cause: None, ..row });
        Some(())
    }

    /// The operator purges a record that is not running, and whose operation has had no effect.
    pub(super) fn purge(&mut self, route: &Route) -> Option<()> {
        self.store.read().filter(|found| !is_running(found) && self.effects.is_empty())?;
        self.wait_for_upstream(route);
        self.store.row = None;
        self.responses.clear();
        Some(())
    }

    /// An operator frees a key only once the upstream has stopped working on it. A transaction needs no such care.
    fn wait_for_upstream(&mut self, route: &Route) {
        self.executing.retain(|_| route.policy.transactional);
    }
}

fn settle_attempt(route: &Route, attempt: Attempt, ending: Ending) -> (Granted, Settlement) {
    let result = match ending {
        Ending::NotSent => Err(Failure::NotSent(NotExecuted::because(""))),
        Ending::Timeout => Err(Failure::Lost(Cause::Timeout, String::new())),
        Ending::Status(status) => {
            let response = Response { status, body: attempt.token }.recorded();
            let class = route.policy.recording.classify(response.status, false);
            Ok(Classified { class, conclusive: response.status.is_success(), is_in_progress: false, response })
        }
    };
    let granted = Granted {
        token: token(attempt.token),
        number: attempt.number,
        earlier_cause: attempt.earlier_cause.map(|cause| cause.0),
        age: Duration::ZERO,
    };
    (granted, settle(&route.policy, granted, result.as_ref()))
}
