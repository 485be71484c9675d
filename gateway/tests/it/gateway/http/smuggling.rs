//! Request smuggling. Each ambiguous request is followed by a second one, which must be handled as
//! a separate request or not at all. The tests check what reaches the upstream, on new connections
//! and after each kind of response that can leave a request body unread.

mod cases;
mod http2;

use oncekey_testkit::{CountingUpstream, RawClient, RecordedRequest};

use self::cases::{Case, NextRequest, cases};
use crate::gateway::harness::{Gateway, order, raw_order};

/// The request that an attacker tries to smuggle.
const POISON: &str = "GET /poison HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";

const SETTINGS: &str = "[defaults]\nmax_request_size = \"8KiB\"\nduplicate_wait = \"0s\"\n";

/// The exchange that precedes a case on its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Prelude {
    Nothing,
    Replay,
    Reused,
    TooLarge,
    InProgress,
}

const ALL_PRELUDES: [Prelude; 5] =
    [Prelude::Nothing, Prelude::Replay, Prelude::Reused, Prelude::TooLarge, Prelude::InProgress];

impl Prelude {
    /// Returns the request bytes and the expected status.
    fn request(self) -> (Vec<u8>, Option<u16>) {
        // If the gateway left this body unread and parsed it as HTTP, `/poison` would reach the
        // upstream. The whole body exceeds `max_request_size`, while the half that `Reused` sends does not.
        let body = POISON.repeat(200);
        let head = "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key";
        match self {
            Self::Nothing => (Vec::new(), None),
            Self::Replay => (raw_order("completed", &[]), Some(201)),
            Self::Reused => {
                let body = &body[..body.len() / 2];
                let head = format!("{head}: completed\r\nContent-Length: {}\r\n\r\n", body.len());
                ([head.as_bytes(), body.as_bytes()].concat(), Some(409))
            }
            Self::TooLarge => {
                let head = format!("{head}: large\r\nContent-Length: {}\r\n\r\n", body.len());
                ([head.as_bytes(), body.as_bytes()].concat(), Some(413))
            }
            Self::InProgress => (raw_order("slow", &["X-Test-Gate: slow"]), Some(503)),
        }
    }
}

/// Sends each case after each prelude and returns the violations.
async fn find_violations() -> Vec<String> {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start(&upstream.url(), SETTINGS).await;
    // The preludes need a completed key (`completed`) and a running one (`slow`).
    gateway.exchange(raw_order("completed", &[])).await;
    let running = gateway.send_in_background(&order("slow").header("x-test-gate", "slow"));
    upstream.wait_for_requests(2).await;
    let mut violations = Vec::new();
    for prelude in ALL_PRELUDES {
        for (number, case) in cases().iter().enumerate() {
            // At the start of a connection, the preface validly begins HTTP/2 and is no attack.
            if case.is_http2_preface && prelude == Prelude::Nothing {
                continue;
            }
            let key = format!("{prelude:?}-{number}");
            if let Some(violation) = check_case(gateway.raw().await, &upstream, prelude, case, &key).await {
                violations.push(format!("{} ({prelude:?}): {violation}", case.label));
            }
        }
    }
    upstream.open_gate("slow");
    running.await;
    violations
}

/// Sends one case followed by `POISON` on a new connection. Returns the violation, if any.
async fn check_case(
    mut client: RawClient,
    upstream: &CountingUpstream,
    prelude: Prelude,
    case: &Case,
    key: &str,
) -> Option<String> {
    let baseline = upstream.total();
    let (prefix, prelude_status) = prelude.request();
    let request = case.request(key);
    // The write fails if the gateway closes early, but its responses can still be read.
    let _ = client.write([&prefix[..], &request, POISON.as_bytes()].concat()).await;
    // Half-close so that the gateway does not wait for more input.
    let _ = client.finish().await;
    let received = match client.read_to_end().await {
        Ok(received) => String::from_utf8_lossy_owned(received),
        Err(error) => return Some(format!("connection did not close cleanly: {error}")),
    };
    // After `HTTP/1.` come the minor version, a space and the three digits of the status.
    let statuses: Vec<u16> =
        received.split("HTTP/1.").skip(1).filter_map(|response| response.get(2..5)?.parse().ok()).collect();
    let arrivals = upstream.requests_after(baseline);
    let targets: Vec<_> = arrivals.iter().map(|arrival| arrival.target.as_str()).collect();
    let mut expected_targets = Vec::new();
    if case.forwarded_len.is_some() {
        expected_targets.push("/orders");
    }
    if case.next == NextRequest::Served {
        expected_targets.push("/poison");
    }
    if targets != expected_targets {
        return Some(format!("upstream received {targets:?}, expected {expected_targets:?}; statuses: {statuses:?}"));
    }

    if let Some(length) = case.forwarded_len {
        let RecordedRequest { headers, key: forwarded_key, scope, .. } = &arrivals[0];
        let has_one_length = headers.get_all("content-length").iter().eq([&*length.to_string()]);
        let is_unambiguous = has_one_length && !headers.contains_key("transfer-encoding");
        if !is_unambiguous || forwarded_key != key || scope != "acc-1" {
            return Some(format!("expected {length} bytes with the original key and scope, got {headers:?}"));
        }
    }

    // Responses arrive in order for the prelude, the case and `POISON`, whose status does not matter.
    let mut expected_statuses = Vec::from_iter(prelude_status);
    if !case.no_response {
        expected_statuses.push(if case.forwarded_len.is_some() { 201 } else { 400 });
    }
    let expected_count = expected_statuses.len() + usize::from(case.next == NextRequest::Served);
    if statuses.len() != expected_count || !statuses.starts_with(&expected_statuses) {
        return Some(format!("unexpected statuses: {statuses:?}"));
    }
    None
}

#[tokio::test]
async fn ambiguous_requests_cannot_smuggle() {
    let violations = find_violations().await;
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[tokio::test]
async fn control_without_gateway() {
    let upstream = CountingUpstream::start().await;
    let case = cases().into_iter().find(|case| case.label == "two hosts").expect("case exists");
    let client = RawClient::connect(upstream.address()).await.expect("connect");
    let violation = check_case(client, &upstream, Prelude::Nothing, &case, "k").await.expect("a violation");
    assert!(violation.starts_with("upstream received"), "{violation}");
}
