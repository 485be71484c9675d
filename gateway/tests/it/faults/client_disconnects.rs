//! Clients close or reset their connection at each phase of a request. A complete request is
//! executed, recorded and replayed. An incomplete one has no effect.
//!
//! The `x-test-gate` header keeps a request running at the upstream until the test opens the gate, so that
//! the client can disconnect during execution. Each scenario ends with retries.

use std::net::SocketAddr;

use oncekey_testkit::{RawClient, payload};

use super::fixture::{Fixture, Gateway};
use super::history::{BODY, SCOPE, Stats};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CloseMode {
    /// Shut down the write side and keep reading.
    HalfClose,
    /// Close with FIN.
    Close,
    /// Close with RST.
    Reset,
}

const CLOSE_MODES: [CloseMode; 3] = [CloseMode::HalfClose, CloseMode::Close, CloseMode::Reset];

struct Scenario {
    fixture: Fixture,
    gateway: Gateway,
}

impl Scenario {
    async fn new() -> Self {
        let fixture = Fixture::new().await;
        let gateway = fixture.gateway().start().await;
        Self { fixture, gateway }
    }

    /// Sends `bytes` on a new connection and returns it.
    async fn send_raw(&self, bytes: impl AsRef<[u8]>) -> RawClient {
        let mut client = RawClient::connect(self.gateway.address).await.expect("connect");
        client.write(bytes).await.expect("send");
        client
    }

    /// Closes the connection. Returns the client if it can still read.
    async fn disconnect(&self, mut client: RawClient, key: &str, mode: CloseMode) -> Option<RawClient> {
        match mode {
            CloseMode::HalfClose => {
                client.finish().await.expect("half-close");
                return Some(client);
            }
            CloseMode::Close => drop(client),
            CloseMode::Reset => client.reset().expect("reset connection"),
        }
        self.fixture.history.record_disconnect(key);
        None
    }

    /// Reads and records the response of a half-closed client.
    async fn read_response(&self, client: Option<RawClient>, key: &str) {
        if let Some(mut client) = client {
            let response = client.read_response().await.expect("half-closed client should get a response");
            assert_eq!(response.status, 201, "{response:?}");
            self.fixture.history.record_raw(key, &response);
        }
    }

    /// Sends the key twice. The first request may execute it, and the checker needs to see a replay
    /// last.
    async fn send_twice(&self, key: &str) {
        for _ in 0..2 {
            self.fixture.send(self.gateway.address, key, &[]).await;
        }
    }

    async fn check(self) -> Result<Stats, String> {
        self.fixture.check(&self.gateway.records().await)
    }
}

/// Builds a complete request with extra header lines.
fn raw_request(host: SocketAddr, key: &str, lines: &str) -> String {
    let length = BODY.len();
    format!(
        "POST /orders HTTP/1.1\r\nHost: {host}\r\nX-Account-Id: {SCOPE}\r\nIdempotency-Key: {key}\r\n\
         Content-Type: application/json\r\nContent-Length: {length}\r\n{lines}\r\n{BODY}"
    )
}

#[tokio::test]
async fn incomplete_request_has_no_effect() {
    let scenario = Scenario::new().await;
    for mode in CLOSE_MODES {
        let key = format!("head-{mode:?}");
        let request = raw_request(scenario.gateway.address, &key, "");
        let client = scenario.send_raw(&request[..request.len() / 2]).await;
        if let Some(mut client) = scenario.disconnect(client, &key, mode).await {
            client.read_to_end().await.expect("gateway should close the connection");
            scenario.fixture.history.record_disconnect(&key);
        }

        // `100 Continue` proves that the gateway has started to read the body before the disconnect.
        let key = format!("body-{mode:?}");
        let request = raw_request(scenario.gateway.address, &key, "Expect: 100-continue\r\n");
        let head_length = request.len() - BODY.len();
        let mut client = scenario.send_raw(&request[..head_length]).await;
        assert_eq!(client.read_response().await.expect("100 Continue").status, 100);
        client.write(&request[head_length..request.len() - 1]).await.expect("send all but the last byte");
        if let Some(mut client) = scenario.disconnect(client, &key, mode).await {
            client.read_to_end().await.expect("gateway should close the connection");
            scenario.fixture.history.record_disconnect(&key);
        }
    }
    assert!(scenario.gateway.records().await.by_key.is_empty(), "incomplete request was recorded");
    assert_eq!(scenario.fixture.upstream.total(), 0, "incomplete request was executed");
    for mode in CLOSE_MODES {
        scenario.send_twice(&format!("head-{mode:?}")).await;
        scenario.send_twice(&format!("body-{mode:?}")).await;
    }
    let stats = scenario.check().await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (6, 6));
}

#[tokio::test]
async fn disconnect_after_request_preserves_outcome() {
    let scenario = Scenario::new().await;
    // The disconnect races with the gateway's work, so repeat it to hit different steps.
    for round in 0..20 {
        for mode in CLOSE_MODES {
            let key = format!("{mode:?}-{round}");
            let client = scenario.send_raw(raw_request(scenario.gateway.address, &key, "")).await;
            let half_closed = scenario.disconnect(client, &key, mode).await;
            scenario.read_response(half_closed, &key).await;
            scenario.send_twice(&key).await;
        }
    }
    let stats = scenario.check().await.expect("history should be consistent");
    // Twenty rounds with three close modes.
    assert_eq!((stats.executions, stats.completed), (60, 60));
}

async fn disconnect_during_execution() -> Result<Stats, String> {
    let scenario = Scenario::new().await;
    for (number, mode) in (1..).zip(CLOSE_MODES) {
        let key = format!("{mode:?}");
        let client =
            scenario.send_raw(raw_request(scenario.gateway.address, &key, &format!("X-Test-Gate: {key}\r\n"))).await;
        // Each earlier iteration executed two keys: its own and the `-later` one.
        scenario.fixture.upstream.wait_for_requests(2 * number - 1).await;
        let half_closed = scenario.disconnect(client, &key, mode).await;
        // A round trip on another connection gives the gateway time to notice the disconnect.
        scenario.send_twice(&format!("{key}-later")).await;
        scenario.fixture.upstream.open_gate(&key);
        scenario.read_response(half_closed, &key).await;
        scenario.send_twice(&key).await;
    }
    scenario.check().await?.all_completed()
}

#[tokio::test]
async fn disconnect_does_not_cancel_execution() {
    let stats = disconnect_during_execution().await.expect("history should be consistent");
    assert_eq!(stats.executions, 6);
    assert_eq!(stats.completed, 6);
    assert_eq!(stats.unknown_responses, 0);
}

#[tokio::test]
async fn disconnect_during_response_preserves_outcome() {
    const LENGTH: u64 = 1 << 20;
    let scenario = Scenario::new().await;
    // The upstream numbers its requests from 1, and responds to each with `payload(serial, LENGTH)`.
    for (serial, mode) in (1..).zip(CLOSE_MODES) {
        let key = format!("{mode:?}");
        let lines = format!("X-Test-Body-Bytes: {LENGTH}\r\n");
        let mut client = scenario.send_raw(raw_request(scenario.gateway.address, &key, &lines)).await;
        // Most of the body is still in transit when the client disconnects.
        client.read_until("\r\n\r\n").await.expect("response head");
        if let Some(mut client) = scenario.disconnect(client, &key, mode).await {
            let rest = client.read_to_end().await.expect("half-closed client should get the full body");
            assert_eq!(rest, payload(serial, LENGTH));
            scenario.fixture.history.record_disconnect(&key);
        }
        scenario.send_twice(&key).await;
        let replay = scenario.fixture.send(scenario.gateway.address, &key, &[]).await.expect("replay should arrive");
        assert_eq!(replay.body, payload(serial, LENGTH), "{mode:?}");
    }
    let stats = scenario.check().await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (3, 3));
}

#[tokio::test]
async fn disconnect_during_stream_preserves_outcome() {
    let scenario = Scenario::new().await;
    for mode in CLOSE_MODES {
        let key = format!("{mode:?}");
        let lines = format!("X-Test-Body: sse\r\nX-Test-Body-Gate: {key}\r\n");
        let mut client = scenario.send_raw(raw_request(scenario.gateway.address, &key, &lines)).await;
        client.read_until("event 1").await.expect("first event");
        let half_closed = scenario.disconnect(client, &key, mode).await;
        scenario.fixture.upstream.open_gate(&key);
        if let Some(mut client) = half_closed {
            client.read_until("event 3").await.expect("half-closed client should get the full body");
        }
        let retry = scenario.fixture.send(scenario.gateway.address, &key, &[]).await.expect("response");
        assert_eq!((retry.status.as_u16(), retry.is_replay()), (201, true), "{mode:?}");
        assert!(retry.body.ends_with(b"event 3\n\n"), "{mode:?}");
        assert_eq!(scenario.fixture.upstream.executions(SCOPE, &key), 1, "{mode:?}");
    }
}

#[tokio::test]
async fn waiter_disconnect_does_not_affect_others() {
    let scenario = Scenario::new().await;
    for (number, mode) in (1..).zip(CLOSE_MODES) {
        let key = format!("{mode:?}");
        let address = scenario.gateway.address;
        let gated = [("x-test-gate", key.as_str())];
        let leader = scenario.fixture.send(address, &key, &gated);
        let waiters = async {
            // Each earlier iteration executed two keys: its own and the `-later` one.
            scenario.fixture.upstream.wait_for_requests(2 * number - 1).await;
            let waiter = scenario.send_raw(raw_request(address, &key, "")).await;
            let half_closed = scenario.disconnect(waiter, &key, mode).await;
            // A round trip with another key gives the waiter's request time to arrive.
            scenario.send_twice(&format!("{key}-later")).await;
            let (_, ()) = tokio::join!(scenario.fixture.send(address, &key, &[]), async {
                scenario.send_twice(&format!("{key}-later")).await;
                scenario.fixture.upstream.open_gate(&key);
            });
            scenario.read_response(half_closed, &key).await;
        };
        tokio::join!(leader, waiters);
        scenario.send_twice(&key).await;
    }
    let stats = scenario.check().await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (6, 6));
}
