//! Tests against real servers: the conformance suite on the oldest and newest supported releases
//! and on each topology, and Redis-specific behavior.

mod encryption;
mod failovers;
mod faults;
mod fixture;
mod queue;
mod records;
mod shadow;
mod tls;

mod redis_7 {
    use crate::fixture::redis_7;
    oncekey_store_test::suite!(redis_7);
}

mod valkey_9 {
    use crate::fixture::valkey_9;
    oncekey_store_test::suite!(valkey_9);
}

mod sentinel {
    use crate::fixture::sentinel;
    oncekey_store_test::suite!(sentinel);
}

mod cluster {
    use crate::fixture::cluster;
    oncekey_store_test::suite!(cluster);
}

mod valkey_cluster {
    use crate::fixture::valkey_cluster;
    oncekey_store_test::suite!(valkey_cluster);
}

mod encrypted_redis_7 {
    use crate::fixture::encrypted_redis_7;
    oncekey_store_test::suite!(encrypted_redis_7);
}

mod encrypted_valkey_cluster {
    use crate::fixture::encrypted_valkey_cluster;
    oncekey_store_test::suite!(encrypted_valkey_cluster);
}

mod tls_and_acl {
    use crate::tls::secured;
    oncekey_store_test::suite!(secured);
}
