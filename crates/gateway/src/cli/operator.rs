//! Operator commands. All of them work directly on a `Store`, except `health`, which
//! connects to a gateway's admin listener.
//!
//! The caller parses arguments and opens the store. `--json` output uses the admin API's types
//! ([`crate::admin::view`]). Running gateways see changes within `replay_cache_ttl` without being
//! notified.

mod audit;
mod change;
mod copy;
mod health;
mod list;
mod maintenance;
mod show;
mod user;

pub(crate) use audit::audit;
pub(crate) use change::{ChangeOptions, Selection, change};
pub(crate) use copy::{copy, reactivate};
pub(crate) use health::health;
pub(crate) use list::list;
pub(crate) use maintenance::{stats, sweep};
pub(crate) use show::show;
pub(crate) use user::current_user;

/// A command does not run long enough to notice a jump of the store's clock, so it always trusts that
/// clock to decide which records have expired.
const TRUST_STORE_CLOCK: bool = true;

#[cfg(test)]
mod tests;
