//! The conformance suites and SQLite-specific tests.

mod batching;
mod corruption;
mod durability;
mod files;
mod fixture;
mod queue_storage;

use fixture::fixture;
use oncekey_store_test::suite;

suite!(fixture);

oncekey_store_test::namespace_suite!(crate::fixture::two_namespaces);
