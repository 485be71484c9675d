//! Network, server and process faults with gateways that share a PostgreSQL server. Results are
//! checked by [`super::history`].

mod clocks;
mod concurrency;
mod crashes;
mod cuts;
mod full_disk;
mod load;
mod privileges;
mod stalls;
mod termination;
