//! The store against real servers: the shared suite on the oldest and the newest release, on single servers, behind sentinels and
//! on clusters, and what only this store can show.

mod accepted;
mod failovers;
mod faults;
mod place;
mod records;
mod sealing;
mod shadow;
mod tls;

mod redis_7 {
    use crate::place::redis_7;
    oncekey_store_test::suite!(redis_7);
}

mod valkey_9 {
    use crate::place::valkey_9;
    oncekey_store_test::suite!(valkey_9);
}

mod sentinel {
    use crate::place::sentinel;
    oncekey_store_test::suite!(sentinel);
}

mod cluster {
    use crate::place::cluster;
    oncekey_store_test::suite!(cluster);
}

mod valkey_cluster {
    use crate::place::valkey_cluster;
    oncekey_store_test::suite!(valkey_cluster);
}

mod sealed_redis_7 {
    use crate::place::sealed_redis_7;
    oncekey_store_test::suite!(sealed_redis_7);
}

mod sealed_valkey_cluster {
    use crate::place::sealed_valkey_cluster;
    oncekey_store_test::suite!(sealed_valkey_cluster);
}

mod tls_and_acl {
    use crate::tls::guarded;
    oncekey_store_test::suite!(guarded);
}
