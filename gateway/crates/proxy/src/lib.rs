//! The HTTP transport of the oncekey gateway.
//!
//! ```text
//! client ──▶ server ──▶ idempotency layer ──▶ upstream ──▶ API
//! ```
//!
//! - [`server`] accepts HTTP/1 and HTTP/2 connections, enforces limits and rejects ambiguous requests.
//! - [`upstream`] forwards requests. Unlike a general-purpose client, it reports whether a failed
//!   request may have been executed, which decides whether a retry is safe.
//! - [`tls`] loads and renews the certificates for both sides.
//! - [`Drain`] shuts connections down gracefully.
//!
//! [`ProxyService`] joins the two sides. This crate reads no configuration files; `oncekey-gateway` fills in
//! the option structs.

mod client_info;
mod drain;
mod headers;
#[cfg(test)]
mod scripted;
pub mod server;
mod service;
pub mod tls;
pub mod upstream;

pub use drain::Drain;
pub use service::ProxyService;
