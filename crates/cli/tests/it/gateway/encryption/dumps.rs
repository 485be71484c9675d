//! A canary in all that a request and its answer hold: after an encrypted run no dump of the store holds one.

use std::path::Path;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Call, CountingUpstream, RedisRelease, RedisServer};
use tokio::task::spawn_blocking;

use super::{FIRST, KEY_1};
use crate::gateway::stand::Gateway;
use crate::server;

/// What stays readable has none: scope, key and path.
fn call(key: &str) -> Call {
    Call::post("/orders?q=canary-query")
        .scope("acc-1")
        .key(key)
        .header("authorization", "Bearer canary.credential")
        .header("x-test-body", "echo")
        .header("x-test-header", "Location: /orders/1?token=canary-location")
        .header("x-test-header", "Set-Cookie: answer=canary-cookie")
        .json(r#"{"secret":"canary-body"}"#)
}

/// Lets requests be accepted to be executed later.
const ACCEPTING: (&str, &str) = ("ONCEKEY_ASYNC", "allowed");

/// Answers that are kept in every way there is: `completed`, `failed`, an operator's; and, where that is allowed, a request
/// with its credential that is to be tried again.
async fn fill(gateway: &Gateway) {
    let accepted =
        gateway.send(&call("accepted").header("prefer", "respond-async").header("x-test-status", "429")).await;
    assert!([202, 429].contains(&accepted.status.as_u16()), "{accepted:?}");
    let first = gateway.send(&call("done")).await;
    assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
    let failed = gateway.send(&call("failed").header("x-test-status", "429")).await;
    assert_eq!(failed.status, 429);
    let lost = gateway.send(&call("lost").header("x-test-cut", "fin")).await;
    let id = lost.header("oncekey-operation-id").expect("an id");
    let verdict = r#"{"as":"completed","response":{"status":200,"body":"canary-verdict"}}"#;
    let resolve = Call::post(format!("/api/records/{id}/resolve")).json(verdict);
    let resolved = oncekey_testkit::Client::new(gateway.admin).call(&resolve).await.expect("an answer");
    assert_eq!(resolved.status, 200, "{resolved:?}");
    for (key, holds) in [("done", "canary-body"), ("lost", "canary-verdict")] {
        let replay = gateway.send(&call(key)).await;
        assert!(replay.is_replay(), "{replay:?}");
        assert!(String::from_utf8_lossy(&replay.body).contains(holds), "{replay:?}");
    }
    assert_eq!(gateway.send(&call("done").json("{\"other\":1}")).await.problem(), Some("key-reused"));
}

fn counted(dump: &[u8], wanted: &[u8]) -> usize {
    dump.windows(wanted.len()).filter(|window| window.eq_ignore_ascii_case(wanted)).count()
}

fn canaries(dump: &[u8]) -> usize {
    // As text, and as a dump of PostgreSQL spells bytes.
    counted(dump, b"canary") + counted(dump, b"63616e617279")
}

/// Every byte of the database, its log included.
async fn in_files(settings: &str) -> usize {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::within(&[KEY_1, ACCEPTING], &upstream.url(), settings).await;
    fill(&gateway).await;
    let parts = ["", "-wal"].map(|end| std::fs::read(format!("{}{end}", gateway.store_file().display())));
    let dump: Vec<u8> = parts.into_iter().flat_map(|part| part.expect("a file")).collect();
    gateway.end().await;
    canaries(&dump)
}

#[tokio::test]
async fn no_file_of_sqlite_holds_a_canary() {
    assert_eq!(in_files(FIRST).await, 0);
}

async fn in_postgres(settings: &str) -> usize {
    let (upstream, database) = (CountingUpstream::start().await, server::database().await);
    let gateway =
        Gateway::on_server_within(&[KEY_1, ACCEPTING], &POSTGRES_15.url(&database), &upstream.url(), settings).await;
    fill(&gateway).await;
    gateway.end().await;
    canaries(POSTGRES_15.dump(&database).expect("dumped").as_bytes())
}

#[tokio::test]
async fn no_dump_of_postgres_holds_a_canary() {
    assert_eq!(in_postgres(FIRST).await, 0);
}

/// The bytes of all files below a directory.
fn files(directory: &Path) -> Vec<u8> {
    let entries = std::fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    entries
        .flat_map(|path| if path.is_dir() { files(&path) } else { std::fs::read(path).unwrap_or_default() })
        .collect()
}

/// In Redis as the store, or in front of PostgreSQL if there is a mode: in every key, and in the log that it appends to. And in
/// the PostgreSQL behind it.
async fn in_redis(mode: &str, settings: &str) -> (usize, usize) {
    let start = || RedisServer::start_with(RedisRelease::Redis7, "appendonly yes\nappendfsync always", &[]);
    let server = spawn_blocking(start).await.expect("no panic").expect("Redis 7 starts");
    let (upstream, database) = (CountingUpstream::start().await, server::database().await);
    let (store, settings) = match mode {
        "" => (server.url(), settings.to_owned()),
        _ => (POSTGRES_15.url(&database), format!("fast = \"{}\"\nfast_mode = \"{mode}\"\n{settings}", server.url())),
    };
    let environment = if mode == "lock" { vec![KEY_1] } else { vec![KEY_1, ACCEPTING] };
    let gateway = Gateway::on_server_within(&environment, &store, &upstream.url(), &settings).await;
    fill(&gateway).await;
    // A node that doesn't remember the answer has it copied.
    let other = gateway.second_within(&[KEY_1], &upstream.url(), &settings).await;
    assert!(other.send(&call("done")).await.is_replay());
    let dump = server.dump("*").expect("dumped").into_bytes();
    assert!(counted(&dump, b"oncekey") >= 1, "there are keys");
    let log = files(server.directory());
    assert!(counted(&log, b"SELECT") >= 1, "and a log");
    for gateway in [gateway, other] {
        gateway.end().await;
    }
    let behind = canaries(POSTGRES_15.dump(&database).expect("dumped").as_bytes());
    (canaries(&dump) + canaries(&log), behind)
}

#[tokio::test]
async fn no_key_of_redis_holds_a_canary() {
    for mode in ["", "cache", "lock"] {
        assert_eq!(in_redis(mode, FIRST).await, (0, 0), "{mode}");
    }
}

/// The negative control: they are looked for where they are. What runs, and is all that Redis has under `lock`, holds no
/// answer yet.
#[tokio::test]
async fn without_encryption_all_of_them_hold_them() {
    assert!(in_files("").await >= 3);
    assert!(in_postgres("").await >= 3);
    assert!(in_redis("", "").await.0 >= 3);
    let (before, behind) = in_redis("cache", "").await;
    assert!(before >= 1 && behind >= 3, "{before} {behind}");
    assert!(in_redis("lock", "").await.1 >= 3);
}
