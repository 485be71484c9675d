//! Requests with a compressed body.

use std::io::Write as _;
use std::time::Duration;

use axum::extract::FromRequest as _;
use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::future::{join_all, try_join_all};
use http::StatusCode;
use oncekey::Once;
use oncekey::axum::Idempotent;
use oncekey_testkit::by_tier;
use sqlx::PgPool;
use sqlx::postgres::PgPoolOptions;

use crate::fixture::{Answer, Shop, post};

const MIB: usize = 1024 * 1024;
const POOL_SIZE: u32 = 4;

fn gzip(body: &[u8], level: Compression) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    encoder.write_all(body).unwrap();
    encoder.finish().unwrap()
}

/// Sends a compressed body to a handler that does not read it, and returns the answer's summary.
async fn send(once: &Once<PgPool>, key: &str, body: Vec<u8>) -> String {
    let mut request = post(key, body);
    request.headers_mut().insert("content-encoding", "gzip".parse().unwrap());
    let request = <Idempotent>::from_request(request, &()).await.unwrap();
    let response = request.run(once, "alice", async |_, _| Ok::<_, StatusCode>(StatusCode::CREATED)).await;
    Answer::read(response).await.summary()
}

/// Returns the most memory that this process has had, in MiB.
fn peak_memory() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let kibibytes = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")).unwrap();
    kibibytes.trim().parse::<usize>().unwrap() / 1024
}

#[tokio::test]
async fn request_waits_for_a_connection_without_its_decoded_body() {
    // The first request waits until all the others are hashed, which can take minutes on a busy machine.
    let pool = PgPoolOptions::new().max_connections(POOL_SIZE).acquire_timeout(Duration::from_hours(1));
    let pool = pool.connect_lazy(&Shop::open().await.url()).unwrap();
    // Open every connection now. The hashing would otherwise hold up their logins, which PostgreSQL ends after a minute.
    drop(try_join_all((0..POOL_SIZE).map(|_| pool.acquire())).await.unwrap());
    let once = Once::new(pool);
    let body = gzip(&vec![b'a'; MIB], Compression::best());
    let keys: Vec<_> = (0..by_tier(100, 900)).map(|number| format!("key-{number}")).collect();

    let before = peak_memory();
    let answers = join_all(keys.iter().map(|key| send(&once, key, body.clone()))).await;
    let growth = peak_memory() - before;
    eprintln!("{} requests of {} bytes added {growth} MiB to {before} MiB", keys.len(), body.len());
    assert_eq!(answers, vec!["201"; keys.len()]);
    assert!(growth < keys.len() / 2);
}

#[tokio::test]
async fn retry_is_decoded_for_the_recipe_of_its_record() {
    let shop = Shop::open().await;
    assert_eq!(send(&shop.once().await, "k", gzip(b"order", Compression::best())).await, "201");
    let changed = shop.once().await.fingerprint_ignore(["/sent_at"]);
    assert_eq!(send(&changed, "k", gzip(b"order", Compression::none())).await, "201 replay");
    assert_eq!(send(&changed, "k", gzip(b"other", Compression::none())).await, "409 key-reused");
}
