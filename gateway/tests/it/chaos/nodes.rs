//! The processes that serve the clients, the links from them to the stores and the upstream, and their faults.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use oncekey_testkit::{
    Client, CloseMode, CountingUpstream, FaultProxy, Process, TEST_TIMEOUT, TempDir, TestRequest, children,
    free_address, scratch_dir, wait_until,
};
use rustix::process::{Signal, kill_process};
use tokio::time::{sleep, timeout};

use super::history::{History, Seen};
use super::stores::Store;
use super::{RECOVERY_TIME, SETTLING_TIME, fault_duration};
use crate::command::{ADMIN_TOKEN, ANY_STORE, SCOPE, authorized};
use crate::exactly_once::Sql;
use crate::exactly_once::application::{Example, SUPERVISOR};

pub(super) const NODES: usize = 3;

pub(super) const RECORD_TIMEOUT: Duration = Duration::from_secs(2);

/// The timeouts are short enough for faults to exceed them.
const SETTINGS: &str = "node_lease = '2s'\nstore_timeout = '2s'\nshutdown_timeout = '3s'\nsweep.interval = '1s'\n\
    start_timeout = '10m'\ndefaults.duplicate_wait = '2s'\ndefaults.upstream_timeout = '8s'\n\
    defaults.max_attempts = 100";

/// A route whose `response_timeout` most orders outlast.
pub(super) const LONG_ORDERS: &str = "/long-orders";

/// Keeps each order's transaction open for a while, so that faults interrupt it.
const DELAY_ORDERS: &str = "CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql \
    AS 'BEGIN PERFORM pg_sleep(random() * 0.3); RETURN NULL; END'; \
    CREATE TRIGGER delay AFTER INSERT ON orders EXECUTE FUNCTION delay()";

/// The IDs of each key's executions. For an application, these are the rows that it committed.
pub(super) type Ledger = BTreeMap<String, Vec<String>>;

/// What the clients call.
#[derive(Clone, Copy)]
pub(super) enum Service {
    /// Gateways in front of an upstream that counts executions.
    Gateways,
    /// Gateways in front of the FastAPI example.
    TransactionalRoute,
    /// Instances of an example, without a gateway.
    Instances(Example),
}

impl Service {
    /// Returns whether the clients call an at-most-once route of the Python package.
    pub(super) fn is_at_most_once_application(self) -> bool {
        matches!(self, Self::Instances(example) if example.is_at_most_once())
    }

    /// Returns whether the clients call a resumable route of the Python package.
    pub(super) fn is_resumable_application(self) -> bool {
        matches!(self, Self::Instances(example) if example.is_resumable())
    }
}

pub(super) struct Deployment {
    /// The nodes that clients call, followed by the application behind them, if any.
    nodes: Vec<Node>,
    /// The URL of the store, without faulty links.
    store_url: String,
    upstream: CountingUpstream,
    example: Option<Example>,
    _directory: TempDir,
}

struct Node {
    program: Program,
    links: Vec<FaultProxy>,
}

struct Program {
    command: Box<dyn Fn() -> Command>,
    process: Process,
    address: SocketAddr,
    /// `None` for an application.
    admin: Option<SocketAddr>,
    has_workers: bool,
}

#[derive(Clone, Copy, Debug)]
enum ProcessFault {
    Kill,
    Pause,
    Restart,
    Reload,
}

#[derive(Clone, Copy, Debug)]
enum LinkFault {
    Delay,
    Cut,
    /// Nothing gets through, and everything arrives late afterwards.
    BlackHole,
    /// Requests get through, and their replies never do.
    LoseReplies,
    /// The open connections never deliver anything again, as when a firewall forgets them.
    Silence,
}

impl Deployment {
    pub(super) async fn start(service: Service, stores: &[Arc<dyn Store>], settings: &str) -> Self {
        let example = match service {
            Service::Gateways => None,
            Service::TransactionalRoute => Some(Example::FastApiInWorker),
            Service::Instances(example) => Some(example),
        };
        let (store_url, upstream) = (stores[0].url(&stores[0].servers()), CountingUpstream::start().await);
        let (directory, mut nodes) = (scratch_dir().expect("create directory"), Vec::new());
        let application = free_address().expect("allocate port");
        for index in 0..NODES {
            let file = directory.path().join(format!("{index}.toml"));
            let settings = format!("{SETTINGS}\n{settings}\n");
            nodes.push(match service {
                Service::Gateways => {
                    let routes = format!("[[route]]\n[[route]]\npath = '{LONG_ORDERS}'\nresponse_timeout = '50ms'\n");
                    Node::gateway(stores, upstream.address(), file, &(settings + &routes)).await
                }
                Service::TransactionalRoute => {
                    Node::gateway(stores, application, file, &(settings + &Example::FastApi.read("oncekey.toml"))).await
                }
                Service::Instances(example) => {
                    if index == 0 {
                        example.migrate(&store_url).await;
                    }
                    let variables = &[("LEASE_SECONDS", "2")];
                    Node::application(stores, example, free_address().expect("allocate port"), variables).await
                }
            });
        }
        if let Service::TransactionalRoute = service {
            // The application contacts its gateway only to look up an order, which these clients never do.
            let variables = &[("GATEWAY_URL", "http://gateway.invalid")];
            nodes.push(Node::application(stores, Example::FastApiInWorker, application, variables).await);
        }
        for node in &nodes {
            wait_until("a node to start", async || node.program.is_serving().await.then_some(())).await;
        }
        if example.is_some() {
            Sql::connect(&store_url).await.execute(DELAY_ORDERS).await;
        }
        Self { nodes, store_url, upstream, example, _directory: directory }
    }

    /// Returns the address and the admin address of each node that clients call.
    pub(super) fn addresses(&self) -> impl Iterator<Item = (SocketAddr, Option<SocketAddr>)> {
        self.nodes[..NODES].iter().map(|node| (node.program.address, node.program.admin))
    }

    /// Injects faults into every process and link until `is_over`, and repairs them.
    pub(super) async fn inject_faults(&mut self, history: &History, rng: &mut Rng, is_over: &Cell<bool>) {
        let nodes = self.nodes.iter_mut().enumerate().map(|(index, Node { program, links })| {
            let (mut process_rng, mut link_rng) = (rng.fork(), rng.fork());
            // An application's connections belong to its driver, which need not notice silence.
            let link_faults = [LinkFault::Delay, LinkFault::Cut, LinkFault::BlackHole, LinkFault::LoseReplies];
            let link_faults: Vec<_> =
                link_faults.into_iter().chain(program.admin.map(|_| LinkFault::Silence)).collect();
            let process_faults = [ProcessFault::Kill, ProcessFault::Pause, ProcessFault::Restart, ProcessFault::Reload];
            let process_faults = async move {
                let faults = &process_faults[..if program.admin.is_some() { 4 } else { 2 }];
                while let Some((fault, duration)) = next_fault(faults, &mut process_rng, is_over).await {
                    history.note_fault(&format!("node {index}"), fault, duration);
                    program.inject(fault, duration).await;
                }
            };
            let link_faults = async move {
                while let Some((fault, duration)) = next_fault(&link_faults, &mut link_rng, is_over).await {
                    let first = link_rng.usize(..links.len());
                    let chosen: Vec<_> =
                        (0..links.len()).filter(|&link| link == first || link_rng.u8(..3) > 0).collect();
                    history.note_fault(&format!("links {chosen:?} of node {index}"), fault, duration);
                    join_all(chosen.iter().map(|&link| fault.inject(&links[link], duration))).await;
                }
            };
            async { tokio::join!(process_faults, link_faults) }
        });
        join_all(nodes).await;
    }

    /// Returns whether the nodes have the route [`LONG_ORDERS`]. The example applications have no such path.
    pub(super) const fn has_polls(&self) -> bool {
        self.example.is_none()
    }

    /// Describes the nodes that have not served a new order within [`RECOVERY_TIME`].
    pub(super) async fn wait_for_recovery(&self, history: &History) -> Vec<String> {
        let start = history.now();
        let mut slow_nodes: Vec<_> = (0..NODES).collect();
        let have_recovered = async || {
            let log = history.log();
            let events = log.keys.values().flatten().filter(|event| event.time.start >= start);
            let served = events.filter(|event| matches!(event.seen, Seen::Created { is_replay: false, .. }));
            slow_nodes.retain(|&node| !served.clone().any(|event| event.node == node));
            slow_nodes.is_empty()
        };
        history.clock.wait_at_most(RECOVERY_TIME, have_recovered).await;
        let mut log = history.log();
        log.slowest_recovery = log.slowest_recovery.max(history.now().saturating_sub(start));
        let describe = |node: usize| {
            let lines = self.nodes[node].program.process.stderr().all();
            let last_lines = lines[lines.len().saturating_sub(10)..].join("\n  ");
            format!("node {node} did not recover from {start:.3?} on. Its log ends with:\n  {last_lines}")
        };
        slow_nodes.into_iter().map(describe).collect()
    }

    /// Returns the keys whose records are still `processing` after [`SETTLING_TIME`]. An application has
    /// no admin API, so only a retry shows that one of its keys is blocked.
    pub(super) async fn wait_for_records_to_end(&self, history: &History) -> Vec<String> {
        let mut blocked = Vec::new();
        let have_ended = async || {
            let mut keys = Vec::new();
            for admin in self.nodes.iter().filter_map(|node| node.program.admin) {
                let request = authorized(&TestRequest::get("/api/v1/records?state=processing&limit=1000"));
                // A node that is still starting does not answer in JSON.
                let response = Client::new(admin).call(&request).await.ok().filter(|response| response.status == 200);
                let listing = response.map(|response| response.json());
                let Some(records) = listing.as_ref().and_then(|listing| listing["records"].as_array()) else {
                    continue;
                };
                keys.extend(records.iter().filter_map(|record| record["key"].as_str().map(str::to_owned)));
            }
            blocked = keys;
            blocked.is_empty()
        };
        history.clock.wait_at_most(SETTLING_TIME, have_ended).await;
        blocked
    }

    pub(super) async fn ledger(&self) -> Ledger {
        let executions: Vec<(String, String)> = if let Some(example) = self.example {
            let select = format!("SELECT {}, order_id::text FROM orders", example.sku());
            let rows =
                Sql::connect(&self.store_url).await.client.query_typed(&select, &[]).await.expect("read the orders");
            rows.iter().map(|row| (row.get(0), row.get(1))).collect()
        } else {
            self.upstream.requests().into_iter().map(|request| (request.key, request.serial.to_string())).collect()
        };
        let mut ledger = Ledger::new();
        for (key, id) in executions {
            ledger.entry(key).or_default().push(id);
        }
        ledger
    }
}

/// Waits for a while and chooses a fault, unless the round ends first.
async fn next_fault<F: Copy>(faults: &[F], rng: &mut Rng, is_over: &Cell<bool>) -> Option<(F, Duration)> {
    let round_ends = async {
        while !is_over.get() {
            sleep(Duration::from_millis(250)).await;
        }
    };
    let _ = timeout(Duration::from_millis(rng.u64(..14_000)), round_ends).await;
    (!is_over.get()).then(|| (faults[rng.usize(..faults.len())], fault_duration(rng)))
}

/// Adds a link to each server of a store, and returns the store's URL through them.
async fn link(store: &dyn Store, links: &mut Vec<FaultProxy>) -> String {
    let new_links = join_all(store.servers().into_iter().map(FaultProxy::start)).await;
    let url = store.url(&new_links.iter().map(FaultProxy::address).collect::<Vec<_>>());
    links.extend(new_links);
    url
}

impl Node {
    async fn gateway(
        stores: &[Arc<dyn Store>],
        upstream: SocketAddr,
        file: std::path::PathBuf,
        settings: &str,
    ) -> Self {
        let mut links = vec![FaultProxy::start(upstream).await];
        let [address, admin] = [(); 2].map(|()| free_address().expect("allocate port"));
        let mut own_settings = vec![
            format!("listen = '{address}'\nadmin.listen = '{admin}'\nupstream = '{}'", links[0].url()),
            format!("defaults.record_timeout = '{RECORD_TIMEOUT:?}'"),
        ];
        for (name, store) in ["store", "redis_lock"].into_iter().zip(stores) {
            own_settings.push(format!("{name} = '{}'", link(&**store, &mut links).await));
        }
        std::fs::write(&file, format!("{}\n{settings}", own_settings.join("\n"))).expect("write file");
        let command = move || {
            let mut command = crate::command::oncekey();
            command.arg("serve").arg("--config").arg(&file).envs([SCOPE, ADMIN_TOKEN, ANY_STORE]);
            command
        };
        Self { program: Program::start(command, address, Some(admin)), links }
    }

    async fn application(
        stores: &[Arc<dyn Store>],
        example: Example,
        address: SocketAddr,
        variables: &'static [(&str, &str)],
    ) -> Self {
        let mut links = Vec::new();
        let database = link(&*stores[0], &mut links).await;
        Self { program: Program::start(move || example.command(address, &database, variables), address, None), links }
    }
}

impl Program {
    fn start(command: impl Fn() -> Command + 'static, address: SocketAddr, admin: Option<SocketAddr>) -> Self {
        let has_workers = command().get_args().any(|argument| argument == "gunicorn" || argument == SUPERVISOR);
        let process = Process::start(&mut command()).expect("start a node");
        Self { command: Box::new(command), process, address, admin, has_workers }
    }

    async fn is_serving(&self) -> bool {
        let (client, request) = (Client::new(self.admin.unwrap_or(self.address)), TestRequest::get("/readyz"));
        let response = timeout(Duration::from_secs(1), client.call(&request)).await;
        matches!(response, Ok(Ok(response)) if !response.status.is_server_error())
    }

    async fn inject(&mut self, fault: ProcessFault, duration: Duration) {
        match fault {
            // gunicorn and the supervisor replace a killed worker themselves.
            ProcessFault::Kill if self.has_workers => drop(self.process.kill9_children()),
            ProcessFault::Kill | ProcessFault::Restart => {
                assert!(self.process.signal(Signal::CONT).is_ok(), "a node exited: {:?}", self.process.stderr().all());
                self.signal(if matches!(fault, ProcessFault::Kill) { Signal::KILL } else { Signal::TERM });
                self.process.wait_for_exit(TEST_TIMEOUT).await.expect("the node should exit");
                sleep(duration).await;
                self.process = Process::start(&mut (self.command)()).expect("restart a node");
            }
            ProcessFault::Pause => {
                self.signal(Signal::STOP);
                sleep(duration).await;
                self.signal(Signal::CONT);
            }
            ProcessFault::Reload if self.is_serving().await => self.signal(Signal::HUP),
            ProcessFault::Reload => {}
        }
    }

    /// Signals the process and its workers. It may have exited, which fails the next check.
    fn signal(&mut self, signal: Signal) {
        if self.process.signal(signal).is_ok() {
            for worker in children(self.process.id()).unwrap_or_default() {
                let _ = kill_process(worker, signal);
            }
        }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.process.kill9_with_children();
    }
}

impl LinkFault {
    async fn inject(self, link: &FaultProxy, duration: Duration) {
        match self {
            Self::Delay => link.delay(duration / 10),
            Self::BlackHole => link.hold(),
            Self::LoseReplies => link.hold_responses(),
            Self::Cut => return link.cut(CloseMode::Rst),
            Self::Silence => return link.silence(),
        }
        sleep(duration).await;
        if let Self::LoseReplies = self {
            link.cut(CloseMode::Fin);
        }
        link.release();
    }
}
