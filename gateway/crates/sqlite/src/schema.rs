//! Creates the schema and checks its version. `schema/tables.sql` defines the tables.

use std::io::ErrorKind;

use oncekey_store::StoreError;
use rusqlite::Connection;

use crate::SqliteOptions;
use crate::connection::{self, AccessMode, DatabaseFile};
use crate::error::{Error, SchemaError};

/// `PRAGMA application_id` of an oncekey database: "okey".
const APPLICATION_ID: i64 = 0x6f6b_6579;

/// The schema version.
pub(crate) const VERSION: u32 = 1;

/// The result of [`migrate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationReport {
    /// The previous schema version, or 0 for a new database.
    pub from: u32,
    /// The current schema version.
    pub to: u32,
}

/// Creates the database and its schema if they do not exist. Blocks on disk I/O.
///
/// It is safe to repeat and to run from several processes at once. If the database belongs to
/// another program or schema version, it is not modified and the result is `Misconfigured` with a
/// [`SchemaError`] as its source.
pub fn migrate(options: &SqliteOptions) -> Result<MigrationReport, StoreError> {
    migrate_file(options).map_err(Error::into_open_error)
}

fn migrate_file(options: &SqliteOptions) -> Result<MigrationReport, Error> {
    connection::check_sqlite_version()?;
    let database = DatabaseFile::create(&options.path)?;
    let connection = connection::open(&database, options, AccessMode::Write)?;
    // Check first, so that another program's database is not switched to WAL mode.
    read_version(&connection, &database)?;
    connection::enable_wal(&connection, options)?;
    connection.execute_batch("BEGIN IMMEDIATE")?;
    let report = create_schema(&connection, &database);
    connection.execute_batch(if report.is_ok() { "COMMIT" } else { "ROLLBACK" })?;
    report
}

fn create_schema(connection: &Connection, database: &DatabaseFile) -> Result<MigrationReport, Error> {
    // Another process may have migrated since the first check. The write lock is now held, so this
    // version is final and the tables are created once.
    let from = read_version(connection, database)?;
    if from == 0 {
        connection.execute_batch(include_str!("schema/tables.sql"))?;
        connection.execute("INSERT INTO compatibility VALUES (?1)", [VERSION])?;
        connection.pragma_update(None, "application_id", APPLICATION_ID)?;
        connection.pragma_update(None, "user_version", VERSION)?;
    }
    Ok(MigrationReport { from, to: from.max(VERSION) })
}

/// Locates the database and fails unless its schema is of [`VERSION`], or of a later one that supports it.
pub(crate) fn check(options: &SqliteOptions) -> Result<DatabaseFile, Error> {
    let older = |path, found| SchemaError::Older { path, found, supported: VERSION };
    let database = match DatabaseFile::find(&options.path) {
        Err(Error::File { path, error }) if error.kind() == ErrorKind::NotFound => return Err(older(path, 0).into()),
        found => found?,
    };
    let connection = connection::open(&database, options, AccessMode::Write)?;
    let found = read_version(&connection, &database)?;
    if found < VERSION {
        return Err(older(database.path, found).into());
    }
    connection::enable_wal(&connection, options)?;
    Ok(database)
}

/// Returns the schema version, or 0 for an empty database. Rejects foreign databases and unusable versions.
fn read_version(connection: &Connection, database: &DatabaseFile) -> Result<u32, Error> {
    // One statement, so that a concurrent migration cannot commit between the reads.
    let select = "SELECT user_version, application_id, (SELECT count(*) FROM sqlite_schema) \
                  FROM pragma_user_version, pragma_application_id";
    let (found, application_id, objects): (i64, i64, i64) = connection.query_row(select, [], |row| row.try_into())?;
    let foreign = || SchemaError::Foreign(database.path.clone());
    let is_empty = found == 0 && application_id == 0 && objects == 0;
    if application_id != APPLICATION_ID && !is_empty {
        return Err(foreign().into());
    }
    let found = u32::try_from(found).map_err(|_| foreign())?;
    if found > VERSION {
        let select = "SELECT oldest_supported_version <= ?1 FROM compatibility";
        if !connection.query_row(select, [VERSION], |row| row.get::<_, bool>(0))? {
            return Err(SchemaError::Newer { path: database.path.clone(), found, supported: VERSION }.into());
        }
    }
    Ok(found)
}
