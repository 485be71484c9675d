//! An exhaustive model check of the guarantees, for one key and two nodes. See `docs/internals/testing.md`.

mod store;
mod world;

use oncekey_store::State;

use crate::policy::{OnUnknown, Policy};

use stateright::{Checker as _, HasDiscoveries, Model, Property};

use self::world::{Ending, Intent, Step, World};

/// The number of client calls in one history.
const CALLS: u8 = 3;

/// A route's settings, and the model of the system that serves it.
struct Route {
    policy: Policy,
    /// The number of faults and operator actions in one history.
    faults: u8,
    flaw: Option<Flaw>,
}

/// A safeguard that a negative control removes from the model.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Flaw {
    NoCompareAndSet,
    NoLeaseCheck,
    /// The lease can expire between its check and the first byte. The real system has this limit.
    PauseAfterCheck,
    NoFencing,
    IgnoreFence,
    ForgetCause,
    CommitWithoutToken,
}

/// The numbers identify a node, except in `Arrive` and `Commit`, where they are positions in a list.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Call(usize),
    Advance(usize),
    End(usize, Ending),
    RenewLease(usize),
    Arrive(usize),
    Commit(usize),
    Sweep,
    ExpireLease(usize),
    Crash(usize),
    LoseWrite { node: usize, gives_up: bool },
    Resolve,
    Purge,
}

impl Action {
    fn is_fault(self) -> bool {
        match self {
            Self::End(_, ending) => ending != Ending::Status(201),
            Self::ExpireLease(_) | Self::Crash(_) | Self::LoseWrite { .. } | Self::Resolve | Self::Purge => true,
            _ => false,
        }
    }
}

impl Route {
    fn at_most_once(on_unknown: OnUnknown) -> Self {
        let policy = Policy { on_unknown, max_attempts: 2, ..Policy::default() };
        Self { policy, faults: 2, flaw: None }
    }

    fn transactional() -> Self {
        let mut route = Self::at_most_once(OnUnknown::Hold);
        route.policy.transactional = true;
        route
    }

    fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}

impl Model for Route {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let mut world = World::default();
        world.store.leases = [Some(world.owner(0)), Some(world.owner(1))];
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        for (node, step) in world.steps.into_iter().enumerate() {
            match step {
                Step::Idle => actions.extend((world.calls < CALLS).then_some(Action::Call(node))),
                Step::Claim(_) | Step::Record(..) => {
                    actions.push(Action::Advance(node));
                    actions.extend([false, true].map(|gives_up| Action::LoseWrite { node, gives_up }));
                }
                Step::CheckAndSend(_) | Step::Send(_) => {
                    actions.extend([Action::Advance(node), Action::End(node, Ending::NotSent)]);
                }
                Step::Await(_) => {
                    actions.push(Action::End(node, Ending::Timeout));
                    actions.extend([201, 401, 422, 429, 502].map(|status| Action::End(node, Ending::Status(status))));
                }
            }
            let has_lease = world.store.leases[node].is_some();
            actions.push(if has_lease { Action::ExpireLease(node) } else { Action::RenewLease(node) });
            actions.push(Action::Crash(node));
        }
        actions.extend((0..world.network.len()).map(Action::Arrive));
        actions.extend((0..world.executing.len()).map(Action::Commit));
        actions.extend([Action::Sweep, Action::Resolve, Action::Purge]);
        actions.retain(|action| world.faults < self.faults || !action.is_fault());
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        world.faults += u8::from(action.is_fault());
        match action {
            Action::Call(node) => {
                world.calls += 1;
                world.steps[node] = Step::Claim(Intent::default());
            }
            Action::Advance(node) => world.advance(self, node),
            Action::End(node, ending) => world.end(self, node, ending)?,
            Action::RenewLease(node) => world.store.leases[node] = Some(world.owner(node)),
            Action::Arrive(index) => world.arrive(self, index),
            Action::Commit(index) => world.commit(self, index)?,
            Action::Sweep => world.store.sweep()?,
            Action::ExpireLease(node) => world.store.leases[node] = None,
            Action::Crash(node) => {
                world.restarts[node] += 1;
                world.steps[node] = Step::Idle;
                world.store.leases[node] = Some(world.owner(node));
            }
            Action::LoseWrite { node, gives_up } => world.lose_write(self, node, gives_up)?,
            Action::Resolve => world.resolve(self)?,
            Action::Purge => world.purge(self)?,
        }
        world.note_lapses();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always("effect_is_never_forgotten", |_, world: &World| {
                world.effects.is_empty() || world.store.row.is_some_and(|row| row.state != State::Failed)
            }),
            Property::always("replays_are_equal", |_, world: &World| world.responses.len() <= 1),
            Property::sometimes("client gets a response", |_, world: &World| !world.responses.is_empty()),
            Property::sometimes("both nodes execute", |_, world: &World| {
                world.steps.iter().all(|step| matches!(step, Step::Await(_)))
            }),
            Property::sometimes("outcome is unknown", |_, world: &World| {
                world.store.row.is_some_and(|row| row.state == State::Unknown)
            }),
        ];
        properties.push(match self.policy.on_unknown {
            OnUnknown::Hold => Property::always("at_most_one_effect", |_, world: &World| world.effects.len() <= 1),
            _ => Property::sometimes("second effect", |_, world: &World| world.effects.len() == 2),
        });
        if self.policy.transactional {
            properties.push(Property::always("effect_commits_with_response", |_, world: &World| {
                let recorded = world.store.row.and_then(|row| row.response);
                let is_effect = |claim| world.effects == [claim];
                let mut successes = recorded.iter().chain(&world.responses).filter(|sent| sent.status == 201);
                let is_recorded =
                    world.store.row.is_some_and(|row| is_effect(row.token) && row.state == State::Completed);
                successes.all(|sent| is_effect(sent.body)) && (world.effects.is_empty() || is_recorded)
            }));
        }
        properties
    }
}

/// Explores every state, and fails with a history if an invariant is violated.
fn check(route: Route) {
    let checker = route.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    eprintln!("explored {} states", checker.unique_state_count());
    checker.assert_properties();
    assert!(checker.is_done());
}

#[test]
fn model_check_hold() {
    check(Route::at_most_once(OnUnknown::Hold));
}

#[test]
fn model_check_retry() {
    check(Route::at_most_once(OnUnknown::Retry));
}

#[test]
fn model_check_transactional() {
    check(Route::transactional());
}

#[test]
fn model_check_finds_each_flaw() {
    let hold = || Route::at_most_once(OnUnknown::Hold);
    let retry = || Route::at_most_once(OnUnknown::Retry);
    let controls = [
        (hold(), Flaw::NoCompareAndSet, "at_most_one_effect"),
        (hold(), Flaw::NoLeaseCheck, "at_most_one_effect"),
        (hold(), Flaw::PauseAfterCheck, "at_most_one_effect"),
        (retry(), Flaw::NoFencing, "effect_is_never_forgotten"),
        (retry(), Flaw::IgnoreFence, "replays_are_equal"),
        (retry(), Flaw::ForgetCause, "effect_is_never_forgotten"),
        (Route::transactional(), Flaw::CommitWithoutToken, "effect_commits_with_response"),
    ];
    for (route, flaw, invariant) in controls {
        let checker = Route { flaw: Some(flaw), faults: 2, ..route }.checker();
        let checker = checker.finish_when(HasDiscoveries::AnyOf([invariant].into())).spawn_bfs().join();
        let history = checker.discovery(invariant).unwrap_or_else(|| panic!("{flaw:?} does not violate {invariant}"));
        eprintln!("{flaw:?} violates {invariant}: {:?}", history.into_actions());
    }
}
