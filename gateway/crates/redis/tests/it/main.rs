//! Tests against real servers: the conformance suite on the oldest and newest supported releases
//! and on each topology, and Redis-specific behavior.

mod encryption;
mod failovers;
mod faults;
mod fixture;
mod listing;
mod locks;
mod records;
mod settled;
mod tls;

mod redis_7 {
    oncekey_testkit::store::suite!(crate::fixture::redis_7);
}

mod valkey_9 {
    oncekey_testkit::store::suite!(
        #[ignore = "needs Valkey"]
        crate::fixture::valkey_9
    );
}

mod sentinel {
    oncekey_testkit::store::suite!(
        #[ignore = "needs Redis Sentinel"]
        crate::fixture::sentinel
    );
}

mod cluster {
    oncekey_testkit::store::suite!(
        #[ignore = "needs Redis Cluster"]
        crate::fixture::cluster
    );
}

mod valkey_cluster {
    oncekey_testkit::store::suite!(
        #[ignore = "needs Valkey"]
        crate::fixture::valkey_cluster
    );
}

mod encrypted_redis_7 {
    oncekey_testkit::store::suite!(crate::fixture::encrypted_redis_7);
}

mod encrypted_valkey_cluster {
    oncekey_testkit::store::suite!(
        #[ignore = "needs Valkey"]
        crate::fixture::encrypted_valkey_cluster
    );
}

mod tls_and_acl {
    oncekey_testkit::store::suite!(crate::tls::secured);
}

oncekey_testkit::store::namespace_suite!(
    #[ignore = "needs Redis Cluster"]
    crate::fixture::two_namespaces
);
