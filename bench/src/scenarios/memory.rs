//! Measures the gateway's memory use when idle and with many concurrent clients sending large bodies.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{HOST, RETRY_AFTER};
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use oncekey_testkit::{CountingUpstream, MemoryUsage, raise_open_files};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::format::{bytes, integer};
use crate::report::Report;
use crate::server::Server;
use crate::{Result, workspace};

#[derive(Debug)]
struct Config {
    clients: usize,
    idle_time: Duration,
    enforces_limits: bool,
}

/// The configuration for real measurements.
const FULL: Config = Config { clients: 10_000, idle_time: Duration::from_secs(10), enforces_limits: true };

/// The configuration for a smoke test.
const QUICK: Config = Config { clients: 200, idle_time: Duration::from_secs(1), enforces_limits: false };

const MIB: u64 = 1024 * 1024;

/// The largest body that a route accepts by default.
static BODY: [u8; 1024 * 1024] = [b'x'; 1024 * 1024];

/// The memory limit of an idle gateway, in bytes.
const IDLE_LIMIT: u64 = 30_000_000;
/// The default of `max_buffer_size`, the gateway's memory budget for buffered bodies.
const MAX_BUFFER_SIZE: u64 = 256 * MIB;
/// The additional bytes allowed per connection.
const PER_CONNECTION_LIMIT: u64 = 64 * 1024;

/// How many connections are opened at once. Exceeding the gateway's listen backlog of about 1,000 would
/// make the kernel drop connection attempts.
const CONNECT_CONCURRENCY: usize = 256;
const MAX_RETRIES: u64 = 100;
/// Kept small so that 10,000 client socket buffers do not dominate memory use.
const SEND_BUFFER: u32 = 16 * 1024;

#[derive(Debug, Default)]
struct Retries {
    /// The number of responses that told the client to retry later (202 or 503).
    deferred: u64,
    /// The number of connections closed before a response.
    broken: u64,
}

struct Measurement {
    idle: MemoryUsage,
    loaded: MemoryUsage,
    retries: Retries,
    elapsed: Duration,
}

/// Runs the benchmark. Fails if a memory limit is exceeded or an order is not executed exactly once.
pub(crate) async fn run(program: &Path, quick: bool) -> Result<Report> {
    let config = if quick { &QUICK } else { &FULL };
    raise_open_files()?;
    let upstream = CountingUpstream::start().await;
    let store = workspace::data_dir()?;
    let store_url = format!("sqlite:{}", store.path().join("memory.db").display());
    let Server { process: gateway, address } = Server::gateway(program, upstream.address(), &store_url).await?;
    tokio::time::sleep(config.idle_time).await;
    let idle = gateway.memory()?;

    let senders = connect(address, config.clients).await?;
    let start = Instant::now();
    let mut clients = JoinSet::new();
    for (client_index, sender) in senders.into_iter().enumerate() {
        clients.spawn(place_order(address, client_index, sender));
    }
    let mut retries = Retries::default();
    while let Some(result) = clients.join_next().await {
        let Retries { deferred, broken } = result??;
        retries = Retries { deferred: retries.deferred + deferred, broken: retries.broken + broken };
    }
    let measured = Measurement { idle, loaded: gateway.memory()?, retries, elapsed: start.elapsed() };
    let bad_order =
        (0..config.clients).find(|client_index| upstream.executions(&scope(*client_index), &key(*client_index)) != 1);
    if let Some(client_index) = bad_order {
        return Err(format!("{} was not executed exactly once", key(client_index)).into());
    }
    Ok(report(config, &measured))
}

/// Opens all connections before the first request is sent.
async fn connect(address: SocketAddr, clients: usize) -> Result<Vec<Connection>> {
    let semaphore = Arc::new(Semaphore::new(CONNECT_CONCURRENCY));
    let mut opening = JoinSet::new();
    for _ in 0..clients {
        let semaphore = Arc::clone(&semaphore);
        opening.spawn(async move {
            let _permit = semaphore.acquire().await?;
            open(address).await
        });
    }
    let mut connections = Vec::with_capacity(clients);
    while let Some(opened) = opening.join_next().await {
        connections.push(opened??);
    }
    Ok(connections)
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    _driver: JoinSet<hyper::Result<()>>,
}

async fn open(address: SocketAddr) -> Result<Connection> {
    let socket = TcpSocket::new_v4()?;
    socket.set_send_buffer_size(SEND_BUFFER)?;
    let stream: TcpStream = socket.connect(address).await?;
    let (sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
    let mut tasks = JoinSet::new();
    tasks.spawn(driver);
    Ok(Connection { sender, _driver: tasks })
}

fn scope(client_index: usize) -> String {
    format!("acc-{}", client_index % 100)
}

fn key(client_index: usize) -> String {
    format!("order-{client_index}")
}

fn request(client_index: usize) -> Result<Request<Full<Bytes>>> {
    let request = Request::post("/orders").header(HOST, "bench.example");
    let request = request.header("x-account-id", scope(client_index)).header("idempotency-key", key(client_index));
    Ok(request.body(Full::new(Bytes::from_static(&BODY)))?)
}

/// Retries one order with the same key until it succeeds.
async fn place_order(address: SocketAddr, client_index: usize, connection: Connection) -> Result<Retries> {
    let mut retries = Retries::default();
    let mut initial = Some(connection);
    while retries.deferred + retries.broken < MAX_RETRIES {
        let mut connection = match initial.take() {
            Some(connection) => connection,
            None => open(address).await?,
        };
        let mut delay_secs = 1;
        match connection.sender.send_request(request(client_index)?).await {
            Ok(response) if response.status() == StatusCode::CREATED => {
                response.into_body().collect().await?;
                return Ok(retries);
            }
            Ok(response) if [StatusCode::ACCEPTED, StatusCode::SERVICE_UNAVAILABLE].contains(&response.status()) => {
                retries.deferred += 1;
                let retry_after =
                    response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
                delay_secs = retry_after.unwrap_or(delay_secs);
            }
            Ok(response) => return Err(format!("{}: unexpected response: {response:?}", key(client_index)).into()),
            Err(_) => retries.broken += 1,
        }
        drop(connection);
        tokio::time::sleep(Duration::from_secs(delay_secs)).await;
    }
    Err(format!("{} did not succeed after {MAX_RETRIES} attempts", key(client_index)).into())
}

fn report(config: &Config, measured: &Measurement) -> Report {
    let Measurement { idle, loaded, retries: Retries { deferred, broken }, elapsed } = measured;
    let limit = IDLE_LIMIT + MAX_BUFFER_SIZE + PER_CONNECTION_LIMIT * config.clients as u64;
    let row = |resident: u64, limit: u64| format!("{} | {}", bytes(resident as f64), bytes(limit as f64));
    let markdown = format!(
        "All requests executed once within {:.0} s. The clients were asked to retry {} times, and {broken} \
         connections broke.\n\n\
         | Situation | Resident memory | Budget |\n|---|---:|---:|\n\
         | Idle, {} s after startup | {} |\n\
         | Peak with {} concurrent clients, each sending 1 MiB | {} |\n",
        elapsed.as_secs_f64(),
        integer(*deferred as f64),
        config.idle_time.as_secs(),
        row(idle.resident, IDLE_LIMIT),
        integer(config.clients as f64),
        row(loaded.peak, limit),
    );
    let is_exceeded = config.enforces_limits && (idle.resident >= IDLE_LIMIT || loaded.peak >= limit);
    Report::new("memory", markdown).failure(is_exceeded.then(|| "the gateway exceeded a memory budget".to_owned()))
}
