//! Store checks: reachability, schema version, permissions, guarantee level and clock skew.

use std::io;
use std::path::Path;
use std::time::Duration;

use oncekey_config::{Config, PostgresUrl, RedisUrl, StoreConfig, StoreUrl};
use oncekey_core::Timestamp;
use oncekey_store::{Clock as _, Store, StoreError, StoreHandle, SystemClock};
use rustix::fs::{Access, access};
use tokio::time::timeout;

use super::report::Report;
use crate::error::{ErrorKind, needs_migration};
use crate::guarantees::{check_requirements, guarantee_levels};
use crate::store_factory;

/// Clock skew between this machine and the store above which `check` warns.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(5);

/// Runs all checks on the configured store.
pub(super) async fn check(config: &Config, report: &mut Report) {
    let usable = match &config.store.url {
        StoreUrl::Memory => {
            let hint = "use a sqlite:, postgres:// or redis:// store in production";
            report.warn("store", "memory: all records are lost when the process exits", Some(hint));
            return;
        }
        StoreUrl::Sqlite(path) => check_sqlite(path, &config.store, report),
        StoreUrl::Postgres(url) => check_postgres(url, &config.store, report).await,
        StoreUrl::Redis(url) => check_redis(url, &config.store, report).await,
    };
    let usable = usable && check_cache_tier(&config.store, report).await;
    if usable && let Some(store) = open_store(&config.store, report).await {
        check_guarantee(&*store, config, report).await;
    }
}

/// Checks file and directory permissions. Returns whether the database exists and is writable.
fn check_sqlite(path: &Path, config: &StoreConfig, report: &mut Report) -> bool {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let hint = "give the gateway's user write access to the file and its directory";
    // SQLite creates its WAL and shared-memory files in the same directory.
    let check_access = |path: &Path, mode| access(path, mode).map_err(io::Error::from);
    if let Err(error) = check_access(directory, Access::WRITE_OK | Access::EXEC_OK) {
        let message = format!("{}: directory {} is not writable: {error}", config.url, directory.display());
        report.fail("store rights", ErrorKind::Config, message, hint);
        return false;
    }
    match check_access(path, Access::READ_OK | Access::WRITE_OK) {
        Ok(()) => {
            report.ok("store rights", "the file and its directory are writable");
            true
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            report_migration_needed(config, format!("{}: the file does not exist yet", config.url), report);
            false
        }
        Err(error) => {
            report.fail("store rights", ErrorKind::Config, format_args!("{}: {error}", config.url), hint);
            false
        }
    }
}

/// Checks connectivity, privileges and clock skew. Returns whether the server is usable.
async fn check_postgres(url: &PostgresUrl, config: &StoreConfig, report: &mut Report) -> bool {
    let options = match store_factory::postgres_options(url, config) {
        Ok(options) => options,
        Err(error) => {
            report.error("store", error, "correct the URL of the store");
            return false;
        }
    };
    let sent_at = SystemClock.now();
    let result = timeout(config.timeout, oncekey_store_postgres::preflight(&options)).await;
    let received_at = SystemClock.now();
    let info = match result {
        Ok(Ok(info)) => info,
        Ok(Err(error)) => {
            report.error("store", error, "start the server, or correct the URL and the role");
            return false;
        }
        Err(_) => {
            let message = format!("{}: no response within store_timeout", config.url);
            report.fail("store", ErrorKind::Unavailable, message, "check the server and the network");
            return false;
        }
    };
    if info.missing.is_empty() {
        report.ok("store rights", "the role has all required privileges");
    } else {
        let message = format!("the role lacks {}", info.missing.join(", "));
        report.fail("store rights", ErrorKind::Config, message, "GRANT them to the role");
    }
    if config.auto_migrate && !info.may_create {
        let hint = "GRANT CREATE on the schema for the upgrade, or run `oncekey migrate` as another role";
        report.warn("store rights", "the role cannot create tables, which migrations require", Some(hint));
    }
    check_clock(sent_at, info.now, received_at, report);
    info.missing.is_empty()
}

/// Checks connectivity, ACL permissions and clock skew. Returns whether the servers are usable.
async fn check_redis(url: &RedisUrl, config: &StoreConfig, report: &mut Report) -> bool {
    let options = match store_factory::redis_options(url, config) {
        Ok(options) => options,
        Err(error) => {
            report.error("store", error, "correct the URL of the store");
            return false;
        }
    };
    let sent_at = SystemClock.now();
    let info = match oncekey_store_redis::preflight(options).await {
        Ok(info) => info,
        Err(error) => {
            report.error("store", error, "start the servers, or correct the URL and the user");
            return false;
        }
    };
    let received_at = SystemClock.now();
    if info.missing.is_empty() {
        report.ok("store rights", "the user has all required permissions");
    } else {
        let message = format!("the user lacks {}", info.missing.join(", "));
        report.fail("store rights", ErrorKind::Config, message, "grant them to the user (ACL SETUSER)");
    }
    check_clock(sent_at, info.now, received_at, report);
    info.missing.is_empty()
}

/// Checks the Redis cache tier. An outage is only a warning unless it is in lock mode.
async fn check_cache_tier(config: &StoreConfig, report: &mut Report) -> bool {
    let Some(fast) = &config.fast else { return true };
    let url = format!("{:?}", fast.url);
    let info = match store_factory::redis_options(&fast.url, config) {
        Ok(options) => oncekey_store_redis::preflight(options).await,
        Err(error) => Err(error),
    };
    match info {
        Ok(info) if fast.lock_mode && !info.missing.is_empty() => {
            let message = format!("{url}: the user lacks {}", info.missing.join(", "));
            report.fail("fast", ErrorKind::Config, message, "grant them to the user (ACL SETUSER)");
            false
        }
        Ok(_) => {
            report.ok("fast", format_args!("{url} is reachable"));
            true
        }
        Err(error) if fast.lock_mode => {
            report.error("fast", error, "start the servers, or correct the URL and the user");
            false
        }
        Err(error) => {
            let hint = "start the servers; until then every duplicate request queries the store";
            report.warn("fast", format_args!("{url}: {error}"), Some(hint));
            true
        }
    }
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
async fn open_store(config: &StoreConfig, report: &mut Report) -> Option<StoreHandle> {
    // Encryption keys are checked separately.
    let unencrypted = StoreConfig { encryption: None, ..config.clone() };
    let error = match timeout(config.timeout, store_factory::open_existing(&unencrypted)).await {
        Ok(Ok(store)) => {
            report.ok("store", format_args!("{} is reachable and its schema is up to date", config.url));
            return Some(store);
        }
        Ok(Err(error)) => error,
        Err(_) => {
            let message = format!("{}: no response within store_timeout", config.url);
            report.fail("store", ErrorKind::Unavailable, message, "check the store and the network");
            return None;
        }
    };
    if needs_migration(&error) {
        report_migration_needed(config, error.to_string(), report);
    } else {
        report.error("store", error, "use another store, or the oncekey version that matches its schema");
    }
    None
}

/// Reports a missing or outdated schema.
fn report_migration_needed(config: &StoreConfig, message: String, report: &mut Report) {
    if config.auto_migrate {
        report.warn("store", message, Some("`serve` migrates the schema at startup; `oncekey migrate` does it now"));
    } else {
        report.fail("store", ErrorKind::Unavailable, message, "run `oncekey migrate`, or set auto_migrate = true");
    }
}

/// Reports the guarantee levels of the store and routes, and checks them against `require`.
async fn check_guarantee(store: &dyn Store, config: &Config, report: &mut Report) {
    let result = timeout(config.store.timeout, store.guarantee()).await;
    let result = result.unwrap_or_else(|_| Err(StoreError::NotApplied("no response within store_timeout".into())));
    let guarantee = match result {
        Ok(guarantee) => guarantee,
        Err(error) => return report.error("promise", error, "check the store"),
    };
    let level = guarantee_levels(&config.routes, &guarantee).lowest();
    report.ok("promise", format_args!("store: {}, weakest route: {level}", guarantee.level));
    for limit in &guarantee.limits {
        report.warn("promise", limit, None);
    }
    if let Err(error) = check_requirements(&config.routes, &guarantee) {
        report.fail("promise", ErrorKind::Config, error, "change the limiting setting, or lower `require`");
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
