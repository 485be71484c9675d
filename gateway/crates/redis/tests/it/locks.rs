//! Locks in front of another store.

use std::time::Duration;

use futures_util::FutureExt as _;
use oncekey_redis::{RedisLocks, RedisOptions};
use oncekey_store::OperationLocks;
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::store::samples;
use oncekey_testkit::{FaultProxy, RedisRelease, RedisServer, TEST_TIMEOUT, wait_until};
use tokio::time::{sleep, timeout};

fn locks(prefix: &str) -> RedisLocks {
    RedisLocks::new(RedisOptions::from_url(&REDIS_7.url()).expect("valid URL").with_subprefix(prefix)).expect("client")
}

/// A slow reply counts as no lock, so every read is repeated until it has the expected result.
#[tokio::test]
async fn only_the_holder_extends_or_frees_a_lock() {
    let prefix = key_prefix();
    let (holder, other) = (locks(&prefix), locks(&prefix));
    let id = samples::identity("acc-1", "k").id();
    let expect = async |value: Option<&[u8]>| {
        wait_until("the lock's value", async || (other.get(id).await.as_deref() == value).then_some(())).await;
    };
    let (long, short) = (Duration::from_hours(1), Duration::from_millis(1));

    holder.lock(id, b"first", long).await;
    expect(Some(b"first")).await;
    assert_eq!(locks(&key_prefix()).get(id).await, None, "another prefix has its own locks");
    other.lock(id, b"second", short).await;
    other.unlock(id, b"second").await;
    expect(Some(b"first")).await;

    holder.lock(id, b"first", short).await;
    expect(None).await;
    holder.lock(id, b"third", long).await;
    expect(Some(b"third")).await;
    holder.unlock(id, b"third").await;
    expect(None).await;
}

#[tokio::test]
async fn unlock_wakes_another_node() {
    let prefix = key_prefix();
    let (holder, waiter) = (locks(&prefix), locks(&prefix));
    let id = samples::identity("acc-1", "k").id();
    // The subscription starts in the background, so the first notifications may be missed.
    let unlock = wait_until("a notification", async || {
        holder.unlock(id, b"value").await;
        None::<()>
    });
    tokio::select! {
        woken = timeout(TEST_TIMEOUT, waiter.watch_unlock(id)) => woken.expect("the waiter wakes"),
        () = unlock => {}
    }
}

#[tokio::test]
async fn late_replies_open_the_circuit() {
    let server = RedisServer::start(RedisRelease::Redis7).expect("start Redis");
    let proxy = FaultProxy::start(server.address()).await;
    let options = RedisOptions::from_url(&format!("redis://{}", proxy.address())).expect("valid URL");
    let locks = RedisLocks::new(options).expect("client");
    let id = samples::identity("acc-1", "k").id();
    for _ in 0..20 {
        proxy.hold_responses();
        let mut read = locks.get(id);
        // Only an open circuit answers without waiting.
        if (&mut read).now_or_never().is_some() {
            return;
        }
        assert_eq!(read.await, None);
        proxy.release();
        sleep(Duration::from_millis(50)).await;
    }
    panic!("the circuit stayed closed");
}
