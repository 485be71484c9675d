//! Unprotected traffic: streamed bodies and upgrades.

use crate::gateway::harness::{assert_bodies_are_streamed, setup};

#[tokio::test]
async fn large_bodies_are_streamed() {
    let (_upstream, gateway) = setup("").await;
    assert_bodies_are_streamed(&gateway).await;
    gateway.stop().await;
}

const UPGRADE: &str = "GET /socket HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";

#[tokio::test]
async fn keyed_upgrade_is_rejected() {
    let (upstream, gateway) = setup("").await;
    let upgrade = UPGRADE.replace("GET", "POST");
    let keyed = format!("{upgrade}X-Account-Id: acc-1\r\nIdempotency-Key: k\r\nContent-Length: 0\r\n\r\n");
    let rejected = gateway.exchange(keyed).await;
    assert_eq!((rejected.status, rejected.values("oncekey-problem")), (400, vec!["request-invalid"]));
    assert_eq!(rejected.values("idempotency-key"), ["k"]);
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}
