//! Which receivers of the WAL count as standbys for the guarantee level (protocol rule G4).

use std::fs;
use std::process::Command;
use std::sync::Arc;

use oncekey_store::Guarantee;
use oncekey_store::GuaranteeLevel::{self, AtMostOnce, AtMostOnceUntilFailover};
use oncekey_testkit::{PostgresServer, Process, Release, TempDir, scratch_dir};

use crate::fixture::{SqlClient, configure, migrated, open_with_server_clock, run_blocking, start_server};

/// Two roles for the store. Only the first has `pg_monitor`.
const MONITOR: &str = "monitor";
const PLAIN: &str = "plain";

const SET_UP: &str = "
    CREATE ROLE plain LOGIN;
    GRANT USAGE ON SCHEMA oncekey TO plain;
    GRANT ALL ON ALL TABLES IN SCHEMA oncekey TO plain;
    CREATE ROLE monitor LOGIN IN ROLE plain, pg_monitor;
    CREATE PUBLICATION changes";

const NOTE: &str = "oncekey.idempotency_nodes WHERE owner = 'standby was seen'";

/// A program that connects for replication, but cannot be promoted.
#[derive(Clone, Copy, Debug)]
enum Tool {
    ChangeStream,
    /// Like a logical subscriber during its first copy, it connects to a database and uses no slot.
    FirstCopy,
    BaseBackup,
    Archiver,
    IdleConnection,
}

struct Primary {
    server: Arc<PostgresServer>,
    database: String,
}

impl Primary {
    async fn start(release: Release) -> Self {
        let server = start_server(release, "fsync = on\nwal_level = logical");
        let database = migrated(&server).await;
        server.execute(&database, SET_UP).await.expect("the roles are created");
        Self { server, database }
    }

    fn url(&self) -> String {
        self.server.url(&self.database)
    }

    async fn wait_for_receivers(&self, count: i64, condition: &str) {
        let sql = format!("SELECT count(*) FROM pg_stat_replication WHERE {condition}");
        SqlClient::connect_to(&self.url()).await.wait_for_count(&sql, count).await;
    }

    /// Starts `tool`, and waits until it is at work. It runs until the result is dropped.
    async fn connect(&self, tool: Tool) -> (Process, TempDir) {
        let (program, arguments, parameters, is_ready) = match tool {
            Tool::ChangeStream => (
                "pg_recvlogical",
                "--create-slot --start --slot=changes --plugin=pgoutput --file=- -F1 -s1 -oproto_version=1 -opublication_names=changes",
                "",
                "application_name = 'pg_recvlogical' AND flush_lsn IS NOT NULL",
            ),
            Tool::FirstCopy => ("psql", "-X --file=idle.sql", "?replication=database", "application_name = 'psql'"),
            Tool::BaseBackup => (
                "pg_basebackup",
                "--pgdata=backup --checkpoint=fast --max-rate=32k --status-interval=1",
                "",
                "application_name = 'pg_basebackup' AND flush_lsn IS NOT NULL",
            ),
            Tool::Archiver => (
                "pg_receivewal",
                "--directory=. --synchronous --no-loop",
                "",
                "application_name = 'pg_receivewal' AND flush_lsn IS NOT NULL",
            ),
            Tool::IdleConnection => ("psql", "-X --file=idle.sql", "?replication=true", "application_name = 'psql'"),
        };
        let directory = scratch_dir().expect("directory");
        fs::write(directory.path().join("idle.sql"), "IDENTIFY_SYSTEM \\watch 600").expect("script");
        let mut command = Command::new(self.server.program(program));
        command.args(arguments.split(' ')).arg(format!("--dbname={}{parameters}", self.url())).current_dir(&directory);
        let process = Process::start(&mut command).expect(program);
        self.wait_for_receivers(1, is_ready).await;
        (process, directory)
    }

    /// Returns the guarantee that a new store with this role reports.
    async fn guarantee(&self, role: &str) -> Guarantee {
        let store = open_with_server_clock(&self.url().replace("//postgres@", &format!("//{role}@"))).await;
        store.guarantee().await.expect("guarantee")
    }

    async fn level(&self, role: &str) -> GuaranteeLevel {
        self.guarantee(role).await.level
    }

    /// Deletes the note that a standby was seen, and returns whether there was one.
    async fn take_note(&self) -> bool {
        let db = SqlClient::connect_to(&self.url()).await;
        db.execute("SET synchronous_commit = local").await;
        db.count(&format!("WITH deleted AS (DELETE FROM {NOTE} RETURNING 1) SELECT count(*) FROM deleted")).await == 1
    }

    /// Asserts that each role by itself finds a standby, and remembers it.
    async fn assert_has_standby(&self, case: &str) {
        for role in [MONITOR, PLAIN] {
            assert_eq!(
                (self.level(role).await, self.take_note().await),
                (AtMostOnceUntilFailover, true),
                "{case}, {role}"
            );
        }
    }
}

/// Asserts that the `roles` do not count `tool`, and that any other role does.
async fn assert_is_no_standby(tool: Tool, roles: &[&str]) {
    for release in Release::for_tier() {
        let primary = Primary::start(release).await;
        let _running = primary.connect(tool).await;
        for role in [MONITOR, PLAIN] {
            let expected = if roles.contains(&role) { (AtMostOnce, false) } else { (AtMostOnceUntilFailover, true) };
            assert_eq!((primary.level(role).await, primary.take_note().await), expected, "{release:?}, {role}");
        }
    }
}

#[tokio::test]
async fn change_stream_is_no_standby() {
    assert_is_no_standby(Tool::ChangeStream, &[MONITOR, PLAIN]).await;
}

#[tokio::test]
async fn first_copy_of_a_subscriber_is_no_standby() {
    assert_is_no_standby(Tool::FirstCopy, &[MONITOR, PLAIN]).await;
}

#[tokio::test]
async fn base_backup_is_no_standby() {
    assert_is_no_standby(Tool::BaseBackup, &[MONITOR, PLAIN]).await;
}

#[tokio::test]
async fn archiver_is_no_standby_for_a_role_that_can_tell() {
    assert_is_no_standby(Tool::Archiver, &[MONITOR]).await;
}

#[tokio::test]
async fn idle_connection_is_no_standby_for_a_role_that_can_tell() {
    assert_is_no_standby(Tool::IdleConnection, &[MONITOR]).await;
}

#[tokio::test]
async fn no_standby_is_synchronous_if_a_tool_can_fill_the_quorum() {
    for release in Release::for_tier() {
        for (tool, name) in [(Tool::Archiver, "pg_receivewal"), (Tool::ChangeStream, "pg_recvlogical")] {
            let primary = Primary::start(release).await;
            let _standby = primary.server.standby("second").expect("the standby starts");
            primary.wait_for_receivers(1, "replay_lsn IS NOT NULL").await;
            let _running = primary.connect(tool).await;
            // The setting, the priorities that it gives to the standby and to the tool, and the level.
            for (names, [of_standby, of_tool], level) in [
                ("second", [1, 0], AtMostOnce),
                ("TOOL", [0, 1], AtMostOnceUntilFailover),
                ("FIRST 2 (TOOL, second)", [2, 1], AtMostOnce),
                ("FIRST 1 (TOOL, second)", [2, 1], AtMostOnceUntilFailover),
                ("ANY 1 (*)", [1, 1], AtMostOnceUntilFailover),
                ("ANY 2 (*)", [1, 1], AtMostOnce),
                ("\tany\t02\t(*)", [1, 1], AtMostOnce),
                ("FIRST 1 (second, TOOL)", [1, 2], AtMostOnceUntilFailover),
                ("2(second, TOOL)", [1, 2], AtMostOnce),
                ("2, second, TOOL", [2, 3], AtMostOnceUntilFailover),
                (r#""ANY 2 (", second, TOOL"#, [2, 3], AtMostOnceUntilFailover),
            ] {
                configure(&primary.url(), "synchronous_standby_names", &names.replace("TOOL", name)).await;
                let priority = format!("CASE application_name WHEN 'second' THEN {of_standby} ELSE {of_tool} END");
                primary.wait_for_receivers(2, &format!("sync_priority = {priority}")).await;
                assert_eq!(primary.level(MONITOR).await, level, "{release:?}, {name}, {names}");
            }
        }
    }
}

#[tokio::test]
async fn level_is_unverified_if_the_role_cannot_see_the_quorum() {
    for release in Release::for_tier() {
        let primary = Primary::start(release).await;
        let _standby = primary.server.standby("second").expect("the standby starts");
        configure(&primary.url(), "synchronous_standby_names", "*").await;
        primary.wait_for_receivers(1, "sync_state = 'sync'").await;
        let guarantee = primary.guarantee(PLAIN).await;
        assert_eq!(guarantee.level, AtMostOnceUntilFailover, "{release:?}");
        assert!(guarantee.limits[0].contains("pg_monitor"), "{guarantee:?}");
        assert_eq!(guarantee.assume(Some(AtMostOnce)).level, AtMostOnce, "{release:?}");
    }
}

#[tokio::test]
async fn base_backup_that_can_replace_the_synchronous_standby_lowers_the_level() {
    for release in Release::for_tier() {
        let primary = Primary::start(release).await;
        let standby = Arc::new(primary.server.standby("second").expect("the standby starts"));
        configure(&primary.url(), "synchronous_standby_names", "*").await;
        primary.wait_for_receivers(1, "sync_state = 'sync'").await;
        assert_eq!(primary.level(MONITOR).await, AtMostOnce, "{release:?}");
        let _running = primary.connect(Tool::BaseBackup).await;
        primary.wait_for_receivers(2, "sync_state <> 'async'").await;
        assert_eq!(primary.level(MONITOR).await, AtMostOnceUntilFailover, "{release:?}");

        run_blocking(&standby, PostgresServer::stop).await;
        primary.wait_for_receivers(0, "application_name = 'second'").await;
        primary.wait_for_receivers(1, "sync_state = 'sync'").await;
        for role in [MONITOR, PLAIN] {
            assert_eq!(primary.level(role).await, AtMostOnceUntilFailover, "{release:?}, {role}");
        }
    }
}

#[tokio::test]
async fn real_standbys_count_for_every_role() {
    for release in Release::for_tier() {
        let primary = Primary::start(release).await;
        let standby = Arc::new(primary.server.standby("second").expect("the standby starts"));
        primary.wait_for_receivers(1, "replay_lsn IS NOT NULL").await;
        primary.assert_has_standby("asynchronous").await;

        let _cascading = standby.standby("third").expect("the standby starts");
        primary.wait_for_receivers(1, "replay_lsn IS NOT NULL").await;
        primary.assert_has_standby("cascading").await;

        configure(&standby.url(&primary.database), "recovery_min_apply_delay", "1h").await;
        primary.server.execute(&primary.database, "CREATE TABLE delayed ()").await.expect("commit");
        primary.wait_for_receivers(1, "replay_lsn < flush_lsn").await;
        primary.assert_has_standby("delayed").await;

        primary.level(MONITOR).await;
        run_blocking(&standby, PostgresServer::stop).await;
        primary.wait_for_receivers(0, "TRUE").await;
        for role in [MONITOR, PLAIN] {
            assert_eq!(primary.level(role).await, AtMostOnceUntilFailover, "disconnected, {role}");
        }

        assert!(primary.take_note().await);
        assert_eq!(primary.level(PLAIN).await, AtMostOnce);
        let slot = "SELECT pg_create_physical_replication_slot('second')";
        primary.server.execute(&primary.database, slot).await.expect("slot");
        for role in [MONITOR, PLAIN] {
            assert_eq!(primary.level(role).await, AtMostOnceUntilFailover, "an unused slot, {role}");
        }
    }
}

/// Until its first report, such a standby looks like an archiver that has just connected.
#[tokio::test]
async fn standby_that_sends_no_reports_counts() {
    for release in Release::for_tier() {
        let primary = Primary::start(release).await;
        configure(&primary.url(), "wal_receiver_status_interval", "0").await;
        let _standby = primary.server.standby("second").expect("the standby starts");
        primary.wait_for_receivers(1, "state = 'streaming'").await;
        assert_eq!(primary.level(MONITOR).await, AtMostOnceUntilFailover, "{release:?}");
    }
}
