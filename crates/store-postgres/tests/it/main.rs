//! The store against real servers: the shared suite on the oldest and the newest release, directly and through PgBouncer, and
//! what only this store can show.

mod accepting;
mod batching;
mod cuts;
mod faults;
mod place;
mod plans;
mod prepared;
mod schema;
mod scopes;
mod sealing;
mod seed;
mod standbys;
#[cfg(feature = "tower")]
mod steps;
mod tls;
#[cfg(feature = "sqlx")]
mod transactions;
mod transitions;

mod postgres_15 {
    use crate::place::direct_15;
    oncekey_store_test::suite!(direct_15);
}

mod postgres_18 {
    use crate::place::direct_18;
    oncekey_store_test::suite!(direct_18);
}

mod sealed {
    use crate::place::sealed;
    oncekey_store_test::suite!(sealed);
}

mod pgbouncer {
    use crate::place::pooled;
    oncekey_store_test::suite!(pooled);
}
