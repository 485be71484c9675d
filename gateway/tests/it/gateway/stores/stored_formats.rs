//! Replays the records of each stored format, so that an upgrade cannot lose them.
//!
//! A *fixture set* in `tests/stored-formats` holds a snapshot of each store, and the settings and requests
//! that produced it. Each snapshot has one namespace without encryption and one with it. The stores
//! run with their clocks set to a fixed date, so the records never expire.

mod forms;
mod record;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_core::Scope;
use oncekey_core::sql::{Schema, VERSION};
use oncekey_store::{Clock as _, SystemClock};
use oncekey_testkit::{
    CountingUpstream, PostgresServer, RawResponse, RedisServer, Release, TempDir, libfaketime, scratch_dir,
};
use serde::{Deserialize, Serialize};

use self::forms::forms;
use crate::command::{EXIT_UNAVAILABLE, assert_failure, run, stderr};
use crate::exactly_once::Sql;
use crate::gateway::harness::Gateway;

/// The name and digest of each set. Add a line for each format, and never change an existing one.
const SETS: [(&str, &str); 4] = [
    ("format-1", "822bef746e98e8a55a398af7bbf895a4f5d4a9bfac08aebf39cd2eb13d19207c"),
    ("format-2", "b0e67720b83a85590d1063f63748729be6935ff576e478bbe04f65b6056c15af"),
    ("format-3", "4045a72032f3b85e901633e3ef61bb1393f3d06ab5fdc5beb05bc04c8415a04a"),
    ("format-4", "49df72e39ca0407367504cd0abef620b45d3f5272599f98b15cd14803f1a4c7e"),
];

/// Parts of the SQL functions, after and before each optimization that has no `Upgrade`. Callers get the same results
/// from both, so an existing schema keeps the second until its version rises. Empty this list with each `Upgrade`.
const OPTIMIZATIONS: [(&str, &str); 0] = [];

/// The files that describe the two namespaces of a set.
const MANIFESTS: [&str; 2] = ["plain.json", "encrypted.json"];

/// The operation in each PostgreSQL snapshot that an application claimed through the SQL interface.
const SQL_CLAIM: &str = "oncekey.claim('acc-1', 'sql-interface', sha256('order'))";

/// The operation in each PostgreSQL snapshot that an application claimed with a lease and never finished.
const LEASED_CLAIM: &str = "oncekey.claim('acc-1', 'leased', sha256('order'), lease => '5 minutes')";

/// The store's time when a set is recorded: 2024-01-01T00:00:00Z, in seconds.
const RECORDED_AT: i64 = 1_704_067_200;

/// The store's time when a set is replayed. All leases have expired by then, but no record has.
const REPLAYED_AT: i64 = RECORDED_AT + 3600;

#[derive(Debug, PartialEq, Deserialize, Serialize)]
struct Manifest {
    /// The configuration file.
    settings: String,
    /// The value of `ONCEKEY_KEY_1`.
    encryption_key: String,
    operations: Vec<Operation>,
}

/// A stored operation. In `request` and `body`, each character stands for one byte.
#[derive(Debug, PartialEq, Deserialize, Serialize)]
struct Operation {
    name: String,
    /// A complete `POST` request.
    request: String,
    retry: Retry,
    /// The original response.
    response: Response,
}

/// What happens when an operation's request is repeated.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
enum Retry {
    Replays,
    /// The record is `failed`.
    Executes,
    Problem(String),
}

#[derive(Debug, PartialEq, Deserialize, Serialize)]
struct Response {
    status: u16,
    headers: Vec<String>,
    body: String,
    trailers: Vec<String>,
}

impl Response {
    /// Leaves out the headers that are generated for each delivery.
    fn new(raw: &RawResponse) -> Self {
        let lines = |lines: &[(String, String)]| {
            let generated = ["date", "content-length", "transfer-encoding", "trailer", "idempotent-replayed"];
            let lines = lines.iter().map(|(name, value)| (name.to_lowercase(), value));
            let mut lines: Vec<_> = lines.filter(|(name, _)| !generated.contains(&name.as_str())).collect();
            // Only the order of lines with the same name is significant.
            lines.sort_by(|(left, _), (right, _)| left.cmp(right));
            lines.iter().map(|(name, value)| format!("{name}: {value}")).collect()
        };
        Self {
            status: raw.status,
            headers: lines(&raw.headers),
            body: to_text(&raw.body),
            trailers: lines(&raw.trailers),
        }
    }

    fn operation_id(&self) -> Option<&str> {
        self.headers.iter().find_map(|line| line.strip_prefix("oncekey-operation-id: "))
    }
}

fn to_text(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

fn to_bytes(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(character).expect("one byte per character")).collect()
}

#[derive(Clone, Copy, Debug)]
enum Backend {
    Sqlite,
    Postgres,
    Redis,
}

impl Backend {
    const ALL: [Self; 3] = [Self::Sqlite, Self::Postgres, Self::Redis];

    const fn snapshot_name(self) -> &'static str {
        match self {
            Self::Sqlite => "sqlite.sqlite3",
            Self::Postgres => "postgres.sql",
            Self::Redis => "valkey.rdb",
        }
    }
}

/// A store whose clock is set to a fixed date.
enum Store {
    /// SQLite uses the gateway's clock.
    Sqlite {
        directory: TempDir,
        clock_offset: i64,
    },
    Postgres(PostgresServer),
    Redis(RedisServer),
}

impl Store {
    /// Starts a store at `time`. It is empty unless there is a snapshot.
    fn start(backend: Backend, time: i64, snapshot: Option<&Path>) -> Self {
        let clock_offset = time - SystemClock.now().as_micros() / 1_000_000;
        let content = snapshot.map(|file| fs::read(file).expect("read snapshot"));
        match backend {
            Backend::Sqlite => {
                let directory = scratch_dir().expect("create directory");
                if let Some(content) = content {
                    fs::write(directory.path().join("oncekey.db"), content).expect("write database");
                }
                Self::Sqlite { directory, clock_offset }
            }
            Backend::Postgres => {
                let server = PostgresServer::start_with_clock(Release::V15).expect("start PostgreSQL");
                server.set_clock(clock_offset).expect("set clock");
                if let Some(file) = snapshot {
                    let mut psql = Command::new(server.program("psql"));
                    psql.args(["--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file"]).arg(file).arg(server.url("postgres"));
                    let output = psql.output().expect("run psql");
                    assert!(output.status.success(), "{output:?}");
                }
                Self::Postgres(server)
            }
            Backend::Redis => {
                let files = content.as_deref().map(|content| ("dump.rdb", content));
                Self::Redis(RedisServer::start_with_clock_offset(clock_offset, files.as_slice()).expect("start Valkey"))
            }
        }
    }

    async fn gateway(&self, upstream: &CountingUpstream, settings: &str, environment: &[(&str, &str)]) -> Gateway {
        let mut environment = environment.to_vec();
        let (library, offset);
        let url = match self {
            Self::Sqlite { directory, clock_offset } => {
                library = libfaketime().expect("find libfaketime").display().to_string();
                offset = format!("{clock_offset:+}");
                environment.extend([("LD_PRELOAD", &*library), ("FAKETIME", &offset)]);
                environment.push(("FAKETIME_DONT_FAKE_MONOTONIC", "1"));
                format!("sqlite:{}", directory.path().join("oncekey.db").display())
            }
            Self::Postgres(server) => server.url("postgres"),
            Self::Redis(server) => server.url(),
        };
        Gateway::on_store_with_env(&environment, &url, &upstream.url(), settings).await
    }
}

fn set_directory(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored-formats").join(name)
}

/// Loads one snapshot of a set and repeats the request of each operation.
async fn replay(set: &Path, backend: Backend) {
    let store = Store::start(backend, REPLAYED_AT, Some(&set.join(backend.snapshot_name())));
    for name in MANIFESTS {
        let file = set.join(name);
        let manifest: Manifest = serde_json::from_slice(&fs::read(&file).expect("read manifest")).expect("manifest");
        let upstream = CountingUpstream::start().await;
        let gateway =
            store.gateway(&upstream, &manifest.settings, &[("ONCEKEY_KEY_1", &manifest.encryption_key)]).await;
        let mut executions = 0;
        for operation in &manifest.operations {
            let context = format!("{} in {} on {backend:?}", operation.name, file.display());
            check_retry(&gateway, operation, &context).await;
            executions += u32::from(operation.retry == Retry::Executes);
            assert_eq!(upstream.total(), executions, "{context}");
        }
        gateway.stop().await;
    }
    // The gateway has upgraded the schema by now, so these calls run the current functions.
    if let Store::Postgres(server) = &store {
        let replay = r#"('completed', 201, '{"link": ["</b>", "</a>"]}', 'order')"#;
        let check =
            format!("DO $$ BEGIN ASSERT (SELECT (result, status, headers, body) = {replay} FROM {SQL_CLAIM}); END $$");
        server.execute("postgres", &check).await.expect("the SQL interface should replay its record");
        let check = format!("DO $$ BEGIN ASSERT (SELECT result = 'unknown' FROM {LEASED_CLAIM}); END $$");
        server.execute("postgres", &check).await.expect("the lease should have passed");
    }
}

async fn check_retry(gateway: &Gateway, operation: &Operation, context: &str) {
    let request = to_bytes(&operation.request);
    // A different request is rejected only if the record was found. A webhook has separate keys for each method.
    if operation.name != "webhook" {
        let different = gateway.exchange(to_bytes(&operation.request.replacen("POST", "PUT", 1))).await;
        assert_eq!(different.values("oncekey-problem"), ["key-reused"], "{context}");
    }

    let raw = gateway.exchange(&request).await;
    let (response, original) = (Response::new(&raw), &operation.response);
    assert_eq!(response.operation_id(), original.operation_id(), "{context}: {response:?}");
    let is_replay = raw.values("idempotent-replayed") == ["true"];
    match &operation.retry {
        Retry::Replays => assert_eq!((is_replay, &response), (true, original), "{context}"),
        Retry::Executes => assert_eq!((is_replay, response.status), (false, original.status), "{context}"),
        Retry::Problem(code) => assert_eq!(raw.values("oncekey-problem"), [code], "{context}"),
    }
    // A record of format version 1 has no host name, so it also replays for a request that has none. A webhook has
    // separate keys for each host.
    if operation.retry == Retry::Replays
        && context.contains("tests/stored-formats/format-1")
        && operation.name != "webhook"
    {
        let raw = gateway.exchange(to_bytes(&operation.request.replacen("api.example", "127.0.0.1", 1))).await;
        assert_eq!(&Response::new(&raw), original, "{context}");
    }
}

/// Returns the SHA-256 of the names and contents of a set's files.
fn digest(set: &Path) -> String {
    let mut names: Vec<_> = fs::read_dir(set).expect("list set").map(|file| file.expect("file").file_name()).collect();
    names.sort();
    let file_digest = |name| Scope::digest(&fs::read(set.join(name)).expect("read file"));
    let lines: Vec<_> = names.iter().map(|name| format!("{} {}", file_digest(name), name.display())).collect();
    Scope::digest(lines.join("\n").as_bytes())
}

/// Undoes the [`OPTIMIZATIONS`] in a line of SQL, and the alignment of its comment, which they can change.
fn without_optimizations(line: &str) -> String {
    let line = OPTIMIZATIONS.iter().fold(line.to_owned(), |line, (after, before)| line.replace(after, before));
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

async fn replay_all(backend: Backend) {
    for (name, _) in SETS {
        replay(&set_directory(name), backend).await;
    }
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn schema_of_each_format_upgrades_to_that_of_a_fresh_installation() {
    let install_and_dump = async |snapshot: Option<&Path>| {
        let Store::Postgres(server) = Store::start(Backend::Postgres, REPLAYED_AT, snapshot) else { unreachable!() };
        server.execute("postgres", &Schema::default().install_statement()).await.expect("install");
        let lines = server.dump_schema("postgres").expect("run pg_dump");
        lines.iter().map(|line| without_optimizations(line)).collect::<Vec<_>>()
    };
    let fresh = install_and_dump(None).await;
    for (name, _) in SETS {
        let upgraded = install_and_dump(Some(&set_directory(name).join(Backend::Postgres.snapshot_name()))).await;
        let difference = fresh.iter().zip(&upgraded).find(|(fresh, upgraded)| fresh != upgraded);
        assert!(fresh == upgraded, "a change since {name} has no `Upgrade`: {difference:#?}");
    }
}

/// The holder's lock conflicts with every lock that would make a request wait.
#[tokio::test]
#[ignore = "needs faketime"]
async fn upgrade_from_version_1_locks_no_records() {
    let snapshot = set_directory("format-3").join(Backend::Postgres.snapshot_name());
    let Store::Postgres(server) = Store::start(Backend::Postgres, REPLAYED_AT, Some(&snapshot)) else { unreachable!() };
    let store = server.url("postgres");
    let older = format!("schema version 1 is older than the required version {VERSION}; run `oncekey migrate`");
    assert_failure(&run(&["records", "list", "--store", &store]), EXIT_UNAVAILABLE, &[&older]);

    let holder = Sql::connect(&store).await;
    holder.execute("BEGIN; SELECT FROM oncekey.idempotency_keys FOR UPDATE").await;
    holder.execute("SELECT oncekey.claim('acc-1', 'running', sha256(''))").await;
    let migrated = run(&["migrate", "--store", &store]);
    assert!(stderr(&migrated).contains(&format!("schema version 1 upgraded to {VERSION}")), "{migrated:?}");
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn records_of_each_format_replay_from_sqlite() {
    replay_all(Backend::Sqlite).await;
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn records_of_each_format_replay_from_postgres() {
    replay_all(Backend::Postgres).await;
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn records_of_each_format_replay_from_redis() {
    replay_all(Backend::Redis).await;
}

/// Returns the forms that the current code writes, and that none of `sets` has.
async fn forms_missing_from(sets: &[(&str, &str)], backend: Backend) -> BTreeSet<String> {
    let mut missing = forms(&record::fill_store(backend).await.0).await;
    for (name, _) in sets {
        let store = Store::start(backend, REPLAYED_AT, Some(&set_directory(name).join(backend.snapshot_name())));
        missing = &missing - &forms(&store).await;
    }
    missing
}

/// No test would notice if a later release could not read a form that no set has.
#[tokio::test]
#[ignore = "needs faketime"]
async fn each_form_that_the_current_code_writes_is_in_a_set() {
    for backend in Backend::ALL {
        let missing = forms_missing_from(&SETS, backend).await;
        assert!(missing.is_empty(), "add a set, as in docs/internals/testing.md; {backend:?} has {missing:#?}");
    }
}

#[tokio::test]
#[ignore = "needs faketime"]
async fn control_first_two_sets_lack_the_host_of_format_3() {
    assert!(forms_missing_from(&SETS[..2], Backend::Postgres).await.contains("recipe host3+DIGEST"));
}

#[test]
fn no_set_was_rewritten() {
    assert_eq!(fs::read_dir(set_directory("")).expect("list sets").count(), SETS.len(), "list each set in SETS");
    for (name, expected) in SETS {
        assert_eq!(digest(&set_directory(name)), expected, "the set {name} was changed; restore its files");
    }
}
