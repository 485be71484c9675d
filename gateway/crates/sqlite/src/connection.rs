//! Opens and configures connections. The `schema` module validates the file's contents.

pub(crate) mod erase;
pub(crate) mod reader;
pub(crate) mod writer;

use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};

use crate::SqliteOptions;
use crate::error::{Error, SchemaError, is_busy};

/// SQLite 3.51.3, the first release without the WAL-reset bug. That bug can corrupt a database with two
/// writers.
const MIN_SQLITE_VERSION: i32 = 3_051_003;

/// How often to retry while another process holds the write lock. The interval is short because a
/// busy writer releases the lock only briefly between batches.
const BUSY_RETRY_INTERVAL: Duration = Duration::from_micros(250);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessMode {
    Write,
    Read,
}

/// The path and identity of an existing database file.
#[derive(Clone, Debug)]
pub(crate) struct DatabaseFile {
    pub(crate) path: PathBuf,
    device: u64,
    inode: u64,
}

impl DatabaseFile {
    /// Locates the file. The path is made absolute so that SQLite does not parse it as a URI and it
    /// does not depend on the working directory.
    pub(crate) fn find(path: &Path) -> Result<Self, Error> {
        reject_in_memory(path)?;
        let file_error = |error| Error::File { path: path.to_owned(), error };
        let path = fs::canonicalize(path).map_err(file_error)?;
        let metadata = fs::metadata(&path).map_err(file_error)?;
        Ok(Self { device: metadata.dev(), inode: metadata.ino(), path })
    }

    /// Creates the file if needed. Only its owner can read it, since it holds response bodies.
    /// SQLite gives the `-wal` and `-shm` files the same permissions.
    pub(crate) fn create(path: &Path) -> Result<Self, Error> {
        reject_in_memory(path)?;
        let created = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
        match created {
            Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => {
                Err(Error::File { path: path.to_owned(), error })
            }
            _ => Self::find(path),
        }
    }

    /// Fails if the file was deleted or replaced. SQLite would keep writing to the old inode, and
    /// those claims would be lost on restart.
    pub(crate) fn verify(&self) -> Result<(), Error> {
        match fs::metadata(&self.path) {
            Ok(metadata) if metadata.dev() == self.device && metadata.ino() == self.inode => Ok(()),
            _ => Err(Error::Moved(self.path.clone())),
        }
    }
}

/// Rejects the names that SQLite treats as a private, temporary database instead of a file.
fn reject_in_memory(path: &Path) -> Result<(), Error> {
    if path.as_os_str() == ":memory:" || path.as_os_str().is_empty() {
        return Err(Error::Rejected("in-memory SQLite databases are not supported; use a file or the `memory:` store"));
    }
    Ok(())
}

pub(crate) fn check_sqlite_version() -> Result<(), Error> {
    if rusqlite::version_number() < MIN_SQLITE_VERSION {
        return Err(Error::Rejected(
            "SQLite 3.51.3 or later is required; older versions can corrupt the write-ahead log",
        ));
    }
    Ok(())
}

/// Opens a connection to an existing database.
pub(crate) fn open(database: &DatabaseFile, options: &SqliteOptions, mode: AccessMode) -> Result<Connection, Error> {
    connect(database, options, mode).map_err(|error| match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => SchemaError::Foreign(database.path.clone()).into(),
        _ => error.into(),
    })
}

fn connect(database: &DatabaseFile, options: &SqliteOptions, mode: AccessMode) -> rusqlite::Result<Connection> {
    let access = match mode {
        AccessMode::Write => OpenFlags::SQLITE_OPEN_READ_WRITE,
        AccessMode::Read => OpenFlags::SQLITE_OPEN_READ_ONLY,
    };
    // Each connection stays on one thread, so SQLite's mutex is unnecessary.
    let mut connection = Connection::open_with_flags(&database.path, access | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    set_busy_timeout(&mut connection, options.busy_timeout)?;
    connection.set_prepared_statement_cache_capacity(64);
    // Make query plans independent of bound values. Otherwise statements on tables with a partial
    // index are recompiled on every use, which slows down the writer.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    // With mmap, an I/O error would raise a signal instead of returning an error.
    connection.execute_batch("PRAGMA foreign_keys = ON; PRAGMA mmap_size = 0; PRAGMA trusted_schema = OFF;")?;
    if mode == AccessMode::Write {
        // With NORMAL instead of FULL, a power failure could lose recent commits. macOS also needs
        // fullfsync for durability. The writer runs checkpoints itself, between batches. The cache
        // grows on demand to 48 MB and holds the randomly accessed ID index. The log file is cut
        // back to 64 MiB when it is reused.
        connection.execute_batch(
            "PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON; PRAGMA secure_delete = FAST;
             PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = 67108864; PRAGMA cache_size = -48000;",
        )?;
        if let Some(pages) = options.max_pages {
            connection.pragma_update(None, "max_page_count", pages)?;
        }
    }
    Ok(connection)
}

fn set_busy_timeout(connection: &mut Connection, timeout: Duration) -> rusqlite::Result<()> {
    let retries = i32::try_from(timeout.as_micros() / BUSY_RETRY_INTERVAL.as_micros()).unwrap_or(i32::MAX);
    connection.busy_handler(Some(move |attempts| {
        thread::sleep(BUSY_RETRY_INTERVAL);
        attempts < retries
    }))
}

/// Enables the write-ahead log. This needs an exclusive lock and bypasses the busy handler, so it
/// retries in case several processes start at once.
pub(crate) fn enable_wal(connection: &Connection, options: &SqliteOptions) -> Result<(), Error> {
    let mut retries = options.busy_timeout.as_micros() / BUSY_RETRY_INTERVAL.as_micros();
    loop {
        let switched = connection.pragma_update_and_check(None, "journal_mode", "wal", |row| row.get::<_, String>(0));
        match switched {
            Ok(mode) if mode == "wal" => return Ok(()),
            Ok(_) => return Err(Error::Rejected("SQLite cannot use a write-ahead log on this file system")),
            Err(error) if is_busy(&error) && retries > 0 => {
                retries -= 1;
                thread::sleep(BUSY_RETRY_INTERVAL);
            }
            Err(error) => return Err(error.into()),
        }
    }
}
