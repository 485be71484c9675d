//! An orders API with its own idempotency layer, which can be given one fault.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::server::{Request, Server, response};

/// The verifier derives its timing from this duration, so the handler has to take time.
const HANDLER_TIME: Duration = Duration::from_millis(60);

/// Lets the runtime's clock advance one millisecond at a time, and only when no task has work to do. The result
/// must be kept until the test ends.
///
/// The verifier disconnects halfway through the handler. In real time, a busy machine may not run the test
/// until both timers have expired, and the disconnect then comes too late to reveal a fault.
pub(crate) fn steady_clock() -> JoinSet<()> {
    const STEP: Duration = Duration::from_millis(1);
    tokio::time::pause();
    // A paused clock jumps to the next timer, so there must always be a near one.
    JoinSet::from_iter([async {
        let mut interval = tokio::time::interval(STEP);
        loop {
            interval.tick().await;
            // Gives the kernel time to deliver what has been sent.
            std::thread::sleep(STEP / 4);
        }
    }])
}

/// Variations that are all legitimate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    /// JSON with a sequential ID and no replay header. Duplicates get 409 and mismatches 422.
    Plain,
    /// Every response, including a replay, has a new request ID and time.
    Volatile,
    Gzip,
    Text,
    RandomIds,
    IdFromKey,
    NoAuthentication,
    /// Rejects requests without `X-Tenant-Id` before anything else.
    RequiresTenant,
    /// Each caller has its own sequence of IDs, and the response does not name the caller.
    SequencePerCaller,
    InProgress(u16),
    /// The first attempt of the first retry gets 429.
    RateLimited,
    /// A disconnect rolls the order back, but its ID stays used.
    RollsBack,
    /// The result of an execution has the status 202.
    AlwaysAccepted,
    /// Any other amount is invalid.
    FixedAmount,
    Constant,
    /// Like `Constant`, with a replay header.
    ConstantMarked,
    /// Only the echoed key and the time vary.
    EchoesKey,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    None,
    Unprotected,
    ForgetsResponses,
    RejectsRetries,
    EmptyReplays,
    NoLock,
    IgnoresBody,
    BodyInKey,
    GlobalKeys,
    CallerInFingerprint,
    DisconnectReleasesKey,
    /// Every third disconnect comes too late to cancel the handler. The others release the key.
    DisconnectUsuallyReleasesKey,
    DisconnectLocksKey,
    PathInKey,
    ReplaysBeforeAuthentication,
}

struct Record {
    fingerprint: String,
    /// `None` while the request is running.
    order: Option<u64>,
}

#[derive(Default)]
struct State {
    records: HashMap<String, Record>,
    sequences: HashMap<String, u64>,
    orders: HashSet<u64>,
    requests: u64,
    disconnects: u64,
}

pub(crate) struct Api {
    style: Style,
    fault: Fault,
    state: Mutex<State>,
}

impl Api {
    pub(crate) async fn start(style: Style, fault: Fault) -> Server {
        let api = Arc::new(Self { style, fault, state: Mutex::default() });
        Server::start(move |request, stream| Arc::clone(&api).handle(request, stream)).await
    }

    async fn handle(self: Arc<Self>, request: Request, mut stream: TcpStream) {
        let response = match self.claim(&request) {
            Ok(order) => self.execute(&request, order, &mut stream).await,
            Err(response) => response,
        };
        let _ = stream.write_all(&response).await;
    }

    fn record_id(&self, request: &Request, caller: &str) -> String {
        let key = request.header("idempotency-key");
        match self.fault {
            Fault::GlobalKeys | Fault::CallerInFingerprint => key.to_owned(),
            Fault::BodyInKey => format!("{caller} {key} {}", request.body),
            Fault::PathInKey => format!("{caller} {key} {}", request.path),
            _ => format!("{caller} {key}"),
        }
    }

    /// Creates an order, or returns the response for a request that is not executed.
    fn claim(&self, request: &Request) -> Result<u64, Vec<u8>> {
        let reject = |status| Err(response(status, "", b"{}"));
        let mut state = self.state.lock();
        state.requests += 1;
        if self.style == Style::RateLimited && state.requests == 3 {
            return Err(response(429, "Retry-After: 1\r\n", b""));
        }
        if request.method == "GET" {
            let order = request.path.trim_start_matches("/orders/").parse().unwrap();
            return reject(if state.orders.contains(&order) { 200 } else { 404 });
        }
        if !request.path.split('?').next().unwrap().trim_end_matches('/').eq_ignore_ascii_case("/orders") {
            return reject(404);
        }
        if self.style == Style::RequiresTenant && request.header("x-tenant-id").is_empty() {
            return reject(400);
        }
        let caller = request.header("authorization");
        if self.style != Style::NoAuthentication && !matches!(caller, "Bearer ann" | "Bearer bob") {
            let stored = state.records.get(&self.record_id(request, "Bearer ann")).and_then(|record| record.order);
            return match stored.filter(|_| self.fault == Fault::ReplaysBeforeAuthentication) {
                Some(order) => Err(self.render(request, order, state.requests, true)),
                None => reject(401),
            };
        }
        if self.style == Style::FixedAmount && !request.body.contains(r#""amount":100,"#) {
            return reject(422);
        }
        let fingerprint = match self.fault {
            Fault::IgnoresBody => String::new(),
            Fault::CallerInFingerprint => format!("{caller} {}", request.body),
            _ => request.body.clone(),
        };
        let id = self.record_id(request, caller);
        if let Some(record) = state.records.get(&id).filter(|_| self.fault != Fault::Unprotected) {
            match (record.order, self.fault) {
                _ if record.fingerprint != fingerprint => return reject(422),
                (None, Fault::NoLock) | (Some(_), Fault::ForgetsResponses) => {}
                (None, _) => return reject(if let Style::InProgress(status) = self.style { status } else { 409 }),
                (Some(_), Fault::RejectsRetries) => return reject(400),
                (Some(_), Fault::EmptyReplays) => return reject(200),
                (Some(order), _) => return Err(self.render(request, order, state.requests, true)),
            }
        }
        state.records.insert(id, Record { fingerprint, order: None });
        let sequence = if self.style == Style::SequencePerCaller { caller } else { "" };
        let sequence = state.sequences.entry(sequence.to_owned()).or_default();
        *sequence += 1;
        let order = match self.style {
            Style::RandomIds => RandomState::new().hash_one(()),
            Style::IdFromKey => u64::from_str_radix(&request.header("idempotency-key")[..8], 16).unwrap(),
            _ => *sequence,
        };
        state.orders.insert(order);
        Ok(order)
    }

    async fn execute(&self, request: &Request, order: u64, stream: &mut TcpStream) -> Vec<u8> {
        let id = self.record_id(request, request.header("authorization"));
        let is_cancellable = self.style == Style::RollsBack
            || matches!(
                self.fault,
                Fault::DisconnectReleasesKey | Fault::DisconnectUsuallyReleasesKey | Fault::DisconnectLocksKey
            );
        tokio::select! {
            biased;
            _ = stream.read_u8(), if is_cancellable => {
                let mut state = self.state.lock();
                state.disconnects += 1;
                if self.fault == Fault::DisconnectUsuallyReleasesKey && state.disconnects.is_multiple_of(3) {
                    state.records.get_mut(&id).unwrap().order = Some(order);
                } else if self.fault != Fault::DisconnectLocksKey {
                    state.records.remove(&id);
                }
                if self.style == Style::RollsBack {
                    state.orders.remove(&order);
                }
                return Vec::new();
            }
            () = tokio::time::sleep(HANDLER_TIME) => {}
        }
        let mut state = self.state.lock();
        state.records.get_mut(&id).unwrap().order = Some(order);
        self.render(request, order, state.requests, false)
    }

    fn render(&self, request: &Request, order: u64, serial: u64, is_replay: bool) -> Vec<u8> {
        let time = format!("2030-01-01T00:00:00.{serial:03}Z");
        let body = match self.style {
            Style::Volatile => format!(r#"{{"order_id":{order},"meta":{{"requestId":{serial},"served":"{time}"}}}}"#),
            Style::Text => format!("order {order} placed at {time}"),
            Style::SequencePerCaller => format!(r#"{{"id":{order}}}"#),
            Style::Constant | Style::ConstantMarked => r#"{"ok":true}"#.to_owned(),
            Style::EchoesKey => format!(r#"{{"id":"{}","time":"{time}"}}"#, request.header("idempotency-key")),
            _ => format!(r#"{{"id":{order},"caller":"{}"}}"#, request.header("authorization")),
        };
        let headers = format!("X-Request-Id: {serial}\r\n");
        match self.style {
            Style::Gzip => response(201, &(headers + "Content-Encoding: gzip\r\n"), &gzip(body.as_bytes())),
            Style::ConstantMarked => response(201, &format!("Idempotency-Replayed: {is_replay}\r\n"), body.as_bytes()),
            Style::AlwaysAccepted => response(202, &headers, body.as_bytes()),
            _ => response(201, &headers, body.as_bytes()),
        }
    }
}

pub(crate) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}
