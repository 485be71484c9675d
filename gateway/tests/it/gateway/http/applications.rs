//! Real application servers close connections after five idle seconds. The gateway must never send
//! a request on a connection that is about to close.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::{
    AppUpstream, Direction, FaultProxy, NodeHttp2Upstream, NodeUpstream, PythonHttp2Upstream, PythonUpstream,
    TestRequest, TestResponse, by_tier,
};

use crate::gateway::harness::{Gateway, assert_problem, order};

/// Requests per burst, and therefore the number of idle connections afterwards.
const BURST_SIZE: usize = 8;

/// Idle time before each burst. Values cluster around the gateway's reuse limit (1 s) and the
/// application's idle timeout (5 s).
const IDLE_MS: [u64; 25] = [
    0, 900, 950, 980, 990, 995, 1000, 1005, 1010, 1020, 1050, 1100, 700, 985, 998, 1002, 1500, 0, 4900, 4980, 4995,
    5000, 5010, 5050, 5100,
];

/// The subset of [`IDLE_MS`] that the default tier uses.
const IDLE_MS_SHORT: [u64; 6] = [0, 990, 1000, 1010, 4995, 5010];

async fn send_burst(gateway: &Gateway, number: usize) {
    let keys: Vec<_> = (0..BURST_SIZE).map(|index| format!("order-{number}-{index}")).collect();
    let responses = join_all(keys.iter().map(|key| gateway.send(&order(key)))).await;
    for (key, response) in keys.iter().zip(responses) {
        assert_eq!((response.status.as_u16(), response.problem()), (201, None), "{key}: {response:?}");
        assert_eq!(response.json()["amount"], 1200);
    }
}

async fn execution_count(gateway: &Gateway, key: &str) -> u64 {
    let response = gateway.send(&TestRequest::get(format!("/count?key={key}"))).await;
    response.json()["count"].as_u64().expect("count")
}

async fn assert_survives_idle_close(application: &AppUpstream, settings: &str) {
    let gateway = Gateway::start(&application.url(), settings).await;
    let pauses = by_tier(&IDLE_MS_SHORT[..], &IDLE_MS);
    for (number, &idle) in pauses.iter().enumerate() {
        // Idle time is under test, so there is no event to wait for.
        tokio::time::sleep(Duration::from_millis(idle)).await;
        send_burst(&gateway, number).await;
    }
    for number in 0..pauses.len() {
        for index in 0..BURST_SIZE {
            let key = format!("order-{number}-{index}");
            assert_eq!(execution_count(&gateway, &key).await, 1, "{key}");
        }
    }
    let replay = gateway.send(&order("order-0-0")).await;
    assert!(replay.is_replay());
    assert_eq!(execution_count(&gateway, "order-0-0").await, 1);
    gateway.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn upstream_idle_close_loses_no_requests() {
    let (python, node) = (PythonUpstream::start().await, NodeUpstream::start().await);
    let (python, node) = (python.expect("start FastAPI"), node.expect("start Express"));
    tokio::join!(assert_survives_idle_close(&python, ""), assert_survives_idle_close(&node, ""));
}

#[tokio::test]
#[ignore = "slow"]
async fn http2_upstream_idle_close_loses_no_requests() {
    let (python, node) = (PythonHttp2Upstream::start().await, NodeHttp2Upstream::start().await);
    let (python, node) = (python.expect("start FastAPI"), node.expect("start Node.js server"));
    let settings = "upstream_http = \"2\"\n";
    tokio::join!(assert_survives_idle_close(&python, settings), assert_survives_idle_close(&node, settings));
}

/// Sends a request after the application closes the previous connection, but before the gateway
/// receives the FIN.
async fn send_after_delayed_close(application: &AppUpstream, settings: &str, key: &str) -> TestResponse {
    let proxy = FaultProxy::start(application.address()).await;
    let gateway = Gateway::start(&proxy.url(), settings).await;
    assert_eq!(gateway.send(&order(&format!("{key}-before"))).await.status, 201);
    proxy.hold();
    // Wait for the application to close the idle connection.
    proxy.wait_for_holds(Direction::Down, 1).await;
    // The gateway may have closed its side too.
    let holds = proxy.holds(Direction::Up);
    let response = gateway.send_in_background(&order(key));
    proxy.wait_for_holds(Direction::Up, holds + 1).await;
    proxy.release();
    response.await
}

#[tokio::test]
async fn stale_connection_is_not_reused() {
    let application = PythonUpstream::start().await.expect("start FastAPI");
    let (response, control) = tokio::join!(
        send_after_delayed_close(&application, "", "new"),
        // Negative control: reusing the stale connection loses the request.
        send_after_delayed_close(&application, "upstream_idle_timeout = \"1h\"\n", "old"),
    );
    assert_eq!((response.status.as_u16(), response.problem()), (201, None), "{response:?}");
    assert_eq!(application.count("new").await.expect("count"), 1);
    assert_problem(&control, 504, "outcome-unknown");
    assert_eq!(application.count("old").await.expect("count"), 0);
}
