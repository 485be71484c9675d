//! The conformance suites and SQLite-specific tests.

mod batching;
mod corruption;
mod durability;
mod erasure;
mod files;
mod fixture;

use fixture::fixture;
use oncekey_testkit::store::suite;

suite!(fixture);

oncekey_testkit::store::namespace_suite!(crate::fixture::two_namespaces);
