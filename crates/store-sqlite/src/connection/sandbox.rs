//! Restricts application SQL that runs on oncekey's connections.
//!
//! A handler's closure runs on the shared writer connection, in the middle of a batch. It may read
//! and write the application's tables. It must not begin or end transactions, attach files, change
//! settings or access oncekey's tables.
//!
//! An authorizer checks statements as they are compiled, and a progress handler enforces the
//! timeout. A commit hook covers `ON CONFLICT ROLLBACK`, which aborts the batch without consulting
//! the authorizer and would let later statements autocommit.
//!
//! This prevents mistakes. It is not a security boundary, since handlers run in the same process.
//! For example, `prepare_cached` with the exact text of one of oncekey's cached statements skips the
//! authorizer. Statements that an application might write by accident, such as `COMMIT`, must
//! therefore never be cached.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use oncekey_store::Clock;
use rusqlite::Connection;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};

use crate::error::Error;
use crate::schema::is_internal_table;

/// The number of SQLite VM steps between timeout checks. This many steps take a few microseconds.
const PROGRESS_INTERVAL: i32 = 500;

/// The access granted to the current SQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Privilege {
    /// Unrestricted, for oncekey's own SQL.
    Full,
    /// Rows of the application's tables, for handlers.
    Rows,
    /// Rows and schema of the application's tables, for startup.
    Tables,
}

/// Controls a connection's privilege, which is [`Privilege::Full`] by default.
#[derive(Clone)]
pub(crate) struct Sandbox(Arc<Shared>);

struct Shared {
    clock: Arc<dyn Clock>,
    privilege: AtomicU8,
    /// In microseconds of [`Clock::elapsed`]. `u64::MAX` means no deadline.
    deadline: AtomicU64,
}

impl Sandbox {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self(Arc::new(Shared {
            clock,
            privilege: AtomicU8::new(Privilege::Full as u8),
            deadline: AtomicU64::new(u64::MAX),
        }))
    }

    /// Installs the sandbox's hooks on a new connection.
    pub(crate) fn install(&self, connection: &mut Connection) -> Result<(), Error> {
        let Self(shared) = self.clone();
        connection.authorizer(Some(move |context: AuthContext<'_>| {
            if shared.allows(context.action) { Authorization::Allow } else { Authorization::Deny }
        }))?;
        let Self(shared) = self.clone();
        connection.progress_handler(PROGRESS_INTERVAL, Some(move || shared.is_timed_out()))?;
        let Self(shared) = self.clone();
        // Returning `true` turns the commit into a rollback, so application SQL can never commit.
        connection.commit_hook(Some(move || shared.privilege() != Privilege::Full))?;
        Ok(())
    }

    /// Runs `work` with `privilege`, interrupting its SQL after `timeout`. The restrictions are
    /// lifted afterwards, even on panic.
    pub(crate) fn run<T>(&self, privilege: Privilege, timeout: Duration, work: impl FnOnce() -> T) -> T {
        self.0.deadline.store(micros(self.0.clock.elapsed().saturating_add(timeout)), Ordering::Relaxed);
        self.0.privilege.store(privilege as u8, Ordering::Relaxed);
        let _guard = SandboxGuard(&self.0);
        work()
    }

    /// Limits the connection to [`Privilege::Rows`], without a timeout.
    pub(crate) fn restrict_permanently(&self) {
        self.0.privilege.store(Privilege::Rows as u8, Ordering::Relaxed);
    }
}

/// Lifts the restrictions when dropped.
struct SandboxGuard<'a>(&'a Shared);

impl Drop for SandboxGuard<'_> {
    fn drop(&mut self) {
        self.0.privilege.store(Privilege::Full as u8, Ordering::Relaxed);
        self.0.deadline.store(u64::MAX, Ordering::Relaxed);
    }
}

impl Shared {
    fn privilege(&self) -> Privilege {
        match self.privilege.load(Ordering::Relaxed) {
            privilege if privilege == Privilege::Full as u8 => Privilege::Full,
            privilege if privilege == Privilege::Tables as u8 => Privilege::Tables,
            _ => Privilege::Rows,
        }
    }

    fn is_timed_out(&self) -> bool {
        let deadline = self.deadline.load(Ordering::Relaxed);
        deadline != u64::MAX && micros(self.clock.elapsed()) > deadline
    }

    fn allows(&self, action: AuthAction<'_>) -> bool {
        match self.privilege() {
            Privilege::Full => true,
            // Short statements may never reach the progress handler, so check the time here too.
            Privilege::Rows => allows_rows(action) && !self.is_timed_out(),
            Privilege::Tables => allows_rows(action) || allows_tables(action),
        }
    }
}

/// Allows reading and writing the rows of the application's tables.
fn allows_rows(action: AuthAction<'_>) -> bool {
    use AuthAction::{Delete, Function, Insert, Pragma, Read, Recursive, Savepoint, Select, Update};
    match action {
        Read { table_name, .. } | Insert { table_name } | Update { table_name, .. } | Delete { table_name } => {
            !is_internal_table(table_name)
        }
        Select | Recursive | Function { .. } => true,
        // The application may use savepoints, since one that is left open ends with oncekey's
        // enclosing savepoint. Names that start with `oncekey` are denied: releasing the enclosing
        // savepoint would make it impossible to roll back the handler's rows alone.
        Savepoint { savepoint_name, .. } => {
            !savepoint_name.get(.."oncekey".len()).is_some_and(|start| start.eq_ignore_ascii_case("oncekey"))
        }
        // Full-text indexes use this pragma internally.
        Pragma { pragma_name, pragma_value: None } => pragma_name.eq_ignore_ascii_case("data_version"),
        _ => false,
    }
}

/// Allows schema changes that do not involve oncekey's tables.
fn allows_tables(action: AuthAction<'_>) -> bool {
    use AuthAction::{
        AlterTable, Analyze, CreateIndex, CreateTable, CreateTrigger, CreateView, CreateVtable, DropIndex, DropTable,
        DropTrigger, DropView, DropVtable, Pragma, Reindex,
    };
    match action {
        CreateTable { table_name: name }
        | CreateView { view_name: name }
        | CreateVtable { table_name: name, .. }
        | CreateIndex { table_name: name, .. }
        | CreateTrigger { table_name: name, .. }
        | AlterTable { table_name: name, .. }
        | DropTable { table_name: name }
        | DropView { view_name: name }
        | DropVtable { table_name: name, .. }
        | DropIndex { table_name: name, .. }
        | DropTrigger { table_name: name, .. }
        | Analyze { table_name: name } => !is_internal_table(name),
        Reindex { .. } => true,
        // SQLite uses this pragma internally when it adds a column with a constraint.
        Pragma { pragma_name, .. } => pragma_name.eq_ignore_ascii_case("quick_check"),
        _ => false,
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
