//! Store checks: reachability, schema version, permissions, guarantee level and clock skew.
//!
//! The checks first test the backend and the optional `redis_lock` server. They then open
//! the store without migrating it, and compare the protection that it offers against a second execution
//! with each route's `min_guarantee` setting (see `docs/gateway/choose-a-store.md#the-levels`).

use std::io;
use std::path::Path;
use std::time::Duration;

use oncekey_postgres::{FunctionStatus, PostgresOptions, inspect_functions};
use oncekey_redis::RedisOptions;
use oncekey_store::{Clock as _, Guarantee, MemoryStore, Store, StoreError, StoreHandle, SystemClock, Timestamp};
use rustix::fs::{Access, access};
use tokio::time::timeout;

use super::report::Report;
use crate::config::{Config, Settings, StoreUrl};
use crate::error::{Error, needs_migration};
use crate::guarantees::{check_requirements, guarantee_levels};
use crate::store_factory::{self, postgres_options, redis_options};

// The identifiers of two checks in the output of `oncekey check --json`.
const PERMISSIONS_CHECK: &str = "permissions";
const GUARANTEE_CHECK: &str = "guarantee";

/// Clock skew between this machine and the store above which `check` warns.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(5);

/// Runs all checks on the configured store.
///
/// Each backend's check returns the guarantee to expect, or `None` if the store is unusable. That
/// lets `min_guarantee` be checked before the first start, when the store cannot be opened yet.
pub(super) async fn check(config: &Config, report: &mut Report) {
    let settings = &config.settings;
    let expected = match &settings.store {
        StoreUrl::Memory => {
            let hint = "use a sqlite:, postgres:// or redis:// store in production";
            report.warn("store", "memory: all records are lost when the process exits", Some(hint));
            return check_guarantee(MemoryStore::default().guarantee().await, config, report);
        }
        StoreUrl::Sqlite(path) => check_sqlite(path, settings, report),
        StoreUrl::Postgres(url) => check_postgres(url, settings, report).await,
        StoreUrl::Redis(url) => check_redis(url, settings, report).await,
    };
    let Some(expected) = expected else { return };
    if !check_redis_lock(settings, report).await {
        return;
    }
    let guarantee = match open_store(settings, report).await {
        Some(store) => {
            check_in_service(settings, report).await;
            check_sql_functions(settings, report).await;
            with_timeout(settings, store.guarantee()).await
        }
        None => Ok(expected),
    };
    check_guarantee(guarantee, config, report);
}

async fn with_timeout<T>(
    settings: &Settings,
    call: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let timed_out = |_| StoreError::NotApplied(format!("{}: no response within store_timeout", settings.store).into());
    timeout(settings.store_timeout.value, call).await.map_err(timed_out)?
}

/// Checks the permissions of the directory and of the files that SQLite keeps in it.
fn check_sqlite(path: &Path, settings: &Settings, report: &mut Report) -> Option<Guarantee> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let hint = "give the gateway's user write access to the file and its directory";
    let check_access = |path: &Path, mode| access(path, mode).map_err(io::Error::from);
    if let Err(error) = check_access(directory, Access::WRITE_OK | Access::EXEC_OK) {
        let message = format!("{}: directory {} is not writable: {error}", settings.store, directory.display());
        report.fail(PERMISSIONS_CHECK, Error::usage(message), hint);
        return None;
    }
    for suffix in ["", "-wal", "-shm"] {
        let mut file = path.to_owned();
        file.as_mut_os_string().push(suffix);
        // A missing file will be created, unless it is the target of a symbolic link.
        if let Err(error) = check_access(&file, Access::READ_OK | Access::WRITE_OK)
            && (error.kind() != io::ErrorKind::NotFound || file.is_symlink())
        {
            report.fail(PERMISSIONS_CHECK, Error::usage(format_args!("{}{suffix}: {error}", settings.store)), hint);
            return None;
        }
    }
    report.ok(PERMISSIONS_CHECK, "the file and its directory are writable");
    Some(oncekey_sqlite::expected_guarantee(path))
}

/// Checks connectivity, privileges and clock skew.
async fn check_postgres(url: &PostgresOptions, settings: &Settings, report: &mut Report) -> Option<Guarantee> {
    let sent_at = SystemClock.now();
    let hint = "start the server, or correct the URL and the role";
    let info = match with_timeout(settings, oncekey_postgres::preflight(&postgres_options(url, settings))).await {
        Ok(info) => info,
        Err(error) => {
            report.fail("store", error, hint);
            return None;
        }
    };
    let received_at = SystemClock.now();
    let mut is_usable = true;
    for (is_needed, missing, purpose) in [
        (true, &info.missing, ""),
        (settings.auto_migrate, &info.missing_for_migration, ", which the pending migration requires"),
    ] {
        if is_needed && !missing.is_empty() {
            let message = format!("the role lacks {}{purpose}", missing.join(", "));
            report.fail(PERMISSIONS_CHECK, Error::usage(message), "GRANT them to the role");
            is_usable = false;
        }
    }
    if is_usable {
        report.ok(PERMISSIONS_CHECK, "the role has all required privileges");
    }
    if is_usable && settings.auto_migrate && !info.may_create {
        let hint = "GRANT CREATE on the schema for the upgrade, or run `oncekey migrate` as another role";
        report.warn(PERMISSIONS_CHECK, "the role cannot create tables, which migrations require", Some(hint));
    }
    if !info.other_roles.is_empty() {
        let message = format!("other roles can access oncekey's tables: {}", info.other_roles.join(", "));
        report.warn(PERMISSIONS_CHECK, message, Some("REVOKE their access unless they may read or change the records"));
    }
    if !info.other_schemas.is_empty() {
        let message = format!("another schema also contains oncekey's tables: {}", info.other_schemas.join(", "));
        let hint = "give all gateways of a service the same oncekey_schema; otherwise an operation can execute \
                    once in each schema";
        report.warn("store", message, Some(hint));
    }
    check_clock(sent_at, info.now, received_at, report);
    is_usable.then_some(info.guarantee)
}

const REDIS_CONNECTION_HINT: &str = "start the servers, or correct the URL and the user";
const REDIS_PERMISSION_HINT: &str = "grant them to the user (ACL SETUSER)";

/// Checks connectivity, ACL permissions and clock skew.
async fn check_redis(url: &RedisOptions, settings: &Settings, report: &mut Report) -> Option<Guarantee> {
    let sent_at = SystemClock.now();
    let info = match oncekey_redis::preflight(redis_options(url, settings)).await {
        Ok(info) => info,
        Err(error) => {
            report.fail("store", error, REDIS_CONNECTION_HINT);
            return None;
        }
    };
    let received_at = SystemClock.now();
    if info.missing.is_empty() {
        report.ok(PERMISSIONS_CHECK, "the user has all required permissions");
    } else {
        let message = format!("the user lacks {}", info.missing.join(", "));
        report.fail(PERMISSIONS_CHECK, Error::usage(message), REDIS_PERMISSION_HINT);
    }
    check_clock(sent_at, info.now, received_at, report);
    info.missing.is_empty().then_some(info.guarantee)
}

/// Returns whether the gateway can start. It runs without Redis, so most problems are warnings.
async fn check_redis_lock(settings: &Settings, report: &mut Report) -> bool {
    let Some(url) = &settings.redis_lock else { return true };
    let location = url.location();
    match oncekey_redis::preflight(redis_options(url, settings)).await {
        Ok(info) if info.missing.is_empty() => report.ok("redis_lock", format_args!("{location} is reachable")),
        Ok(info) => {
            let message = format!("{location}: the user lacks {}", info.missing.join(", "));
            report.warn("redis_lock", message, Some(REDIS_PERMISSION_HINT));
        }
        Err(error) if is_invalid_tls_file(&error) => {
            report.fail("redis_lock", error, REDIS_CONNECTION_HINT);
            return false;
        }
        Err(error) => {
            let hint = "start the servers; until then every duplicate request queries the store";
            report.warn("redis_lock", format_args!("{location}: {error}"), Some(hint));
        }
    }
    true
}

fn is_invalid_tls_file(error: &StoreError) -> bool {
    let StoreError::Misconfigured(cause) = error else { return false };
    matches!(cause.downcast_ref(), Some(oncekey_redis::Error::Tls(_)))
}

/// Warns about skew, ignoring any difference that the round-trip time could explain. Leases and
/// records expire by the store's clock, while JWTs are validated by the local one.
fn check_clock(sent_at: Timestamp, store: Timestamp, received_at: Timestamp, report: &mut Report) {
    let (ahead, behind) = (store.since(received_at), sent_at.since(store));
    let (skew, direction) = if ahead > behind { (ahead, "ahead of") } else { (behind, "behind") };
    if skew > MAX_CLOCK_SKEW {
        let message = format!("the store's clock is at least {} s {direction} the local clock", skew.as_secs());
        report.warn("clock", message, Some("synchronize both clocks with NTP"));
    } else {
        report.ok("clock", "the store's clock matches the local clock");
    }
}

/// Opens the store without creating or upgrading its schema.
async fn open_store(settings: &Settings, report: &mut Report) -> Option<StoreHandle> {
    if matches!(&settings.store, StoreUrl::Sqlite(path) if !path.exists()) {
        report_migration_needed(settings, format!("{}: the file does not exist yet", settings.store), report);
        return None;
    }
    // Encryption keys are checked separately.
    match with_timeout(settings, store_factory::open(settings, None, false)).await {
        Ok(store) => {
            report.ok("store", format_args!("{} is reachable and its schema is up to date", settings.store));
            return Some(store);
        }
        Err(error) if needs_migration(&error) => {
            let message = format!("{}: the schema is not installed yet, or is outdated", settings.store);
            report_migration_needed(settings, message, report);
        }
        Err(error @ StoreError::NotApplied(_)) => report.fail("store", error, "check the store and the network"),
        Err(error) => report.fail("store", error, "use another store, or the oncekey version that matches its schema"),
    }
    None
}

/// Fails if `oncekey copy` has retired the store or left it incomplete.
async fn check_in_service(settings: &Settings, report: &mut Report) {
    let check = async {
        let marker = store_factory::open_for_copy(settings).await?.backend().transfer()?.copy_status().await?.marker;
        marker.map_or(Ok(()), |marker| marker.check_in_service()).map_err(Error::from)
    };
    // A timeout is ignored here, because the guarantee check that follows reports it.
    if let Ok(Err(error)) = timeout(settings.store_timeout.value, check).await {
        report.fail("store", error, "finish the copy, and use its destination");
    }
}

/// Reports a missing or outdated schema.
fn report_migration_needed(settings: &Settings, message: String, report: &mut Report) {
    if settings.auto_migrate {
        report.warn("store", message, Some("`serve` migrates the schema at startup; `oncekey migrate` does it now"));
    } else {
        report.fail("store", Error::unavailable(message), "run `oncekey migrate`, or set auto_migrate = true");
    }
}

/// Checks the functions that applications call in their own transactions.
async fn check_sql_functions(settings: &Settings, report: &mut Report) {
    const CHECK: &str = "sql functions";
    let StoreUrl::Postgres(url) = &settings.store else { return };
    match with_timeout(settings, inspect_functions(&postgres_options(url, settings))).await {
        Ok(FunctionStatus::Installed) => {
            report.ok(CHECK, "installed; an application's role needs USAGE on the schema and EXECUTE");
        }
        Ok(FunctionStatus::Public(functions)) => {
            let hint = "REVOKE EXECUTE from PUBLIC, and grant it to the application's role";
            report.warn(CHECK, format_args!("every role can call {}", functions.join(", ")), Some(hint));
        }
        Ok(FunctionStatus::Broken(reason)) => {
            report.fail(CHECK, Error::usage(reason), "recreate it from the output of `oncekey migrate --print-sql`");
        }
        Err(error) => report.fail(CHECK, error, "check the store"),
    }
}

/// Reports the guarantee levels of the store and routes, and checks them against `min_guarantee`.
fn check_guarantee(result: Result<Guarantee, StoreError>, config: &Config, report: &mut Report) {
    let guarantee = match result {
        Ok(guarantee) => guarantee.assume(config.settings.assume_guarantee.map(|level| level.value)),
        Err(error) => return report.fail(GUARANTEE_CHECK, error, "check the store"),
    };
    let levels = guarantee_levels(&config.routes, &guarantee);
    report.ok(GUARANTEE_CHECK, format_args!("store: {}, weakest route: {}", guarantee.level, levels.lowest));
    for route in &levels.shadow {
        report.warn(GUARANTEE_CHECK, format_args!("route {route} is in shadow mode, and protects nothing"), None);
    }
    for limit in &guarantee.limits {
        report.warn(GUARANTEE_CHECK, limit, None);
    }
    if let Err(error) = check_requirements(&config.routes, &guarantee) {
        report.fail(GUARANTEE_CHECK, error, "change the limiting setting, or lower `min_guarantee`");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::report::Status;

    #[test]
    fn clock_skew_excludes_round_trip_time() {
        let at = |seconds: i64| Timestamp::from_micros((1_000 + seconds) * 1_000_000);
        for (sent_at, store, received_at, expected) in [
            (0, 0, 0, Status::Ok),
            (0, 5, 0, Status::Ok),
            (0, 6, 0, Status::Warning),
            (0, -6, 0, Status::Warning),
            // A slow round trip is not evidence of skew.
            (0, 15, 10, Status::Ok),
            (0, 16, 10, Status::Warning),
        ] {
            let mut report = Report::default();
            check_clock(at(sent_at), at(store), at(received_at), &mut report);
            assert_eq!(report.checks[0].result, expected, "{sent_at} {store} {received_at}: {report:?}");
        }
    }
}
