//! Calls the SQL functions directly on real servers, as applications and the libraries do (protocol rules Q1 to Q8).

mod abandoned;
mod arguments;
mod bystanders;
mod calls;
mod claims;
mod commits;
mod durability;
mod escalation;
mod fast_paths;
mod fixture;
mod gateway;
mod installer;
mod leases;
mod maintenance;
mod outcomes;
mod privileges;
mod races;
mod records;
mod responses;
mod resumable;
mod steps;
mod unknown;
mod upgrade_locks;
mod upgrades;
mod values;
mod webhooks;
