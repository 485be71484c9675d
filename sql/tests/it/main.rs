//! Calls the SQL functions directly on real servers, as applications and the libraries do (protocol rules Q1 to Q8).

mod abandoned;
mod arguments;
mod calls;
mod claims;
mod commits;
mod escalation;
mod fixture;
mod installer;
mod leases;
mod maintenance;
mod privileges;
mod responses;
mod resumable;
mod unknown;
mod upgrade_locks;
mod upgrades;
mod webhooks;
