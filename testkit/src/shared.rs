//! Servers that all tests of a run share.
//!
//! `cargo xtask test` starts them once, through the `with-servers` program, and passes their
//! addresses in environment variables. If a variable is not set, as under plain `cargo test`, the
//! first use blocks while it starts a server that lives as long as the process. It panics if the
//! server cannot start.
//!
//! Isolate each test with [`Postgres::database`] or [`key_prefix`]. A test that stops, pauses or
//! reconfigures a server starts its own [`PostgresServer`] or [`RedisServer`].

use std::net::SocketAddr;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io, mem, thread};

use parking_lot::Mutex;

use crate::loopback::unique_id;
use crate::{
    Pooler, Postgres, PostgresServer, Redis, RedisCluster, RedisRelease, RedisSentinels, RedisServer, Release,
};

/// The oldest supported PostgreSQL.
pub static POSTGRES_15: Shared<Postgres> = Shared::new(|| postgres("POSTGRES_15", Release::V15));

/// The newest supported PostgreSQL.
pub static POSTGRES_18: Shared<Postgres> = Shared::new(|| postgres("POSTGRES_18", Release::V18));

/// PgBouncer in transaction mode, in front of [`POSTGRES_15`].
pub static PGBOUNCER: Shared<Postgres> = Shared::new(|| {
    let describe = |pooler: &Pooler| (pooler.address().to_string(), vec![pooler.log_file()]);
    Postgres::new(parse(&find_or_start("PGBOUNCER", || Pooler::start(&POSTGRES_15), describe)), Release::V15)
});

/// The oldest supported Redis.
pub static REDIS_7: Shared<Redis> = Shared::new(|| redis("REDIS_7", RedisRelease::Redis7));

/// The newest supported Valkey.
pub static VALKEY_9: Shared<Redis> = Shared::new(|| redis("VALKEY_9", RedisRelease::Valkey9));

/// The URL of a Redis 7 master with one replica and three sentinels.
pub static SENTINEL_URL: Shared<String> = Shared::new(|| {
    let start = || RedisSentinels::start(RedisRelease::Redis7, 1, "");
    find_or_start("SENTINEL", start, |group| (group.url(), group.servers.iter().map(RedisServer::log_file).collect()))
});

/// The URL of a Redis 7 cluster with three masters and three replicas.
pub static REDIS_CLUSTER_URL: Shared<String> = Shared::new(|| cluster("REDIS_CLUSTER", RedisRelease::Redis7));

/// The URL of a Valkey 9 cluster with three masters and three replicas.
pub static VALKEY_CLUSTER_URL: Shared<String> = Shared::new(|| cluster("VALKEY_CLUSTER", RedisRelease::Valkey9));

/// A shared server or its URL. The first use finds or starts the server.
///
/// If that fails, each later use tries again, so every test reports the cause. A `LazyLock` would only say that it is
/// poisoned.
#[derive(Debug)]
pub struct Shared<T> {
    value: OnceLock<T>,
    start: fn() -> T,
}

impl<T> Shared<T> {
    /// Describes a server that `start` starts. It should panic if it cannot.
    pub const fn new(start: fn() -> T) -> Self {
        Self { value: OnceLock::new(), start }
    }

    /// Returns the value, and blocks while the server starts.
    pub fn force(this: &Self) -> &T {
        this.value.get_or_init(this.start)
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        Self::force(self)
    }
}

/// A server, or a group of servers, that this process started.
struct StartedServer {
    name: &'static str,
    location: String,
    logs: Vec<PathBuf>,
}

static STARTED: Mutex<Vec<StartedServer>> = Mutex::new(Vec::new());

/// Returns a Redis key prefix that no other test uses: `test-` and 16 hexadecimal digits.
pub fn key_prefix() -> String {
    format!("test-{}", unique_id())
}

/// The name of each shared server, and a function that starts it.
const SERVERS: [(&str, fn()); 8] = [
    ("POSTGRES_15", || _ = Shared::force(&POSTGRES_15)),
    ("POSTGRES_18", || _ = Shared::force(&POSTGRES_18)),
    ("PGBOUNCER", || _ = Shared::force(&PGBOUNCER)),
    ("REDIS_7", || _ = Shared::force(&REDIS_7)),
    ("VALKEY_9", || _ = Shared::force(&VALKEY_9)),
    ("SENTINEL", || _ = Shared::force(&SENTINEL_URL)),
    ("REDIS_CLUSTER", || _ = Shared::force(&REDIS_CLUSTER_URL)),
    ("VALKEY_CLUSTER", || _ = Shared::force(&VALKEY_CLUSTER_URL)),
];

/// Starts shared servers, and returns the environment variables that point tests to them. `names` is `all`, or a list
/// such as `POSTGRES_15,REDIS_7`.
///
/// # Panics
/// If a server cannot start.
pub fn start(names: &str) -> Vec<(String, String)> {
    thread::scope(|scope| {
        for (name, start) in SERVERS {
            if names == "all" || names.split(',').any(|wanted| wanted == name) {
                scope.spawn(start);
            }
        }
    });
    variables()
}

fn variables() -> Vec<(String, String)> {
    STARTED.lock().iter().map(|server| (variable(server.name), server.location.clone())).collect()
}

/// Copies the logs of the servers that this process started into `directory`, creating it if needed.
pub fn save_logs(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for server in STARTED.lock().iter() {
        for (node, log) in server.logs.iter().enumerate() {
            fs::copy(log, directory.join(format!("{}.{node}.log", server.name.to_lowercase())))?;
        }
    }
    Ok(())
}

fn postgres(name: &'static str, release: Release) -> Postgres {
    // Up to four tests per core run at once, and each may open several connection pools.
    let connections = (100 * thread::available_parallelism().map_or(1, usize::from)).clamp(400, 4000);
    // Autovacuum would keep visiting the hundreds of databases that finished tests leave behind.
    let settings = format!("max_connections = {connections}\nautovacuum_naptime = 1d");
    let start = || PostgresServer::start_with(release, &settings, &[]);
    let address = find_or_start(name, start, |server| (server.address().to_string(), vec![server.log_file()]));
    Postgres::new(parse(&address), release)
}

fn redis(name: &'static str, release: RedisRelease) -> Redis {
    let start = || RedisServer::start(release);
    Redis::new(parse(&find_or_start(name, start, |server| (server.address().to_string(), vec![server.log_file()]))))
}

fn cluster(name: &'static str, release: RedisRelease) -> String {
    let start = || RedisCluster::start(release, "");
    find_or_start(name, start, |cluster| (cluster.url(), cluster.nodes.iter().map(RedisServer::log_file).collect()))
}

/// Returns a server's address or URL. `describe` returns that value and the server's log files.
fn find_or_start<S>(
    name: &'static str,
    start: impl FnOnce() -> io::Result<S>,
    describe: impl FnOnce(&S) -> (String, Vec<PathBuf>),
) -> String {
    if let Some(location) = std::env::var_os(variable(name)) {
        return location.to_string_lossy().into_owned();
    }
    let server = start().unwrap_or_else(|error| panic!("cannot start the shared server {name}: {error}"));
    let (location, logs) = describe(&server);
    // Dropping the server would stop it while other tests need it. Its watchdog process stops it and
    // removes its files when this process exits.
    mem::forget(server);
    STARTED.lock().push(StartedServer { name, location: location.clone(), logs });
    location
}

/// The gateway reads variables that start with `ONCEKEY_` as settings, so these use another prefix.
fn variable(name: &str) -> String {
    format!("ONCEKEYTEST_{name}")
}

fn parse(address: &str) -> SocketAddr {
    address.parse().unwrap_or_else(|_| panic!("invalid shared server address \"{address}\"; expected IP:PORT"))
}
