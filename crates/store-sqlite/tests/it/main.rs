//! The SQLite store: the suites of all stores, and what only a store in a file can show.

mod batching;
mod damage;
mod files;
mod lasting;
mod place;
mod requests;
mod scopes;
mod transactions;

use oncekey_store_test::{suite, transaction_suite};
use place::{fixture, transaction_fixture};

suite!(fixture);
transaction_suite!(transaction_fixture);
