//! Starts an empty store for one target and measures it without knowing its tables or keys.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, RedisRelease, RedisServer, Release, TempDir};

use crate::{Result, workspace};

/// Typical settings for a durable PostgreSQL server.
pub(crate) const POSTGRES_SETTINGS: &str =
    "fsync = on\nsynchronous_commit = on\nshared_buffers = 256MB\nmax_wal_size = 2GB\n";

/// The settings that the gateway requires by default. Rewrites of the append-only file are disabled, because they
/// would run during the trials of other targets.
const REDIS_SETTINGS: &str = "appendonly yes\nappendfsync always\nauto-aof-rewrite-percentage 0\n";

/// Each target has its own PostgreSQL server, so it can use the default database.
pub(crate) const POSTGRES_DATABASE: &str = "postgres";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Store {
    Memory,
    Sqlite,
    Postgres,
    Redis,
}

impl Store {
    pub(crate) const ALL: [Self; 4] = [Self::Memory, Self::Sqlite, Self::Postgres, Self::Redis];
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Memory => "Memory",
            Self::Sqlite => "SQLite",
            Self::Postgres => "PostgreSQL",
            Self::Redis => "Redis",
        })
    }
}

/// An instance of a store. Dropping it stops the server and deletes the data.
pub(crate) enum Database {
    Memory,
    Sqlite { file: PathBuf, _directory: TempDir },
    Postgres(PostgresServer),
    Redis(RedisServer),
}

impl Database {
    pub(crate) fn start(store: Store) -> Result<Self> {
        Ok(match store {
            Store::Memory => Self::Memory,
            Store::Sqlite => {
                let directory = workspace::data_dir()?;
                Self::Sqlite { file: directory.path().join("bench.db"), _directory: directory }
            }
            Store::Postgres => Self::Postgres(PostgresServer::start_with(Release::V15, POSTGRES_SETTINGS, &[])?),
            Store::Redis => Self::Redis(RedisServer::start_with(RedisRelease::Redis7, REDIS_SETTINGS, &[])?),
        })
    }

    pub(crate) fn url(&self) -> String {
        match self {
            Self::Memory => "memory:".to_owned(),
            Self::Sqlite { file, .. } => format!("sqlite:{}", file.display()),
            Self::Postgres(server) => server.url(POSTGRES_DATABASE),
            Self::Redis(server) => server.url(),
        }
    }

    pub(crate) fn postgres(&self) -> Result<&PostgresServer> {
        if let Self::Postgres(server) = self { Ok(server) } else { Err("the store must be PostgreSQL".into()) }
    }

    /// Returns the server's address, or `None` for an embedded store.
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Memory | Self::Sqlite { .. } => None,
            Self::Postgres(server) => Some(server.address()),
            Self::Redis(server) => Some(server.address()),
        }
    }

    /// Returns the server's CPU time, or zero for an embedded store.
    pub(crate) fn cpu_time(&self) -> Result<Duration> {
        Ok(match self {
            Self::Memory | Self::Sqlite { .. } => Duration::ZERO,
            Self::Postgres(server) => server.cpu_time()?,
            Self::Redis(server) => server.cpu_time()?,
        })
    }

    /// Returns the bytes that SQLite uses on disk, including indexes and free space, or that Redis uses in memory.
    pub(crate) fn size(&self) -> Result<f64> {
        match self {
            Self::Memory | Self::Postgres(_) => Err("the store must be SQLite or Redis".into()),
            Self::Sqlite { file, .. } => {
                // This is the size that the file has after a checkpoint.
                let sql = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
                Ok(rusqlite::Connection::open(file)?.query_row(sql, [], |row| row.get(0))?)
            }
            Self::Redis(server) => {
                let info = server.command(&["INFO", "memory"])?;
                let field = |name: &str| -> Result<f64> {
                    let value = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
                    Ok(value.ok_or_else(|| format!("Redis does not report {name}"))?.parse()?)
                };
                // The buffers of clients and of the append-only file do not hold records.
                Ok(field("used_memory")? - field("mem_clients_normal")? - field("mem_aof_buffer")?)
            }
        }
    }
}
