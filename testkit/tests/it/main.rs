//! Tests for the testkit itself.

#![expect(clippy::unwrap_used, reason = "the lint exempts `#[test]` functions but not their helpers")]

mod apps;
mod client;
mod process;
mod proxy;
#[cfg(feature = "store")]
mod store;
#[cfg(feature = "tls")]
mod tls;
mod upstream_counts;
mod upstream_cuts;
mod upstream_http2;
mod upstream_responses;
