//! Route matching and key sources.

use oncekey_testkit::{CountingUpstream, NodeUpstream, TestRequest};

use crate::gateway::harness::{Gateway, assert_problem, keyed, setup};

#[tokio::test]
#[ignore = "needs Node.js"]
async fn every_spelling_that_express_accepts_executes_once() {
    let application = NodeUpstream::start().await.expect("start Express");
    let gateway = Gateway::start(&application.url(), "[[route]]\npath = '/orders'\nkey = 'required'").await;
    for (key, path) in [("slash", "/orders/"), ("upper", "/ORDERS")] {
        let keyless = TestRequest::post(path).scope("acc-1").json(r#"{"amount":1}"#);
        assert_problem(&gateway.send(&keyless).await, 400, "key-missing");
        for _ in 0..3 {
            assert_eq!(gateway.send(&keyless.clone().key(key)).await.status, 201);
        }
        assert_eq!(application.count(key).await.expect("count"), 1);
    }
}

#[tokio::test]
async fn keyed_write_without_route_is_counted_and_logged_once() {
    let (_upstream, mut gateway) = setup("[[route]]\npath = '/payments'").await;
    for request in [TestRequest::get("/a").key("k"), TestRequest::post("/a"), keyed("k"), keyed("k")] {
        gateway.send(&request).await;
    }
    gateway.wait_for_metric("oncekey_unmatched_keys_total 2").await;
    assert!(gateway.wait_for_log("matches no route").await.contains("/orders"));
    gateway.terminate().await;
    assert_eq!(gateway.process.stderr().all().iter().filter(|line| line.contains("matches no route")).count(), 1);
}

#[tokio::test]
async fn event_with_key_in_body_executes_once() {
    let settings = "[defaults]\nkey_from = ['json:/id']\n[[route]]\npath = '/events'\n\
                    [[route]]\npath = '/orders'\nkey_header = 'Idempotency-Key'";
    let (_upstream, gateway) = setup(settings).await;
    let event = |id: &str| TestRequest::post("/events").scope("acc-1").json(format!(r#"{{"id":"{id}"}}"#));
    for request in [event("evt_1"), event("evt_2"), keyed("k")] {
        let first = gateway.send(&request).await;
        assert!(first.status.is_success() && !first.is_replay(), "{first:?}");
        assert!(gateway.send(&request).await.is_replay());
    }
}

#[tokio::test]
async fn connection_header_cannot_hide_authenticated_headers() {
    let (auth, upstream) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let settings = format!("[auth]\nurl = '{}/auth'\nheaders = ['X-Tenant']\ntimeout = '1m'", auth.url());
    let gateway = Gateway::start(&upstream.url(), &settings).await;
    let request = "POST /orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\nX-Account-Id: a\r\nX-Tenant: t\r\n\
                   Cookie: s=1\r\nX-Hop: 1\r\nConnection: close, x-tenant, cookie, x-hop\r\nContent-Length: 0\r\n\r\n";
    assert_eq!(gateway.exchange(request).await.status, 201);
    let received = upstream.requests().remove(0).headers;
    assert!(received.contains_key("x-tenant") && received.contains_key("cookie"), "{received:?}");
    assert!(!received.contains_key("x-hop"), "other headers named in `Connection` should be removed");
    gateway.stop().await;
}
