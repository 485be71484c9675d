//! Runs the scenarios on the stores that need a server.

use oncekey_postgres::{PostgresOptions, PostgresStore};
use oncekey_redis::{RedisOptions, RedisStore};
use oncekey_testkit::TEST_TIMEOUT;
use oncekey_testkit::shared::{POSTGRES_15, REDIS_7, key_prefix};

use crate::model::check;
use crate::model::cluster::Encryption;

fn check_postgres(seed: u64, encryption: Encryption) {
    let server = &*POSTGRES_15;
    let runtime = tokio::runtime::Runtime::new().expect("start runtime");
    let url = server.url(&runtime.block_on(server.database()).expect("create database"));
    let options = PostgresOptions::from_url(&url).expect("valid URL").with_timeout(TEST_TIMEOUT);
    runtime.block_on(oncekey_postgres::migrate(&options)).expect("migrate");
    check(seed, encryption, async |namespace, clock| {
        let options = options.clone().with_namespace(namespace).with_clock(clock);
        PostgresStore::open(options).await.expect("open store").into()
    });
}

fn check_redis(seed: u64, encryption: Encryption) {
    let options = RedisOptions::from_url(&REDIS_7.url()).expect("valid URL");
    let options = options.with_subprefix(&key_prefix()).with_timeout(TEST_TIMEOUT);
    check(seed, encryption, async |namespace, clock| {
        let options = options.clone().with_namespace(namespace).with_clock(clock);
        oncekey_redis::migrate(options.clone()).await.expect("migrate");
        RedisStore::open(options).await.expect("open store").into()
    });
}

#[test]
#[ignore = "slow"]
fn guarantees_hold_on_postgres() {
    check_postgres(3, Encryption::Off);
}

#[test]
#[ignore = "slow"]
fn guarantees_hold_on_encrypted_postgres() {
    check_postgres(4, Encryption::On);
}

#[test]
#[ignore = "slow"]
fn guarantees_hold_on_redis() {
    check_redis(5, Encryption::Off);
}

#[test]
#[ignore = "slow"]
fn guarantees_hold_on_encrypted_redis() {
    check_redis(6, Encryption::On);
}
