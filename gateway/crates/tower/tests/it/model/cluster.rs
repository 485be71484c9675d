//! Runs steps on real engines and a real store.
//!
//! There are four nodes. Nodes 0 and 1 serve the first namespace, and nodes 2 and 3 the second.
//!
//! Each node has its own runtime with a paused clock, and runs only when the cluster drives it. A
//! slow store therefore causes no timeouts, and dropping the runtime stops a node as `kill -9` would.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use http::StatusCode;
use oncekey_core::{Namespace, OperationId, Recipe};
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use oncekey_store::record::Origin;
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, Clock as _, Filter, ManualClock, RecordSnapshot, Resolution, StoreHandle,
};
use oncekey_testkit::store::{Actions as _, START, advance_time, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::{Call, CallResult, Engine, Handler as _, Settings};
use oncekey_tower::policy::{OnUnknown, Policy, Timing};
use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};

use crate::model::model::{
    MAX_ATTEMPTS, MOVED_BODY, ORIGINAL_BODY, OTHER_BODY, Request, TTL, UNKNOWN_TTL, check_finished,
};
use crate::model::network::{Connection, Network, Sender, SharedNetwork, key_of};
use crate::model::steps::{Action, Key, Pick, Route, Step, Until, Upstream, namespace};

const LEASE: Duration = Duration::from_secs(90);
/// Long enough for a node to retry a store call, or to poll for another node's outcome.
const RETRY_DELAY: Duration = Duration::from_millis(80);
/// More than the number of keys.
const PAGE_SIZE: u32 = 100;

const ALL_NODES: Range<usize> = 0..4;

fn nodes_of(namespace: usize) -> Range<usize> {
    2 * namespace..2 * namespace + 2
}

fn namespace_of(node: usize) -> usize {
    node / 2
}

/// Returns the other node of the same namespace.
fn peer_of(node: usize) -> usize {
    node ^ 1
}

/// Returns a node of the other namespace.
fn counterpart_of(node: usize) -> usize {
    node ^ 2
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encryption {
    Off,
    /// One namespace starts encrypted. The other enables encryption at its first rotation.
    On,
}

/// The store, which all scenarios of a test share.
pub(crate) struct Backend {
    /// One handle for each node. Nodes 0 and 1 serve the first namespace.
    stores: [StoreHandle; 4],
    clock: Arc<ManualClock>,
    runtime: Runtime,
}

impl Backend {
    pub(crate) fn open(open: impl AsyncFn(Namespace, Arc<ManualClock>) -> StoreHandle) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().expect("start runtime");
        let clock = Arc::new(ManualClock::at(START));
        let stores =
            std::array::from_fn(|node| runtime.block_on(open(namespace(namespace_of(node)), Arc::clone(&clock))));
        Self { stores, clock, runtime }
    }

    /// Advances the clock and runs a store call, so that no two calls have the same timestamp.
    fn call<T>(&self, call: impl Future<Output = T>) -> T {
        self.clock.advance(Duration::from_micros(1));
        self.runtime.block_on(call)
    }

    /// Deletes the previous scenario's records. Its leases must expire first, because a running
    /// operation cannot be purged. Nor can a redirect before its next record.
    fn clear(&self) {
        self.clock.advance(2 * LEASE);
        for key in Key::all().rev() {
            let admin = &self.stores[nodes_of(key.namespace).start];
            self.call(admin.purge(key.identity().id())).expect("purge");
        }
    }
}

struct Node {
    engine: Engine,
    connection: Arc<Connection>,
    runtime: Runtime,
}

pub(crate) struct Cluster<'a> {
    backend: &'a Backend,
    nodes: Vec<Node>,
    /// The nodes that the current step can wake.
    active: Range<usize>,
    network: SharedNetwork,
    encryption: Encryption,
    /// The number of each namespace's encryption key.
    encryption_keys: [Option<u32>; 2],
}

impl<'a> Cluster<'a> {
    pub(crate) fn start(backend: &'a Backend, encryption: Encryption) -> Self {
        backend.clear();
        let network = Arc::new(Mutex::new(Network::new(Arc::clone(&backend.clock))));
        let encryption_keys = [(encryption == Encryption::On).then_some(0), None];
        let mut cluster = Self { backend, nodes: Vec::new(), active: ALL_NODES, network, encryption, encryption_keys };
        cluster.nodes = ALL_NODES.map(|node| cluster.start_node(node)).collect();
        cluster.settle();
        cluster
    }

    fn start_node(&self, node: usize) -> Node {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().expect("start runtime");
        let connection = Arc::new(Connection::new(self.open_store(node), Arc::clone(&self.network)));
        // The replay cache may serve a purged response for a moment, which the model does not allow.
        let settings =
            with!(Settings::default(), node_lease = LEASE, replay_cache_ttl = Duration::ZERO, cache_bytes = 0);
        let starting = runtime.spawn(Engine::start(Arc::clone(&connection), self.backend.clock.clone(), settings));
        while !starting.is_finished() {
            run_until_idle(&runtime);
            self.run_store_calls();
        }
        let engine = runtime.block_on(starting).expect("join task").expect("start engine");
        Node { engine, connection, runtime }
    }

    fn open_store(&self, node: usize) -> StoreHandle {
        let store = self.backend.stores[node].clone();
        let Some(newest) = self.encryption_keys[namespace_of(node)] else { return store };
        // Pad each number to 44 characters, which form the Base64 encoding of a 32-byte key.
        let keys: Vec<_> = (0..=newest).rev().map(|number| format!("{number:042}A=")).collect();
        let keys = Keys::parse(keys.iter().map(String::as_str)).expect("valid keys");
        let started_encrypted = namespace_of(node) == 0;
        let plaintext = if started_encrypted { PlaintextPolicy::Reject } else { PlaintextPolicy::Allow };
        store.with_encryption(Arc::new(keys), plaintext)
    }

    /// Returns a node's store without faults, as an operator would use it.
    fn store(&self, node: usize) -> StoreHandle {
        self.nodes[node].connection.store.lock().clone()
    }

    /// Runs a step and everything that follows from it without a delay. Panics on a violation.
    pub(crate) fn run(&mut self, step: Step) {
        let key = step.key;
        let node = nodes_of(key.namespace).start + step.node;
        self.active = match step.action {
            Action::Respond(_) | Action::Deliver(_) | Action::Wait(_) | Action::RotateKey => ALL_NODES,
            _ => nodes_of(key.namespace),
        };
        {
            let mut network = self.network.lock();
            network.upstream = step.upstream;
            network.slow = step.slow;
            network.fault = step.fault;
        }
        let body = if key.is_moved { MOVED_BODY } else { ORIGINAL_BODY };
        match step.action {
            Action::Request => self.send(node, key, body),
            Action::RequestOtherBody => self.send(node, key, OTHER_BODY),
            Action::Duplicates => {
                // Two calls on each of two nodes, so that duplicates meet both within a node and in the
                // store.
                for node in [node, peer_of(node), node, peer_of(node)] {
                    self.send(node, key, body);
                }
            }
            Action::Respond(pick) => drop(take(&mut self.network.lock().held_responses, pick)),
            Action::Deliver(pick) => _ = self.deliver(pick),
            Action::Crash => self.crash(node),
            Action::Wait(until) => self.wait(until),
            Action::Sweep => {
                self.backend.call(self.store(node).sweep(self.backend.clock.now(), PAGE_SIZE)).expect("sweep");
                self.network.lock().changed.extend(Key::all());
            }
            Action::Purge => self.apply(node, &[key.identity().id()], &samples::command(AdminAction::Purge)),
            Action::PurgeScope => self.purge_matching(node, Some(key.scope)),
            Action::PurgeAll => self.purge_matching(node, None),
            Action::ResolveCompleted => {
                let response = self.network.lock().model_for_update(key).new_response(key, None, StatusCode::OK).into();
                self.resolve(node, key, Resolution::Completed { response, token: samples::token() });
            }
            Action::ResolveFailed => self.resolve(node, key, Resolution::Failed),
            Action::AccessFromOtherNamespace => {
                let outsider = counterpart_of(node);
                self.resolve(outsider, key, Resolution::Failed);
                self.apply(outsider, &[key.identity().id()], &samples::command(AdminAction::Purge));
                assert!(self.get(outsider, key).is_none(), "another namespace read {key:?}");
            }
            Action::RotateKey if self.encryption == Encryption::On => self.rotate_key(node),
            Action::RotateKey => {}
        }
        self.settle();
        self.advance_nodes(RETRY_DELAY);
        let [first, moved] = key.chain();
        let found = self.get(node, first);
        self.network.lock().check(moved, |model, now| model.check_linked(found.as_ref(), now));
        self.check_changed_records();
    }

    /// Ends all faults, and checks that no key is stuck.
    pub(crate) fn finish(mut self) {
        self.active = ALL_NODES;
        {
            let mut network = self.network.lock();
            network.upstream = Upstream::Created;
            network.slow = false;
            network.fault = None;
            network.held_responses.clear();
        }
        self.settle();
        while self.deliver(Pick::Oldest) {}
        // Each wait lasts a third of a lease. Live nodes renew their leases in between, while the claims of crashed
        // nodes expire.
        for _ in 0..3 {
            self.wait(Until::Timeouts);
        }
        for key in Key::all() {
            let found = self.get(nodes_of(key.namespace).start, key);
            self.network.lock().check(key, |_, _| check_finished(found.as_ref()));
        }
        self.network.lock().changed.extend(Key::all());
        self.check_changed_records();
    }

    /// Runs the nodes and their store calls until all of them wait for time to pass or for a step.
    fn settle(&self) {
        loop {
            for node in &self.nodes[self.active.clone()] {
                run_until_idle(&node.runtime);
            }
            if !self.run_store_calls() {
                return;
            }
        }
    }

    /// Runs the store calls that are ready, and returns whether there were any.
    fn run_store_calls(&self) -> bool {
        let calls = std::mem::take(&mut self.network.lock().ready);
        let has_calls = !calls.is_empty();
        for call in calls {
            self.backend.call(call);
        }
        has_calls
    }

    fn advance_nodes(&self, duration: Duration) {
        for node in &self.nodes[self.active.clone()] {
            node.runtime.block_on(tokio::time::advance(duration));
        }
        self.settle();
    }

    fn send(&self, node: usize, key: Key, body: u8) {
        let [first, moved] = key.chain();
        let call = new_call(&self.nodes[node].connection, Request { key: first, body });
        let (engine, network) = (self.nodes[node].engine.clone(), Arc::clone(&self.network));
        self.nodes[node].runtime.spawn(async move {
            if let CallResult::Reply(outcome) = engine.run(call).await {
                let mut network = network.lock();
                if body != MOVED_BODY || network.models[&moved].check_reply(body, &outcome).is_err() {
                    network.check(first, |model, _| model.check_reply(body, &outcome));
                }
            }
        });
    }

    /// Delivers one delayed store call or reply. Returns `false` if there is none.
    fn deliver(&self, pick: Pick) -> bool {
        let Some(call) = take(&mut self.network.lock().delayed, pick) else { return false };
        self.backend.call(call);
        self.settle();
        true
    }

    fn crash(&mut self, node: usize) {
        let crashed = self.nodes[node].engine.owner();
        self.nodes[node] = self.start_node(node);
        let mut network = self.network.lock();
        network.crashed.push(crashed);
        network.held_responses.retain(|release| !release.is_closed());
        for model in network.models.values_mut() {
            model.on_owners_lost(|owner| owner == crashed);
        }
    }

    fn wait(&self, until: Until) {
        // Add an irregular 1013 ms, so that waits never add up to the exact moment of an expiry. At
        // that moment, the model and the store could disagree on whether a record has expired.
        let duration = Duration::from_millis(1013)
            + match until {
                Until::Timeouts => LEASE / 3,
                Until::LeasesExpire => LEASE,
                Until::RecordsExpire => TTL,
            };
        let has_delayed_call = !self.network.lock().delayed.is_empty();
        let has_held_response = !self.network.lock().held_responses.is_empty();
        for model in self.network.lock().models.values_mut() {
            if until == Until::RecordsExpire && (model.is_pending() || has_delayed_call || has_held_response) {
                model.unlink();
            }
            model.on_owners_lost(|_| duration > LEASE);
        }
        self.backend.clock.advance(duration);
        if until == Until::LeasesExpire {
            // Sweep now to end the expired claims. Otherwise the next heartbeat would revive them.
            self.backend.call(self.store(0).sweep(self.backend.clock.now(), PAGE_SIZE)).expect("sweep");
        }
        self.advance_nodes(duration);
    }

    fn resolve(&self, node: usize, key: Key, resolution: Resolution) {
        self.apply(node, &[key.identity().id()], &samples::command(AdminAction::Resolve(resolution)));
    }

    fn purge_matching(&self, node: usize, scope: Option<&str>) {
        let filter = Filter { scope: scope.map(str::to_owned), ..Filter::default() };
        let store = self.store(node);
        let page = self.backend.call(store.list(&filter, None, PAGE_SIZE));
        let ids: Vec<_> = page.expect("list").records.iter().map(|listed| listed.record.identity.id()).collect();
        for key in Key::all() {
            let matches = key.namespace == namespace_of(node) && scope.is_none_or(|scope| scope == key.scope);
            if ids.contains(&key.identity().id()) {
                assert!(matches, "a purge in another namespace or scope selected {key:?}");
            }
        }
        self.apply(node, &ids, &AdminCommand { filter: Some(filter), ..samples::command(AdminAction::Purge) });
    }

    fn apply(&self, node: usize, ids: &[OperationId], command: &AdminCommand) {
        let store = self.store(node);
        let results = self.backend.call(store.apply(ids, command)).expect("apply");
        for (key, result) in ids.iter().copied().map(key_of).zip(results) {
            assert!(
                key.namespace == namespace_of(node) || result == ActionResult::NotFound,
                "another namespace found {key:?}"
            );
            if result == ActionResult::Done {
                let mut network = self.network.lock();
                network.changed.insert(key);
                network.model_for_update(key.chain()[1]).unlink();
                network.check(key, |model, now| {
                    model.on_operator_change()?;
                    match &command.action {
                        AdminAction::Resolve(Resolution::Completed { response, .. }) => {
                            model.on_completed(response, now)
                        }
                        AdminAction::Resolve(Resolution::Failed) | AdminAction::Purge => Ok(()),
                    }
                });
            }
        }
    }

    fn rotate_key(&mut self, node: usize) {
        let namespace = namespace_of(node);
        let new_key = self.encryption_keys[namespace].map_or(1, |key| key + 1);
        // A delayed call still uses the old list, so it could not read a record with the new key. A real
        // rotation avoids that by giving every node the key before any of them encrypts with it.
        while self.deliver(Pick::Oldest) {}
        self.encryption_keys[namespace] = Some(new_key);
        for node in [node, peer_of(node)] {
            *self.nodes[node].connection.store.lock() = self.open_store(node);
        }
        self.network.lock().changed.extend(Key::all());
    }

    fn get(&self, node: usize, key: Key) -> Option<RecordSnapshot> {
        self.backend.call(self.store(node).get(key.identity().id())).expect("read record")
    }

    fn check_changed_records(&self) {
        let changed = std::mem::take(&mut self.network.lock().changed);
        for key in changed {
            let found = self.get(nodes_of(key.namespace).start, key);
            self.network.lock().check(key, |model, now| model.check_stored(found.as_ref(), now));
        }
        let mut network = self.network.lock();
        if network.delayed.is_empty() {
            for model in network.models.values_mut() {
                model.on_replies_delivered(self.backend.clock.now());
            }
        }
        assert!(network.violations.is_empty(), "{}", network.violations.join("; "));
    }
}

/// Runs the node's tasks until all of them are blocked. A short sleep does that, because Tokio advances
/// a paused clock only when no task can run.
fn run_until_idle(runtime: &Runtime) {
    runtime.block_on(advance_time(Duration::from_millis(1)));
}

fn take<T>(queue: &mut VecDeque<T>, pick: Pick) -> Option<T> {
    match pick {
        Pick::Oldest => queue.pop_front(),
        Pick::Newest => queue.pop_back(),
    }
}

fn new_call(connection: &Arc<Connection>, request: Request) -> Call {
    let key = request.key;
    let handler = Box::new(Sender(Arc::clone(connection), request));
    Call {
        identity: key.identity(),
        fingerprint: handler.fingerprint(&Recipe::default()),
        host: oncekey_core::fingerprint::Host::Ignored,
        origin: Origin { route: "/orders".into(), method: "POST".into(), path: "/orders".into() },
        policy: Arc::new(with!(
            Policy::default(),
            timing = with!(Timing::default(), ttl = TTL, unknown_ttl = UNKNOWN_TTL),
            on_unknown = if key.route == Route::RetriesUnknown { OnUnknown::Retry } else { OnUnknown::Hold },
            transactional = key.route == Route::Transactional,
            max_attempts = MAX_ATTEMPTS
        )),
        handler,
        timers: Arc::default(),
    }
}
