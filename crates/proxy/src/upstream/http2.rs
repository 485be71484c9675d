//! The HTTP/2 upstream client. The parent module opens sockets and selects the protocol.
//!
//! This uses `h2` directly because hyper's client would break two guarantees. It queues requests on
//! a full connection, long after the claim check that must immediately precede sending. It also
//! treats a body that ends in RST_STREAM(CANCEL) as complete.

mod body;
mod connection;
mod exchange;
mod pool;

pub(super) use self::body::RecvBody;
pub(super) use self::connection::{Connection, StreamPermit};
pub(super) use self::exchange::send;
pub(super) use self::pool::{Checkout, Pool};
