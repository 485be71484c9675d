//! Servers, clients and proxies for oncekey's tests and benchmarks.
//!
//! - [`CountingUpstream`]: counts executions per scope and key. Request headers script its responses.
//! - [`FaultProxy`]: a TCP proxy that closes connections, or drops or holds traffic.
//! - [`Process`]: a child process with captured output, signals and resource usage.
//! - [`Client`], [`Http2Client`]: clients for valid requests.
//! - [`RawClient`], [`FrameClient`]: clients that send arbitrary bytes or HTTP/2 frames.
//! - `tls` (feature): a test certificate authority and a TLS-terminating proxy.
//! - [`PythonUpstream`], [`NodeUpstream`]: FastAPI and Express applications.
//! - [`PythonHttp2Upstream`], [`NodeHttp2Upstream`]: the same API over HTTP/2.
//! - [`PostgresServer`], [`Pooler`]: PostgreSQL 15 and 18, PgBouncer and Pgpool-II.
//! - [`RedisServer`], [`RedisSentinels`], [`RedisCluster`]: Redis 7.0 and Valkey 9.
//! - `store` (feature): the store conformance suite and store faults.
//! - [`docs`]: the code samples of the documentation.
//! - [`shared`]: the PostgreSQL and Redis servers that all tests of a run share.
//!
//! Servers listen on an ephemeral loopback port and stop when dropped. Waits fail after
//! [`TEST_TIMEOUT`]. Assertions about oncekey's behavior belong in the tests, not in this crate.

mod apps;
mod client;
pub mod docs;
pub mod frames;
mod http2;
mod loopback;
mod postgres;
mod process;
mod proxy;
mod raw_client;
mod redis;
pub mod shared;
#[cfg(feature = "store")]
pub mod store;
mod tier;
#[cfg(feature = "tls")]
pub mod tls;
mod tools;
mod update;
mod upstream;
mod wait;
mod watchdog;

use std::time::Duration;

pub use apps::{AppUpstream, NodeHttp2Upstream, NodeUpstream, PythonHttp2Upstream, PythonUpstream, run_python};
pub use client::{Client, TestRequest, TestResponse};
pub use frames::FrameClient;
pub use http2::{Http2Client, collect_response};
pub use loopback::{free_address, raise_open_files, scratch_dir};
pub use postgres::{CommitFaultProxy, CutPoint, Pooler, Postgres, PostgresServer, Release, libfaketime};
pub use process::{Lines, MemoryUsage, Process, children, memory};
pub use proxy::{Direction, FaultProxy};
pub use raw_client::{RawClient, RawResponse};
pub use redis::{Redis, RedisCluster, RedisRelease, RedisSentinels, RedisServer};
pub use tempfile::TempDir;
pub use tier::by_tier;
pub use tools::{directory as tool_directory, node, python, python_with_oncekey};
pub use upstream::{CountingUpstream, Options, RecordedRequest, payload};
pub use wait::{block_until, try_wait_until, wait_until};

/// The timeout for waits in this crate. It is long enough for a busy machine and still catches hung tests.
pub const TEST_TIMEOUT: Duration = Duration::from_mins(1);

/// SQL that adds 1,500 expired records to an installed schema. A sweep can delete them only in small batches.
pub const BACKLOG_ON_SLOW_DISK: &str = include_str!("backlog.sql");

/// How to close a TCP connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseMode {
    /// Close gracefully. The peer reads all earlier data, then EOF.
    Fin,
    /// Send a reset (`SO_LINGER` 0). The peer's next read fails.
    Rst,
}
