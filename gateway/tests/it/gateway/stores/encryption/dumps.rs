//! Puts a canary string in requests and responses, then searches dumps of each store for it.

use std::path::Path;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, TestRequest};

use super::{KEY_1, KEY_1_CONFIG};
use crate::gateway::harness::Gateway;
use crate::server;
use crate::server::start_redis;

/// The scope, key and path are stored unencrypted, so they contain no canary.
fn canary_request(key: &str) -> TestRequest {
    TestRequest::post("/orders?q=canary-query")
        .scope("acc-1")
        .key(key)
        .header("authorization", "Bearer canary.credential")
        .header("x-test-body", "echo")
        .header("x-test-header", "Location: /orders/1?token=canary-location")
        .header("x-test-header", "Set-Cookie: answer=canary-cookie")
        .json(r#"{"secret":"canary-body"}"#)
}

/// Stores completed, failed and manually resolved responses.
async fn populate(gateway: &Gateway) {
    let first = gateway.send(&canary_request("done")).await;
    assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
    let failed = gateway.send(&canary_request("failed").header("x-test-status", "429")).await;
    assert_eq!(failed.status, 429);
    let lost = gateway.send(&canary_request("lost").header("x-test-cut", "fin")).await;
    let id = lost.header("oncekey-operation-id").expect("operation ID");
    let resolution = r#"{"as":"completed","response":{"status":200,"body":"canary-resolution"}}"#;
    let resolve = TestRequest::post(format!("/api/v1/records/{id}/resolve")).json(resolution);
    let resolved = gateway.admin_send(&resolve).await;
    assert_eq!(resolved.status, 200, "{resolved:?}");
    for (key, expected) in [("done", "canary-body"), ("lost", "canary-resolution")] {
        let replay = gateway.send(&canary_request(key)).await;
        assert!(replay.is_replay(), "{replay:?}");
        assert!(String::from_utf8_lossy(&replay.body).contains(expected), "{replay:?}");
    }
    assert_eq!(gateway.send(&canary_request("done").json("{\"other\":1}")).await.problem(), Some("key-reused"));
}

fn count_matches(dump: &[u8], needle: &[u8]) -> usize {
    dump.windows(needle.len()).filter(|window| window.eq_ignore_ascii_case(needle)).count()
}

fn count_canaries(dump: &[u8]) -> usize {
    // `pg_dump` writes binary values in hex, so also search for the hex encoding of `canary`.
    count_matches(dump, b"canary") + count_matches(dump, b"63616e617279")
}

/// Counts canaries in the database file and its WAL.
async fn leaks_in_sqlite(settings: &str) -> usize {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start_with_env(&[KEY_1], &upstream.url(), settings).await;
    populate(&gateway).await;
    let parts = ["", "-wal"].map(|suffix| std::fs::read(format!("{}{suffix}", gateway.store_file().display())));
    let dump: Vec<u8> = parts.into_iter().flat_map(|part| part.expect("read file")).collect();
    gateway.stop().await;
    count_canaries(&dump)
}

#[tokio::test]
async fn sqlite_files_contain_no_plaintext() {
    assert_eq!(leaks_in_sqlite(KEY_1_CONFIG).await, 0);
}

async fn leaks_in_postgres(settings: &str) -> usize {
    let upstream = CountingUpstream::start().await;
    let database = server::database().await;
    let gateway = Gateway::on_store_with_env(&[KEY_1], &POSTGRES_15.url(&database), &upstream.url(), settings).await;
    populate(&gateway).await;
    gateway.stop().await;
    count_canaries(POSTGRES_15.dump(&database).expect("dump store").as_bytes())
}

#[tokio::test]
async fn postgres_dump_contains_no_plaintext() {
    assert_eq!(leaks_in_postgres(KEY_1_CONFIG).await, 0);
}

/// Concatenates all files under `directory`.
fn read_files(directory: &Path) -> Vec<u8> {
    let entries = std::fs::read_dir(directory)
        .expect("list directory")
        .map(|entry| entry.expect("entry should be readable").path());
    entries
        .flat_map(|path| if path.is_dir() { read_files(&path) } else { std::fs::read(path).unwrap_or_default() })
        .collect()
}

/// The number of canaries in each store.
#[derive(Debug, PartialEq)]
struct Leaks {
    /// In the keys and the append-only file (AOF).
    redis: usize,
    postgres: usize,
}

/// Uses Redis in front of PostgreSQL if `as_lock` is set, and as the only store otherwise.
async fn leaks_with_redis(as_lock: bool, settings: &str) -> Leaks {
    let server = start_redis("appendonly yes\nappendfsync always").await;
    let upstream = CountingUpstream::start().await;
    let database = server::database().await;
    let (store, settings) = if as_lock {
        (POSTGRES_15.url(&database), format!("redis_lock = \"{}\"\n{settings}", server.url()))
    } else {
        (server.url(), settings.to_owned())
    };
    let gateway = Gateway::on_store_with_env(&[KEY_1], &store, &upstream.url(), &settings).await;
    populate(&gateway).await;
    let peer = gateway.start_peer_with_env(&[KEY_1], &upstream.url(), &settings).await;
    assert!(peer.send(&canary_request("done")).await.is_replay());
    let dump = server.dump("*").expect("dump store").into_bytes();
    assert!(as_lock || count_matches(&dump, b"oncekey") >= 1, "dump should contain keys");
    let log = read_files(server.directory());
    assert!(count_matches(&log, b"SELECT") >= 1, "AOF should contain commands");
    gateway.stop().await;
    peer.stop().await;
    Leaks {
        redis: count_canaries(&dump) + count_canaries(&log),
        postgres: count_canaries(POSTGRES_15.dump(&database).expect("dump store").as_bytes()),
    }
}

#[tokio::test]
async fn redis_contains_no_plaintext() {
    for as_lock in [false, true] {
        assert_eq!(leaks_with_redis(as_lock, KEY_1_CONFIG).await, Leaks { redis: 0, postgres: 0 }, "{as_lock}");
    }
}

/// Locks contain no request or response data, even without encryption.
#[tokio::test]
async fn control_unencrypted_stores_contain_plaintext() {
    assert!(leaks_in_sqlite("").await >= 3);
    assert!(leaks_in_postgres("").await >= 3);
    assert!(leaks_with_redis(false, "").await.redis >= 3);
    let leaks = leaks_with_redis(true, "").await;
    assert!(leaks.redis == 0 && leaks.postgres >= 3, "{leaks:?}");
}
