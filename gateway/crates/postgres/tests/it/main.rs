//! Tests against real servers: the conformance suite on the oldest and newest supported releases
//! and through PgBouncer, plus PostgreSQL-specific tests.

mod batching;
mod confirmation;
mod disconnects;
mod encryption;
mod failover;
mod faults;
mod fixture;
mod plans;
mod prepared;
mod receivers;
mod schema;
mod sql_completion;
mod sql_interface;
mod stalls;
mod standbys;
mod tls;
mod transitions;

mod postgres_15 {
    use crate::fixture::direct_15;
    oncekey_testkit::store::suite!(direct_15);
}

mod postgres_18 {
    use crate::fixture::direct_18;
    oncekey_testkit::store::suite!(
        #[ignore = "needs PostgreSQL 18"]
        direct_18
    );
}

mod custom_schema {
    use crate::fixture::custom_schema;
    oncekey_testkit::store::suite!(custom_schema);
}

mod encrypted {
    use crate::fixture::encrypted;
    oncekey_testkit::store::suite!(encrypted);
}

mod pgbouncer {
    use crate::fixture::pooled;
    oncekey_testkit::store::suite!(
        #[ignore = "needs PgBouncer"]
        pooled
    );
}

oncekey_testkit::store::namespace_suite!(crate::fixture::two_namespaces);
