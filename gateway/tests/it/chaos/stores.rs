//! The stores and their faults. Everything here blocks, and runs on a thread of its own.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::sleep;
use std::time::Duration;

use fastrand::Rng;
use oncekey_testkit::{
    FaultProxy, Pooler, PostgresServer, RedisCluster, RedisRelease, RedisSentinels, RedisServer, Release, TempDir,
    block_until, by_tier, scratch_dir,
};
use tokio::runtime::Handle;

use super::fault_duration;
use super::history::History;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fault {
    /// The primary is killed, and restarts.
    Crash,
    Pause,
    /// The primary closes all client connections.
    Disconnect,
    /// The primary is killed and replaced, and then becomes a replica.
    Failover,
    /// The same, after the replica has been down for a while.
    StalledFailover,
    /// A running primary is replaced.
    Switchover,
    Reshard,
    /// All data is deleted.
    Flush,
}

use Fault::{Crash, Disconnect, Failover, Flush, Pause, Reshard, StalledFailover, Switchover};

pub(super) trait Store: Send + Sync {
    /// Returns the addresses that nodes reach through faulty links.
    fn servers(&self) -> Vec<SocketAddr> {
        Vec::new()
    }

    /// Returns the store's URL, with `servers` in place of [`Self::servers`].
    fn url(&self, servers: &[SocketAddr]) -> String;

    fn faults(&self) -> &'static [Fault];

    /// Injects a fault and repairs it.
    fn inject(&self, fault: Fault, duration: Duration, rng: &mut Rng) -> io::Result<()>;

    /// Waits until the store accepts writes, and has replicated all earlier ones.
    fn wait_until_healthy(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Injects each of the store's faults once.
pub(super) fn inject_faults(store: &dyn Store, history: &History, rng: &mut Rng) -> io::Result<()> {
    let mut faults = store.faults().to_vec();
    rng.shuffle(&mut faults);
    for fault in faults {
        sleep(fault_duration(rng) / 2);
        let replicated_until = history.now();
        store.wait_until_healthy()?;
        // A stall must outlast `store_timeout`, so that clients retry during it.
        let duration =
            fault_duration(rng) + if fault == StalledFailover { Duration::from_secs(4) } else { Duration::ZERO };
        history.note_fault("store", fault, duration);
        store.inject(fault, duration, rng)?;
        store.wait_until_healthy()?;
        if matches!(fault, Failover | StalledFailover | Switchover) {
            history.log().failovers.push(replicated_until..history.now());
        }
    }
    Ok(())
}

/// A separate store in each gateway.
pub(super) struct Memory;

impl Store for Memory {
    fn url(&self, _: &[SocketAddr]) -> String {
        "memory:".to_owned()
    }

    fn faults(&self) -> &'static [Fault] {
        &[]
    }

    fn inject(&self, _: Fault, _: Duration, _: &mut Rng) -> io::Result<()> {
        Ok(())
    }
}

pub(super) struct Sqlite(TempDir);

impl Sqlite {
    pub(super) fn create() -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self(scratch_dir()?)))
    }
}

impl Store for Sqlite {
    fn url(&self, _: &[SocketAddr]) -> String {
        format!("sqlite:{}/records.db", self.0.path().display())
    }

    fn faults(&self) -> &'static [Fault] {
        &[Pause]
    }

    /// Holds the write lock.
    fn inject(&self, _: Fault, duration: Duration, _: &mut Rng) -> io::Result<()> {
        let connection = rusqlite::Connection::open(self.0.path().join("records.db")).map_err(io::Error::other)?;
        block_until("the write lock", || connection.execute_batch("BEGIN IMMEDIATE").is_ok())?;
        sleep(duration);
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Standby {
    None,
    Synchronous,
    Asynchronous,
}

pub(super) struct Postgres {
    pooler: Option<Pooler>,
    /// One address that always leads to the primary, as a managed database has.
    endpoint: Option<FaultProxy>,
    servers: Vec<PostgresServer>,
    primary: AtomicUsize,
}

impl Postgres {
    pub(super) fn start(standby: Standby) -> io::Result<Arc<Self>> {
        Self::start_servers(standby).map(Arc::new)
    }

    /// Starts a primary and a synchronous standby for a driver that cannot choose between two hosts.
    pub(super) fn start_behind_endpoint() -> io::Result<Arc<Self>> {
        let postgres = Self::start_servers(Standby::Synchronous)?;
        let endpoint = Handle::current().block_on(FaultProxy::start(postgres.servers[0].address()));
        Ok(Arc::new(Self { endpoint: Some(endpoint), ..postgres }))
    }

    fn start_servers(standby: Standby) -> io::Result<Self> {
        let names = if standby == Standby::Synchronous { "*" } else { "" };
        let settings = format!("fsync = on\nwal_keep_size = 256MB\nsynchronous_standby_names = '{names}'");
        let mut servers = vec![PostgresServer::start_with(Release::V15, &settings, &[])?];
        if standby != Standby::None {
            servers.push(servers[0].standby("standby")?);
        }
        let postgres = Self { pooler: None, endpoint: None, servers, primary: AtomicUsize::new(0) };
        postgres.wait_until_healthy()?;
        Ok(postgres)
    }

    pub(super) fn start_behind_pooler() -> io::Result<Arc<Self>> {
        let server = PostgresServer::start_with(Release::V15, "fsync = on", &[])?;
        // sqlx sends `extra_float_digits` when it connects, which PgBouncer would refuse.
        let settings =
            "pool_mode = transaction\ndefault_pool_size = 30\nignore_startup_parameters = extra_float_digits\n";
        let pooler = Some(Pooler::pgbouncer(&server, settings)?);
        Ok(Arc::new(Self { pooler, endpoint: None, servers: vec![server], primary: AtomicUsize::new(0) }))
    }

    fn primary_and_standby(&self) -> (&PostgresServer, Option<&PostgresServer>) {
        let primary = self.primary.load(Ordering::Relaxed);
        (&self.servers[primary], self.servers.get(1 - primary))
    }
}

fn query(server: &PostgresServer, sql: &str) -> io::Result<i64> {
    Handle::current().block_on(server.number("postgres", sql))
}

/// This also ends any wait for a standby, after which others can see the unreplicated commit.
const TERMINATE_CLIENTS: &str = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity \
    WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";

impl Store for Postgres {
    fn servers(&self) -> Vec<SocketAddr> {
        match (&self.pooler, &self.endpoint) {
            (Some(pooler), _) => vec![pooler.address()],
            (_, Some(endpoint)) => vec![endpoint.address()],
            _ => self.servers.iter().map(|server| server.address()).collect(),
        }
    }

    fn url(&self, servers: &[SocketAddr]) -> String {
        match servers {
            [first, second] => format!("postgres://postgres@{first},{second}/postgres?target_session_attrs=read-write"),
            _ => PostgresServer::url_at(servers[0], "postgres"),
        }
    }

    fn faults(&self) -> &'static [Fault] {
        if self.servers.len() == 1 { &[Crash, Pause, Disconnect] } else { &[Crash, Pause, Failover, StalledFailover] }
    }

    fn inject(&self, fault: Fault, duration: Duration, _: &mut Rng) -> io::Result<()> {
        let (primary, standby) = self.primary_and_standby();
        match (fault, standby) {
            (Crash, _) => return outage(|| primary.kill(), duration, || primary.restart()),
            (Pause, _) => return outage(|| primary.pause(true), duration, || primary.pause(false)),
            (Disconnect, _) | (_, None) => return query(primary, TERMINATE_CLIENTS).map(drop),
            (StalledFailover, Some(standby)) => {
                outage(|| standby.kill(), duration / 2, || query(primary, TERMINATE_CLIENTS).map(drop))?;
                sleep(duration / 2);
                primary.kill()?;
                standby.restart()?;
            }
            _ => outage(|| primary.kill(), duration, || Ok(()))?,
        }
        let promoted = &self.servers[1 - self.primary.fetch_xor(1, Ordering::Relaxed)];
        promoted.promote()?;
        if let Some(endpoint) = &self.endpoint {
            endpoint.set_target(promoted.address());
        }
        primary.follow(promoted)
    }

    fn wait_until_healthy(&self) -> io::Result<()> {
        let (primary, Some(standby)) = self.primary_and_standby() else { return Ok(()) };
        let written = query(primary, "SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint")?;
        let is_streaming = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'";
        block_until("the standby", || {
            let replayed = query(standby, "SELECT (pg_last_wal_replay_lsn() - '0/0')::bigint");
            query(primary, is_streaming).is_ok_and(|count| count > 0) && replayed.is_ok_and(|lsn| lsn >= written)
        })
    }
}

fn outage(
    begin: impl FnOnce() -> io::Result<()>,
    duration: Duration,
    end: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    begin()?;
    sleep(duration);
    end()
}

const DURABLE_REDIS: &str = "appendonly yes\nappendfsync always";

pub(super) struct Redis(RedisServer, &'static [Fault]);

impl Redis {
    pub(super) fn start() -> io::Result<Arc<Self>> {
        let server = RedisServer::start_with(RedisRelease::Valkey9, DURABLE_REDIS, &[])?;
        Ok(Arc::new(Self(server, &[Crash, Pause, Disconnect])))
    }

    pub(super) fn start_for_locks() -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self(RedisServer::start(RedisRelease::Redis7)?, &[Crash, Pause, Disconnect, Flush])))
    }
}

impl Store for Redis {
    fn servers(&self) -> Vec<SocketAddr> {
        vec![self.0.address()]
    }

    fn url(&self, servers: &[SocketAddr]) -> String {
        format!("redis://{}", servers[0])
    }

    fn faults(&self) -> &'static [Fault] {
        self.1
    }

    fn inject(&self, fault: Fault, duration: Duration, _: &mut Rng) -> io::Result<()> {
        inject_into(&self.0, fault, duration)
    }
}

/// Injects a fault that involves only one server.
fn inject_into(server: &RedisServer, fault: Fault, duration: Duration) -> io::Result<()> {
    match fault {
        Crash => outage(|| server.kill(), duration, || server.restart()),
        Pause => outage(|| server.pause(true), duration, || server.pause(false)),
        Flush => server.command(&["FLUSHALL"]).map(drop),
        _ => server.command(&["CLIENT", "KILL", "TYPE", "normal"]).map(drop),
    }
}

/// Returns the primary and the replica of a pair.
fn roles<'a>(first: &'a RedisServer, second: &'a RedisServer) -> (&'a RedisServer, &'a RedisServer) {
    if first.is_replica() { (second, first) } else { (first, second) }
}

/// Sentinel and Cluster announce their servers' own addresses, so nodes reach them without faulty links.
pub(super) struct Sentinel(RedisSentinels);

impl Sentinel {
    pub(super) fn start() -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self(RedisSentinels::start(RedisRelease::Redis7, 1, DURABLE_REDIS)?)))
    }
}

impl Store for Sentinel {
    fn url(&self, _: &[SocketAddr]) -> String {
        self.0.url()
    }

    fn faults(&self) -> &'static [Fault] {
        &[Crash, Pause, Disconnect, StalledFailover, Switchover]
    }

    fn inject(&self, fault: Fault, duration: Duration, _: &mut Rng) -> io::Result<()> {
        let (primary, replica) = roles(&self.0.servers[0], &self.0.servers[1]);
        match fault {
            Switchover => self.0.switch_over()?,
            StalledFailover => {
                outage(|| replica.kill(), duration, || primary.kill())?;
                replica.restart()?;
                self.0.wait_for_failover(primary.address())?;
                primary.restart()?;
            }
            _ => return inject_into(primary, fault, duration),
        }
        // The old primary accepts writes until it is demoted, which would take the sentinels ten seconds.
        sleep(duration / 4);
        primary.command(&["REPLICAOF", "127.0.0.1", &replica.address().port().to_string()])?;
        primary.command(&["CONFIG", "REWRITE"]).map(drop)
    }

    fn wait_until_healthy(&self) -> io::Result<()> {
        let (primary, replica) = roles(&self.0.servers[0], &self.0.servers[1]);
        self.0.wait_for_master(primary.address())?;
        replica.wait_until_caught_up(primary)
    }
}

pub(super) struct Cluster(RedisCluster);

impl Cluster {
    const SHARDS: usize = 3;

    pub(super) fn start() -> io::Result<Arc<Self>> {
        let settings = format!("{DURABLE_REDIS}\ncluster-allow-replica-migration no");
        Ok(Arc::new(Self(RedisCluster::start(by_tier(RedisRelease::Redis7, RedisRelease::Valkey9), &settings)?)))
    }

    /// Returns the indexes of a shard's primary and replica.
    fn shard(&self, shard: usize) -> (usize, usize) {
        let (first, second) = (shard % Self::SHARDS, shard % Self::SHARDS + Self::SHARDS);
        if self.0.nodes[first].is_replica() { (second, first) } else { (first, second) }
    }
}

impl Store for Cluster {
    fn url(&self, _: &[SocketAddr]) -> String {
        self.0.url()
    }

    fn faults(&self) -> &'static [Fault] {
        &[Crash, Pause, Failover, Switchover, Reshard]
    }

    fn inject(&self, fault: Fault, duration: Duration, rng: &mut Rng) -> io::Result<()> {
        let shard = rng.usize(..Self::SHARDS);
        let (primary_index, replica_index) = self.shard(shard);
        let (primary, replica) = (&self.0.nodes[primary_index], &self.0.nodes[replica_index]);
        match fault {
            Failover => {
                primary.kill()?;
                self.0.wait_for_failover(primary_index)?;
                primary.restart()?;
                block_until("the old primary to be demoted", || primary.is_replica())
            }
            Switchover => {
                // A replica refuses until it has a link to its primary, and gives up after five seconds.
                block_until("the switchover", || {
                    let _ = replica.command(&["CLUSTER", "FAILOVER"]);
                    sleep(Duration::from_secs(1));
                    primary.is_replica()
                })
            }
            Reshard => (0..3).try_for_each(|_| {
                let script = "local key = redis.call('RANDOMKEY') return key and redis.call('CLUSTER', 'KEYSLOT', key)";
                let Ok(slot) = primary.command(&["EVAL", script, "0"])?.parse() else { return Ok(()) };
                self.0.move_slot(slot, primary_index, self.shard(shard + 1).0)
            }),
            _ => inject_into(primary, fault, duration),
        }
    }

    fn wait_until_healthy(&self) -> io::Result<()> {
        self.0.wait_until_healthy()?;
        let mut shards = (0..Self::SHARDS).map(|shard| self.shard(shard));
        shards.try_for_each(|(primary, replica)| self.0.nodes[replica].wait_until_caught_up(&self.0.nodes[primary]))
    }
}
