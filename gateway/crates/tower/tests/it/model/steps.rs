//! The steps of a scenario, and the state machine that generates them.

use oncekey_core::{Identity, Namespace};
use oncekey_testkit::store::samples;
use proptest::prelude::*;
use proptest::sample::select;
use proptest_state_machine::ReferenceStateMachine;

pub(crate) const NAMESPACES: [&str; 2] = ["default", "staging"];

pub(crate) fn namespace(index: usize) -> Namespace {
    NAMESPACES[index].parse().expect("valid namespace")
}

/// Identifies an operation. There are only 24, so that steps often act on the same one.
/// Every namespace and scope uses the same three key strings, which tests their isolation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    /// An index into [`NAMESPACES`].
    pub(crate) namespace: usize,
    pub(crate) scope: &'static str,
    pub(crate) route: Route,
    /// Whether this is the record that follows the key's redirect. Requests for it go to the redirect's location.
    pub(crate) is_moved: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Route {
    HoldsUnknown,
    RetriesUnknown,
    /// The upstream takes effect only by committing its response to the store.
    Transactional,
}

impl Key {
    pub(crate) fn all() -> impl DoubleEndedIterator<Item = Self> {
        let mut keys = Vec::new();
        for namespace in 0..NAMESPACES.len() {
            for scope in ["alice", "bob"] {
                for is_moved in [false, true] {
                    let routes = [Route::HoldsUnknown, Route::RetriesUnknown, Route::Transactional];
                    keys.extend(routes.map(|route| Self { namespace, scope, route, is_moved }));
                }
            }
        }
        keys.into_iter()
    }

    pub(crate) fn identity(self) -> Identity {
        samples::identity(self.scope, &format!("{:?}", self.route))
            .with_namespace(namespace(self.namespace))
            .after_redirects(self.is_moved.into())
    }

    /// Returns the first record of this key, and the one that follows its redirect.
    pub(crate) fn chain(self) -> [Self; 2] {
        [false, true].map(|is_moved| Self { is_moved, ..self })
    }
}

/// An action on `key`, or on its namespace, through one of that namespace's two nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    pub(crate) key: Key,
    pub(crate) node: usize,
    pub(crate) action: Action,
    /// How the upstream treats the requests that reach it during this step.
    pub(crate) upstream: Upstream,
    /// Whether the upstream holds its responses to those requests until [`Action::Respond`].
    pub(crate) slow: bool,
    pub(crate) fault: Option<ScheduledFault>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ScheduledFault {
    pub(crate) fault: Fault,
    /// The number of store calls that succeed before the fault is injected.
    pub(crate) after_calls: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Request,
    /// Reuses the key with another body.
    RequestOtherBody,
    /// Sends two requests to each node at once.
    Duplicates,
    /// Releases a held upstream response.
    Respond(Pick),
    /// Releases a delayed store call or reply.
    Deliver(Pick),
    /// Kills and restarts the node. Its delayed store calls still arrive.
    Crash,
    Wait(Until),
    Sweep,
    Purge,
    PurgeScope,
    PurgeAll,
    ResolveCompleted,
    ResolveFailed,
    /// Tries to read, resolve and purge the record from the other namespace.
    AccessFromOtherNamespace,
    /// Enables encryption or rotates the key. The old keys stay in the list.
    RotateKey,
}

/// Selects which held response or delayed call to release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pick {
    Oldest,
    Newest,
}

/// How far [`Action::Wait`] advances the clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Until {
    /// Store calls time out, and retries become due. Leases are renewed in time.
    Timeouts,
    /// All nodes pause for longer than their leases.
    LeasesExpire,
    /// Settled records expire. Unknown ones need two such waits.
    RecordsExpire,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Upstream {
    /// Takes effect and responds with 201.
    Created,
    /// Takes effect and drops the connection.
    Disconnects,
    /// Takes effect and responds with 307.
    Redirects,
    /// Responds with 307 before any effect or commit, as a router does.
    Moves,
    /// Responds with 401, which releases the key.
    Unauthorized,
    /// Responds with 429, which allows a retry.
    Throttles,
    Unreachable,
}

impl Upstream {
    pub(crate) const fn takes_effect(self) -> bool {
        matches!(self, Self::Created | Self::Disconnects | Self::Redirects)
    }
}

/// A failure of one call from a node to the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The call fails and is not applied.
    Refused,
    /// The call is applied, but the node gets an error.
    ReplyLost,
    /// The call is applied, and its reply is delayed.
    ReplyDelayed,
    /// The call is delayed while the node waits.
    Delayed,
    /// The node gets an error, and the call is delayed, so that later calls overtake it.
    Overtaken,
    /// Like `Overtaken`, but the node's next call is refused, so that it gives up a claim.
    Abandoned,
}

/// What the steps so far have probably left pending. Most bugs need several steps on one key, so
/// the next step prefers to continue that work.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scenario {
    key: Key,
    has_slow_response: bool,
    has_delayed_call: bool,
    has_redirect: bool,
}

impl ReferenceStateMachine for Scenario {
    type State = Self;
    type Transition = Step;

    fn init_state() -> BoxedStrategy<Self> {
        let start = |key| Self { key, has_slow_response: false, has_delayed_call: false, has_redirect: false };
        select(Key::all().collect::<Vec<_>>()).prop_map(start).boxed()
    }

    fn transitions(state: &Self) -> BoxedStrategy<Step> {
        // All numbers below are relative weights.
        let prefer = |is_pending| if is_pending { 12 } else { 1 };
        let action = weighted([
            (40, Action::Request),
            (3, Action::RequestOtherBody),
            (4, Action::Duplicates),
            (prefer(state.has_slow_response), Action::Respond(Pick::Oldest)),
            (2, Action::Respond(Pick::Newest)),
            (prefer(state.has_delayed_call), Action::Deliver(Pick::Oldest)),
            (2, Action::Deliver(Pick::Newest)),
            (2, Action::Crash),
            (2, Action::Wait(Until::Timeouts)),
            (2, Action::Wait(Until::LeasesExpire)),
            (1, Action::Wait(Until::RecordsExpire)),
            (1, Action::Sweep),
            (20, Action::Purge),
            (1, Action::PurgeScope),
            (1, Action::PurgeAll),
            (3, Action::ResolveCompleted),
            (4, Action::ResolveFailed),
            (2, Action::AccessFromOtherNamespace),
            (1, Action::RotateKey),
        ]);
        let [first, moved] = state.key.chain();
        let related = [(80, state.key), (8, first), (10 * prefer(state.has_redirect), moved)];
        let key = weighted(related.into_iter().chain(Key::all().map(|key| (1, key))));
        let upstream = weighted([
            (2, Upstream::Created),
            (2, Upstream::Disconnects),
            (if state.key.is_moved { 1 } else { 2 }, Upstream::Redirects),
            (usize::from(!state.key.is_moved), Upstream::Moves),
            (1, Upstream::Unauthorized),
            (1, Upstream::Throttles),
            (1, Upstream::Unreachable),
        ]);
        let fault = weighted([
            (10, None),
            (1, Some(Fault::Refused)),
            (1, Some(Fault::ReplyLost)),
            (2, Some(Fault::ReplyDelayed)),
            (2, Some(Fault::Delayed)),
            (1, Some(Fault::Overtaken)),
            (1, Some(Fault::Abandoned)),
        ]);
        (key, 0..2_usize, action, upstream, proptest::bool::weighted(0.2), fault, 0..3_u8)
            .prop_map(|(key, node, action, upstream, slow, fault, after_calls)| Step {
                key,
                node,
                action,
                upstream,
                slow,
                fault: fault.map(|fault| ScheduledFault { fault, after_calls }),
            })
            .boxed()
    }

    fn apply(mut state: Self, step: &Step) -> Self {
        state.key = step.key;
        match step.action {
            Action::Request | Action::RequestOtherBody | Action::Duplicates => {
                state.has_redirect = matches!(step.upstream, Upstream::Redirects | Upstream::Moves);
                state.has_slow_response |= step.slow;
                state.has_delayed_call |= step.fault.is_some();
            }
            Action::Respond(_) => state.has_slow_response = false,
            Action::Deliver(_) => state.has_delayed_call = false,
            _ => {}
        }
        state
    }
}

/// Chooses a value by weight, and shrinks towards the first one.
fn weighted<T>(choices: impl IntoIterator<Item = (usize, T)>) -> impl Strategy<Value = T>
where
    T: Copy + std::fmt::Debug + 'static,
{
    select(choices.into_iter().flat_map(|(weight, value)| std::iter::repeat_n(value, weight)).collect::<Vec<_>>())
}
