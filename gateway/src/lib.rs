//! The `oncekey` command: a reverse proxy that executes each operation once, and its operator commands.
//!
//! This library serves the binary and its tests, and has no stable interface. To protect a Rust
//! service, use the `oncekey` or the `oncekey-tower` crate.
//!
//! [`cli`] parses the arguments, [`config`] loads the settings, and `lifecycle` starts, reloads and
//! drains the gateway. A request then passes through:
//!
//! ```text
//! proxy server ──▶ request span ──▶ idempotency layer ──▶ upstream client
//!                                          │
//!                                        store
//! ```

pub mod admin;
mod admin_server;
mod auth;
mod check;
pub mod cli;
pub mod config;
mod error;
mod files;
mod guarantees;
mod http_client;
mod jwt;
mod lifecycle;
mod options;
mod process;
mod reload;
mod scopes;
mod service;
mod startup;
pub mod store_factory;
mod systemd;
mod traces;
