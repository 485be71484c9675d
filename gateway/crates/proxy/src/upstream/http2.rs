//! The HTTP/2 upstream client. The parent module opens sockets and selects the protocol.
//!
//! This uses `h2` directly because hyper's client hides 1xx responses, after which a refused stream may
//! have been executed. It also cannot raise `h2`'s limit on small unread frames, which closes the connection.

mod body;
mod connection;
mod exchange;
mod pool;

pub(super) use self::body::RecvBody;
pub(super) use self::connection::{Connection, StreamPermit};
pub(super) use self::exchange::send;
pub(super) use self::pool::{Checkout, Pool};
