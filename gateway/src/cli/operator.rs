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
pub(crate) use change::change;
pub(crate) use copy::{copy, reactivate};
pub(crate) use health::health;
pub(crate) use list::list;
pub(crate) use maintenance::{stats, sweep};
pub(crate) use show::show;
pub(crate) use user::current_user;

#[cfg(test)]
mod tests;
