//! Shared connections that open lazily and reconnect after a failure.
//!
//! Statements are pipelined, so a few connections serve all readers in a process. Each statement is
//! its own transaction. A paused process therefore holds no locks, and PgBouncer may route each
//! statement to a different backend. Frequent statements are prepared on direct connections (see
//! `prepared`).
//!
//! A connection can stay open and never answer again. Whatever silenced it has probably silenced the
//! others too, so one timeout *retires* all connections that are open at the time.
//!
//! A server that is only stalled keeps a process for each statement that timed out. So after a timeout, each
//! session asks on its new connection, and sends nothing else while the stall lasts (protocol rule D7).
//!
//! A connection on which the server refuses statements may still serve others, so it is not retired. It stays in use
//! until its replacement is open (see `recovery`).

pub(crate) mod direct;
pub(crate) mod prepared;
pub(crate) mod recovery;
pub(crate) mod tls;

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use oncekey_core::Namespace;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tokio_postgres::config::LoadBalanceHosts;
use tokio_postgres::error::{DbError, Severity};
use tokio_postgres::{AsyncMessage, Client, Config, Connection, NoTls, Row, SimpleQueryMessage, SimpleQueryRow};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_util::task::TaskTracker;

use crate::PostgresOptions;
use crate::connection::prepared::{StatementCache, disable_jit};
use crate::error::PgError;
use crate::types::{Param, PgTimestamp};

/// The time limit for slow statements, such as sweeps and listings.
const SCAN_TIMEOUT: Duration = Duration::from_mins(10);

/// How many times a session asks a stalled server within the configured timeout.
const STALL_CHECKS_PER_TIMEOUT: u32 = 10;

/// Connection settings and background tasks shared by all sessions.
pub(crate) struct Server {
    options: PostgresOptions,
    tasks: TaskTracker,
    /// Connections of earlier generations are retired.
    generation: watch::Sender<u64>,
    /// The index of the host to try first. It moves on when that host fails, so that a hung host delays
    /// only the first attempts.
    preferred_host: AtomicUsize,
}

#[derive(Clone)]
struct OpenConnection {
    client: Arc<Client>,
    generation: u64,
    /// When the first statement since the last reply was sent. Unlike a timer, this outlives a caller
    /// that stops waiting.
    silent_since: Arc<parking_lot::Mutex<Option<Instant>>>,
    /// `None` behind a pooler and in sessions for slow statements.
    prepared: Option<Arc<StatementCache>>,
    /// Counts the server's warnings that a wait for a standby was cancelled (see [`Session::commit`]).
    warnings: Arc<AtomicU64>,
}

/// The result of a statement that has committed.
pub(crate) struct Commit {
    pub(crate) rows: Vec<Row>,
    /// Whether the commit has waited for the synchronous standbys, if it wrote anything and the server has any.
    pub(crate) is_confirmed: bool,
}

/// One connection, which is opened on first use and replaced after a failure.
pub(crate) struct Session {
    server: Arc<Server>,
    connection: Mutex<Option<OpenConnection>>,
    timeout: Option<Duration>,
    /// Whether the session runs only short statements, for which it forces index plans.
    short_queries: bool,
    /// The generation of the session's latest connection. If the server's differs, a statement has timed out since.
    last_generation: AtomicU64,
}

impl Server {
    pub(crate) fn new(options: PostgresOptions) -> Result<Arc<Self>, PgError> {
        // Report an unusable certificate file now, even if the server is unreachable.
        tls::connector(&options)?;
        let is_random = options.hosts[0].get_load_balance_hosts() == LoadBalanceHosts::Random;
        let preferred_host = usize::from(if is_random { RandomState::new().hash_one(()).to_le_bytes()[0] } else { 0 });
        let (generation, preferred_host) = (watch::Sender::new(0), AtomicUsize::new(preferred_host));
        Ok(Arc::new(Self { options, tasks: TaskTracker::new(), generation, preferred_host }))
    }

    pub(crate) fn options(&self) -> &PostgresOptions {
        &self.options
    }

    pub(crate) fn namespace(&self) -> &Namespace {
        &self.options.namespace
    }

    /// Adapts a statement to the store's schema. The comment keeps Pgpool-II from sending a read to a
    /// standby, where a claim that has been taken over could still look valid. `stall.sql` in
    /// `oncekey-core` recognizes our statements by that comment.
    pub(crate) fn qualify(&self, sql: &str) -> String {
        format!("/*NO LOAD BALANCE*/ {}", self.options.schema.qualify(sql))
    }

    pub(crate) fn tasks(&self) -> &TaskTracker {
        &self.tasks
    }

    /// Returns the test clock's time, which statements use instead of the server's.
    pub(crate) fn clock_override(&self) -> Option<PgTimestamp> {
        self.options.clock.as_ref().map(|clock| PgTimestamp(clock.now()))
    }

    fn retire(&self, generation: u64) {
        self.generation.send_modify(|current| *current = (generation + 1).max(*current));
    }

    /// Connects, and waits up to the configured timeout for a stall to end. Failing at once would open a connection
    /// for each request, and would let a request fail open although the stall ends in time.
    ///
    /// Each check uses a new connection, because the address may lead to another server by then.
    async fn connect(&self, session: &Session) -> Result<OpenConnection, PgError> {
        let started = Instant::now();
        loop {
            match self.connect_to_any_host(session).await {
                Err(PgError::Stalled(_)) if started.elapsed() < self.options.timeout => {}
                result => return result,
            }
            sleep(self.options.timeout / STALL_CHECKS_PER_TIMEOUT).await;
        }
    }

    /// Connects to the first host that accepts writes. Each host has its own time limit, which includes
    /// the handshake, because the kernel of a hung server still accepts connections.
    async fn connect_to_any_host(&self, session: &Session) -> Result<OpenConnection, PgError> {
        const TIMED_OUT: PgError = PgError::Other("timed out connecting to PostgreSQL");
        let options = self.options.clone();
        let reread = spawn_blocking(move || (options.reread_hosts(), tls::connector(&options)));
        let (hosts, tls) = reread.await.map_err(|_| PgError::Closed)?;
        let (hosts, tls) = (hosts.as_ref().unwrap_or(&self.options.hosts), tls?);
        let first = self.preferred_host.load(Ordering::Relaxed);
        let mut failure = TIMED_OUT;
        for index in first..first + hosts.len() {
            let host = &hosts[index % hosts.len()];
            let per_host = host.get_connect_timeout().copied().filter(|_| hosts.len() > 1);
            let time_limit = per_host.unwrap_or(Duration::MAX).min(self.options.timeout);
            match timeout(time_limit, self.connect_to(host, tls.clone(), session)).await.unwrap_or(Err(TIMED_OUT)) {
                Ok(connection) => return Ok(connection),
                // Keep the primary's stall as the result. A standby's refusal would otherwise hide it.
                Err(_) if matches!(failure, PgError::Stalled(_)) => {}
                Err(error) => failure = error.while_connecting(),
            }
            self.preferred_host.fetch_max(index + 1, Ordering::Relaxed);
        }
        Err(failure)
    }

    async fn connect_to(
        &self,
        host: &Config,
        tls: Option<MakeRustlsConnect>,
        session: &Session,
    ) -> Result<OpenConnection, PgError> {
        let Session { short_queries, last_generation, .. } = session;
        let warnings = Arc::<AtomicU64>::default();
        let client = if let Some(tls) = tls {
            let (client, connection) = host.connect(tls).await?;
            self.tasks.spawn(drive(connection, warnings.clone()));
            client
        } else {
            let (client, connection) = host.connect(NoTls).await?;
            self.tasks.spawn(drive(connection, warnings.clone()));
            client
        };
        let generation = *self.generation.borrow();
        let prepared = if *short_queries {
            StatementCache::set_up(&client).await?.map(Arc::new)
        } else {
            disable_jit(&client).await?;
            None
        };
        if generation != last_generation.load(Ordering::Relaxed)
            && let Some(cause) = self.find_stall(&client).await?
        {
            return Err(PgError::Stalled(cause));
        }
        last_generation.store(generation, Ordering::Relaxed);
        Ok(OpenConnection { client: Arc::new(client), generation, silent_since: Arc::default(), prepared, warnings })
    }

    /// Returns what statements are waiting for, if the server is stalled.
    async fn find_stall(&self, client: &Client) -> Result<Option<String>, PgError> {
        let query = self.qualify(&self.options.schema.stall_query(self.options.timeout, false));
        match client.query_typed(&query, &[]).await.map_err(PgError::from) {
            Ok(rows) => Ok(rows.first().map_or(Ok(None), |row| row.try_get(0))?),
            // Assume no stall if the server rejects the query. A role that may not see the locks would otherwise
            // never recover from a timeout.
            Err(failure) if failure.rejection_code().is_some() => Ok(None),
            Err(failure) => Err(failure),
        }
    }
}

impl OpenConnection {
    async fn query(&self, server: &Server, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, PgError> {
        Ok(self.client.query_typed(&server.qualify(sql), params).await?)
    }

    async fn query_cached(
        &self,
        server: &Server,
        sql: &'static str,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, PgError> {
        match &self.prepared {
            Some(prepared) => prepared.query(server, &self.client, sql, params).await,
            None => self.query(server, sql, params).await,
        }
    }

    /// Whether `failure` broke the connection. The client may not have noticed the close yet.
    fn is_broken_by(&self, failure: &PgError) -> bool {
        let (PgError::Postgres(error) | PgError::Connect(error)) = failure else { return false };
        let severity = error.as_db_error().and_then(DbError::parsed_severity);
        self.client.is_closed() || error.is_closed() || matches!(severity, Some(Severity::Fatal | Severity::Panic))
    }
}

/// Polls a connection until its client is dropped or it fails.
async fn drive<S, T>(mut connection: Connection<S, T>, warnings: Arc<AtomicU64>)
where
    S: AsyncRead + AsyncWrite + Unpin,
    T: AsyncRead + AsyncWrite + Unpin,
{
    while let Some(message) = std::future::poll_fn(|context| connection.poll_message(context)).await {
        match message {
            Ok(AsyncMessage::Notice(notice)) if notice.parsed_severity() == Some(Severity::Warning) => {
                tracing::warn!(code = notice.code().code(), "PostgreSQL warning: {}", notice.message());
                // Count only the warning of a cancelled wait. Every write can get another warning, for example as the
                // server nears transaction ID wraparound. The routine identifies it, because its code is generic and
                // its text is translated. If a proxy has removed the routine, assume the worst.
                if notice.routine().is_none_or(|routine| routine == "SyncRepWaitForLSN") {
                    warnings.fetch_add(1, Ordering::Release);
                }
            }
            Ok(_) => {}
            Err(error) => {
                tracing::debug!(%error, "PostgreSQL connection lost");
                return;
            }
        }
    }
}

impl Session {
    /// Creates a session for short statements, with the configured timeout.
    pub(crate) fn new(server: &Arc<Server>) -> Self {
        Self {
            server: Arc::clone(server),
            connection: Mutex::default(),
            timeout: Some(server.options.timeout),
            short_queries: true,
            last_generation: AtomicU64::default(),
        }
    }

    /// Creates a session for slow statements. It still has a timeout, or a hung server would stop
    /// sweeping forever.
    pub(crate) fn for_scans(server: &Arc<Server>) -> Self {
        Self { timeout: Some(SCAN_TIMEOUT), short_queries: false, ..Self::new(server) }
    }

    /// Creates a session for migrations and index builds.
    pub(crate) fn without_timeout(server: &Arc<Server>) -> Self {
        Self { timeout: None, short_queries: false, ..Self::new(server) }
    }

    pub(crate) fn server(&self) -> &Arc<Server> {
        &self.server
    }

    async fn connection(&self) -> Result<OpenConnection, PgError> {
        let mut connection = self.connection.lock().await;
        if let Some(connection) = connection.as_ref().filter(|connection| self.is_usable(connection)) {
            return Ok(connection.clone());
        }
        // Boxed to keep the future small in the common case of an open connection.
        let fresh = Box::pin(self.server.connect(self)).await?;
        *connection = Some(fresh.clone());
        Ok(fresh)
    }

    fn is_usable(&self, connection: &OpenConnection) -> bool {
        let silent_since = *connection.silent_since.lock();
        if silent_since.zip(self.timeout).is_some_and(|(since, time_limit)| since.elapsed() >= time_limit) {
            self.server.retire(connection.generation);
        }
        !connection.client.is_closed() && connection.generation == *self.server.generation.borrow()
    }

    /// Opens a new connection, and then replaces the open one, on which running statements still finish. Does nothing
    /// if the next statement would connect anyway.
    async fn replace_connection(&self) -> Result<(), PgError> {
        let is_open = self.connection.lock().await.as_ref().is_some_and(|connection| self.is_usable(connection));
        if is_open {
            let fresh = self.server.connect_to_any_host(self).await?;
            *self.connection.lock().await = Some(fresh);
        }
        Ok(())
    }

    /// Drops a broken connection unless it has already been replaced.
    async fn discard(&self, broken: &OpenConnection) {
        let mut connection = self.connection.lock().await;
        if connection.as_ref().is_some_and(|connection| Arc::ptr_eq(&connection.client, &broken.client)) {
            *connection = None;
        }
    }

    /// Runs and commits one statement. It is sent on the first poll after connecting, and dropping
    /// the future does not cancel it on the server.
    pub(crate) async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, PgError> {
        let connection = self.connection().await?;
        self.with_timeout(&connection, connection.query(&self.server, sql, params)).await
    }

    /// Like `query`, but prepares the statement if possible, and tells whether the commit is confirmed. The parameter
    /// types must not vary.
    ///
    /// If the wait for a standby is cancelled, PostgreSQL reports success with a warning. The statement must evaluate
    /// [`SHOW_WARNINGS`](crate::sql::SHOW_WARNINGS) whenever it writes, or a setting could hide that warning.
    pub(crate) async fn commit(&self, sql: &'static str, params: &[Param<'_>]) -> Result<Commit, PgError> {
        let connection = self.connection().await?;
        let warnings = connection.warnings.load(Ordering::Acquire);
        let rows = self.with_timeout(&connection, connection.query_cached(&self.server, sql, params)).await?;
        Ok(Commit { rows, is_confirmed: connection.warnings.load(Ordering::Acquire) == warnings })
    }

    async fn with_timeout<T>(
        &self,
        connection: &OpenConnection,
        query: impl Future<Output = Result<T, PgError>>,
    ) -> Result<T, PgError> {
        connection.silent_since.lock().get_or_insert_with(Instant::now);
        // The time limit of a slow statement is too long to wait for on a retired connection.
        let retired = async {
            let _ = self.server.generation.subscribe().wait_for(|current| *current > connection.generation).await;
        };
        let result = tokio::select! {
            biased;
            result = timeout(self.timeout.unwrap_or(Duration::MAX), query) => result.unwrap_or(Err(PgError::Timeout)),
            () = retired, if !self.short_queries => Err(PgError::Timeout),
        };
        if matches!(result, Err(PgError::Timeout)) {
            self.server.retire(connection.generation);
        } else {
            *connection.silent_since.lock() = None;
        }
        if let Err(failure) = &result
            && (matches!(failure, PgError::Timeout) || connection.is_broken_by(failure))
        {
            self.discard(connection).await;
        }
        result
    }

    /// Runs a read-only statement. Retries once if the connection is broken, so that readers do not
    /// notice a server restart.
    pub(crate) async fn read(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, PgError> {
        let connection = self.connection().await?;
        match self.with_timeout(&connection, connection.query(&self.server, sql, params)).await {
            Err(failure) if connection.is_broken_by(&failure) => self.query(sql, params).await,
            result => result,
        }
    }

    /// Runs several read-only statements in one message and one transaction, which allows `SET LOCAL`.
    pub(crate) async fn read_simple(&self, sql: &str) -> Result<Vec<SimpleQueryRow>, PgError> {
        let connection = self.connection().await?;
        let query = async { Ok(connection.client.simple_query(&self.server.qualify(sql)).await?) };
        let messages = self.with_timeout(&connection, query).await?;
        let row = |message| if let SimpleQueryMessage::Row(row) = message { Some(row) } else { None };
        Ok(messages.into_iter().filter_map(row).collect())
    }

    /// Like `read`, but prepares the statement if possible.
    pub(crate) async fn read_cached(&self, sql: &'static str, params: &[Param<'_>]) -> Result<Vec<Row>, PgError> {
        let connection = self.connection().await?;
        match self.with_timeout(&connection, connection.query_cached(&self.server, sql, params)).await {
            Err(failure) if connection.is_broken_by(&failure) => Ok(self.commit(sql, params).await?.rows),
            result => result,
        }
    }

    /// Runs several statements in the simple protocol.
    pub(crate) async fn batch(&self, sql: &str) -> Result<(), PgError> {
        let connection = self.connection().await?;
        let sql = self.server.qualify(sql);
        self.with_timeout(&connection, async { Ok(connection.client.batch_execute(&sql).await?) }).await
    }
}
