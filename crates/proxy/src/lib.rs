//! The HTTP transport of the oncekey gateway.
//!
//! ```text
//! client ──▶ server ──▶ any tower service ──▶ upstream ──▶ API
//! ```
//!
//! - [`server`] accepts HTTP/1 and HTTP/2 connections, enforces limits and rejects ambiguous requests.
//! - [`upstream`] forwards requests. Unlike a general-purpose client, it reports whether a failed
//!   request may have been executed, which decides whether a retry is safe.
//! - [`tls`] loads and renews the certificates for both sides.
//! - [`Drain`] shuts connections down gracefully.
//!
//! This crate does not read configuration files or handle idempotency keys. `oncekey-gateway` fills in
//! the option structs and puts the idempotency layer between the two sides.

mod client_info;
mod drain;
mod headers;
#[cfg(test)]
mod scripted;
pub mod server;
pub mod tls;
pub mod upstream;

pub use drain::Drain;
