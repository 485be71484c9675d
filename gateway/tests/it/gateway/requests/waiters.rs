//! Many duplicates of one slow request all get its response without delaying other keys.

use futures_util::future::join_all;
use oncekey_testkit::raise_open_files;

use crate::gateway::harness::{assert_problem, order, raw_order, setup};

#[tokio::test]
async fn waiters_do_not_block_other_keys() {
    raise_open_files().expect("raise open file limit");
    // The duplicates must outwait all the other keys, however slow the machine is.
    let (upstream, gateway) = setup("[defaults]\nmax_waiters_per_key = 500\nduplicate_wait = '1h'").await;
    let slow = order("slow").header("x-test-gate", "slow");
    let original = gateway.send_in_background(&slow);
    upstream.wait_for_requests(1).await;
    let duplicates: Vec<_> = (0..500).map(|_| gateway.send_in_background(&slow)).collect();
    gateway.wait_for_metric("oncekey_waiters 500").await;
    let overflow = gateway.send(&slow).await;
    assert_problem(&overflow, 503, "overloaded");
    assert!(overflow.header("retry-after").is_some());

    let send_other_keys = async |worker| {
        let client = gateway.client();
        for number in 0..100 {
            let response = client.call(&order(&format!("{worker}-{number}"))).await.expect("response");
            assert_eq!((response.status.as_u16(), response.is_replay()), (201, false), "{response:?}");
        }
    };
    join_all((0..4).map(&send_other_keys)).await;

    upstream.open_gate("slow");
    let original = original.await;
    assert_eq!((original.status.as_u16(), original.is_replay()), (201, false));
    for replay in join_all(duplicates).await {
        assert_eq!((replay.status.as_u16(), replay.is_replay(), &replay.body), (201, true, &original.body));
    }
    assert_eq!(upstream.executions("acc-1", "slow"), 1);
    assert_eq!(upstream.total(), 401, "each other key executed once");
    gateway.stop().await;
}

#[tokio::test]
async fn disconnected_waiters_free_their_slots() {
    let (upstream, gateway) =
        setup("[defaults]\nmax_waiters_per_key = 3\nduplicate_wait = '10m'\nresponse_timeout = '10m'").await;
    let first = gateway.send_in_background(&order("k").header("x-test-gate", "k"));
    upstream.wait_for_requests(1).await;
    let mut clients = [gateway.raw().await, gateway.raw().await, gateway.raw().await];
    for client in &mut clients {
        client.write(raw_order("k", &[])).await.expect("send");
    }
    gateway.wait_for_metric("oncekey_waiters 3").await;
    let [reset, closed, mut half_closed] = clients;
    reset.reset().expect("reset");
    drop(closed);
    half_closed.finish().await.expect("half-close");
    gateway.wait_for_metric("oncekey_waiters 0").await;

    let mut late = gateway.raw().await;
    late.write(raw_order("k", &[])).await.expect("send");
    gateway.wait_for_metric("oncekey_waiters 1").await;
    // The gateway watches a waiter's connection to notice a disconnect. If it discarded bytes in doing
    // so, this pipelined request would get no response.
    late.write(raw_order("next", &[])).await.expect("send");
    upstream.open_gate("k");
    assert_eq!(first.await.status, 201);
    for response in [half_closed.read_response().await, late.read_response().await, late.read_response().await] {
        assert_eq!(response.expect("response").status, 201);
    }
    assert_eq!(upstream.total(), 2);
}
