//! The gateway on each store: connections, guarantee levels, encryption, backups and stored formats.

mod backup;
mod empty_schemas;
pub(super) mod encryption;
mod guarantees;
mod maintenance;
mod namespaces;
mod postgres;
mod redis;
mod remote_wait;
mod store_connections;
mod stored_formats;
mod volatile;
