//! A PostgreSQL proxy that counts statements and round trips, and cuts connections just before or after a commit.
//!
//! It supports simple queries such as `COMMIT`, and extended-protocol statements that autocommit at
//! `Sync`. It does not support TLS.
//!
//! A PostgreSQL message is a type byte, a four-byte length and a payload. The server ends its response
//! to each `Query` or `Sync` message with `ReadyForQuery`.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

use crate::loopback::Server;
use crate::wait::wait_for_count;

// Types of client messages.
const PARSE: u8 = b'P';
const BIND: u8 = b'B';
const QUERY: u8 = b'Q';
const SYNC: u8 = b'S';

// Types of server messages.
const COMMAND_COMPLETE: u8 = b'C';
const ERROR_RESPONSE: u8 = b'E';
const READY_FOR_QUERY: u8 = b'Z';

/// When to cut a connection, relative to a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutPoint {
    /// The server executes the statement but never commits it.
    BeforeCommit,
    /// The server commits, but the client gets no acknowledgement.
    AfterCommit,
}

/// A loopback proxy that injects faults around commits. Dropping it closes all its connections.
#[derive(Debug)]
pub struct CommitFaultProxy {
    shared: Arc<Shared>,
    server: Server,
}

#[derive(Debug)]
struct Shared {
    target: SocketAddr,
    rules: Mutex<Vec<Rule>>,
    statements: Mutex<HashMap<String, u64>>,
    parsed: Mutex<HashMap<String, u64>>,
    round_trips: AtomicU64,
    cuts: watch::Sender<u32>,
}

#[derive(Debug)]
struct Rule {
    pattern: &'static str,
    period: u32,
    matches: u32,
    at: CutPoint,
}

impl CommitFaultProxy {
    /// Starts a proxy to a server or pooler on a free port.
    ///
    /// # Panics
    /// If binding a loopback port fails.
    pub async fn start(target: SocketAddr) -> Self {
        let shared = Arc::new(Shared {
            target,
            rules: Mutex::default(),
            statements: Mutex::default(),
            parsed: Mutex::default(),
            round_trips: AtomicU64::new(0),
            cuts: watch::Sender::new(0),
        });
        let server = Server::start(&shared, connect);
        Self { server: server.await.expect("a loopback port should be free"), shared }
    }

    /// Returns the URL of a database through this proxy.
    pub fn url(&self, database: &str) -> String {
        format!("{}?sslmode=disable", super::PostgresServer::url_at(self.server.address, database))
    }

    /// Cuts the connection on one in every `period` statements that contain `pattern`.
    pub fn cut_every(&self, period: u32, pattern: &'static str, at: CutPoint) {
        self.shared.rules.lock().push(Rule { pattern, period, matches: 0, at });
    }

    /// Stops cutting connections.
    pub fn clear_faults(&self) {
        self.shared.rules.lock().clear();
    }

    /// Returns the number of connections cut so far.
    pub fn cuts(&self) -> u32 {
        *self.shared.cuts.borrow()
    }

    /// Waits until at least `cuts` connections have been cut.
    ///
    /// # Panics
    /// After [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
    pub async fn wait_for_cuts(&self, cuts: u32) {
        wait_for_count(&self.shared.cuts, cuts, "cuts").await;
    }

    /// Returns the number of executed statements that contain `pattern`. An empty pattern matches all.
    pub fn statements(&self, pattern: &str) -> u64 {
        total(&self.shared.statements, pattern)
    }

    /// Returns the number of requests that were sent while no response was outstanding. A pipeline counts once.
    pub fn round_trips(&self) -> u64 {
        self.shared.round_trips.load(Ordering::Relaxed)
    }

    /// Returns the number of `Parse` messages that contain `pattern`. A prepared statement counts once.
    pub fn parsed(&self, pattern: &str) -> u64 {
        total(&self.shared.parsed, pattern)
    }
}

fn total(counts: &Mutex<HashMap<String, u64>>, pattern: &str) -> u64 {
    counts.lock().iter().filter(|(text, _)| text.contains(pattern)).map(|(_, count)| count).sum()
}

impl Shared {
    /// Counts a statement and decides whether to cut its connection.
    fn on_statement(&self, statement: &str) -> Option<CutPoint> {
        *self.statements.lock().entry(statement.to_owned()).or_default() += 1;
        let mut rules = self.rules.lock();
        let rule = rules.iter_mut().find(|rule| statement.contains(rule.pattern))?;
        rule.matches += 1;
        (rule.matches % rule.period == 0).then_some(rule.at)
    }
}

async fn connect(client: TcpStream, shared: Arc<Shared>) {
    if let Ok(server) = TcpStream::connect(shared.target).await {
        for stream in [&client, &server] {
            let _ = stream.set_nodelay(true);
        }
        let mut session = Session {
            client,
            shared,
            startup_seen: false,
            pending_responses: 1,
            planned_cut: None,
            stop_reading: false,
            prepared: HashMap::new(),
        };
        // Both connections close afterwards. The client sees a reset if this was a cut.
        if session.relay(server).await.is_ok_and(|cut| cut) {
            let _ = session.client.set_zero_linger();
            session.shared.cuts.send_modify(|cuts| *cuts += 1);
        }
    } else {
        let _ = client.set_zero_linger();
    }
}

/// One connection through the proxy.
struct Session {
    client: TcpStream,
    shared: Arc<Shared>,
    /// Whether the startup message, which has no type byte, was received.
    startup_seen: bool,
    /// Number of outstanding `ReadyForQuery` messages, initially one for startup.
    pending_responses: u32,
    planned_cut: Option<PlannedCut>,
    /// Set once the statement that triggers the cut has been fully read.
    stop_reading: bool,
    /// The SQL of each prepared statement by name. The unnamed statement has an empty name.
    prepared: HashMap<String, String>,
}

/// A cut that a statement has triggered.
struct PlannedCut {
    at: CutPoint,
    /// The number of responses to earlier statements that must be forwarded first.
    earlier_responses: u32,
}

impl Session {
    /// Relays messages. Returns `true` at the cut point and `false` if either side closes.
    async fn relay(&mut self, mut server: TcpStream) -> io::Result<bool> {
        let (mut from_client, mut from_server) = (BytesMut::new(), BytesMut::new());
        loop {
            tokio::select! {
                read = self.client.read_buf(&mut from_client), if !self.stop_reading => {
                    if read? == 0 {
                        return Ok(false);
                    }
                    let forward = self.filter_client(&mut from_client);
                    server.write_all(&forward).await?;
                }
                read = server.read_buf(&mut from_server) => {
                    if read? == 0 {
                        return Ok(false);
                    }
                    let (forward, cut) = self.filter_server(&mut from_server);
                    self.client.write_all(&forward).await?;
                    if cut {
                        return Ok(true);
                    }
                }
            }
        }
    }

    /// Consumes complete client messages and returns the bytes to send to the server.
    fn filter_client(&mut self, buffer: &mut BytesMut) -> BytesMut {
        /// Replaces `Sync` to get the results without committing.
        const FLUSH: &[u8] = b"H\0\0\0\x04";
        /// Replaces a simple query such as `COMMIT`, so that the server responds without running it.
        const NOOP_QUERY: &[u8] = b"Q\0\0\0\x0bSELECT\0";
        let mut forward = BytesMut::new();
        while let Some((kind, message)) = take_message(buffer, self.startup_seen) {
            self.startup_seen = true;
            let text = match kind {
                Some(PARSE) => {
                    let [name, text] = first_two_strings(&message);
                    *self.shared.parsed.lock().entry(text.clone()).or_default() += 1;
                    self.prepared.insert(name, text);
                    None
                }
                Some(BIND) => {
                    let [_portal, name] = first_two_strings(&message);
                    self.prepared.get(&name).cloned()
                }
                Some(QUERY) => {
                    let [text, _] = first_two_strings(&message);
                    Some(text)
                }
                _ => None,
            };
            if let Some(at) = text.and_then(|text| self.shared.on_statement(&text)) {
                self.planned_cut = Some(PlannedCut { at, earlier_responses: self.pending_responses });
            }
            let commits = matches!(kind, Some(SYNC | QUERY));
            if commits && self.pending_responses == 0 {
                self.shared.round_trips.fetch_add(1, Ordering::Relaxed);
            }
            self.stop_reading = commits && self.planned_cut.is_some();
            if self.stop_reading && self.planned_cut.as_ref().is_some_and(|cut| cut.at == CutPoint::BeforeCommit) {
                forward.extend_from_slice(if kind == Some(QUERY) { NOOP_QUERY } else { FLUSH });
            } else {
                forward.extend_from_slice(&message);
                self.pending_responses += u32::from(commits);
            }
            if self.stop_reading {
                break;
            }
        }
        forward
    }

    /// Consumes complete server messages. Returns the bytes to send to the client and whether to cut.
    fn filter_server(&mut self, buffer: &mut BytesMut) -> (BytesMut, bool) {
        let mut forward = BytesMut::new();
        while let Some((kind, message)) = take_message(buffer, true) {
            if let Some(PlannedCut { at, earlier_responses: 0 }) = self.planned_cut {
                // This message responds to the statement being cut, so the client must not see it.
                let reached_cut_point = match at {
                    CutPoint::BeforeCommit => matches!(kind, Some(COMMAND_COMPLETE | ERROR_RESPONSE)),
                    CutPoint::AfterCommit => kind == Some(READY_FOR_QUERY),
                };
                if reached_cut_point {
                    return (forward, true);
                }
                continue;
            }
            if kind == Some(READY_FOR_QUERY) {
                self.pending_responses = self.pending_responses.saturating_sub(1);
                if let Some(cut) = &mut self.planned_cut {
                    cut.earlier_responses -= 1;
                }
            }
            forward.extend_from_slice(&message);
        }
        (forward, false)
    }
}

/// Removes one complete message from `buffer`. Returns its type byte, if `has_type`, and all its bytes.
fn take_message(buffer: &mut BytesMut, has_type: bool) -> Option<(Option<u8>, Bytes)> {
    let type_length = usize::from(has_type);
    let length = buffer.get(type_length..type_length + 4)?.get_u32() as usize;
    if buffer.len() < type_length + length {
        return None;
    }
    let message = buffer.split_to(type_length + length).freeze();
    Some((has_type.then(|| message[0]), message))
}

/// Returns the first two strings: name and SQL for `Parse`, portal and statement for `Bind`.
fn first_two_strings(message: &[u8]) -> [String; 2] {
    let payload = &message[5..];
    let mut strings = payload.split(|byte| *byte == 0).map(|text| String::from_utf8_lossy(text).into_owned());
    [strings.next().unwrap_or_default(), strings.next().unwrap_or_default()]
}
