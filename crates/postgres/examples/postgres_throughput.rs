//! Measures claims and outcomes per second, and server CPU time, at concurrency 1, 32 and 128.
//!
//! Run `cargo run -p oncekey-postgres --release --example postgres_throughput [URL]`. Without
//! a URL, the example starts PostgreSQL 15 with `fsync` on, so the result depends on the disk of
//! the temporary directory. CPU time is not measured for an external server.

use oncekey_postgres::{PostgresOptions, PostgresStore, migrate};
use oncekey_store::StoreHandle;
use oncekey_testkit::store::throughput;
use oncekey_testkit::{PostgresServer, Release};

#[tokio::main]
async fn main() {
    let mut server = None;
    let url = std::env::args().nth(1).unwrap_or_else(|| {
        let started = PostgresServer::start_with(Release::V15, "fsync = on", &[]).expect("PostgreSQL 15 starts");
        server.insert(started).url("postgres")
    });
    let options = PostgresOptions::from_url(&url).expect("valid URL");
    migrate(&options).await.expect("migrated");
    let store: StoreHandle = StoreHandle::from(PostgresStore::open(options).await.expect("the store opens"));
    let cpu_micros = || {
        let cpu_time = server.as_ref().map(|server| server.cpu_time().expect("server CPU time"));
        cpu_time.map_or(0, |time| u64::try_from(time.as_micros()).expect("CPU time fits in u64"))
    };
    throughput(&store, "µs of server CPU", cpu_micros).await;
}
