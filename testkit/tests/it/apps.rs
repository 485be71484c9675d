//! The FastAPI and Express upstreams. Requires `cargo xtask setup`.

use oncekey_testkit::{AppUpstream, Client, NodeUpstream, PythonHttp2Upstream, PythonUpstream, RawClient};

async fn counts_and_closes_idle_connections(app: AppUpstream) {
    let client = Client::new(app.address());
    for _ in 0..2 {
        let response = client.post("/orders", "acc-1", "k1", r#"{"amount":1200}"#).await.unwrap();
        assert_eq!(response.status, 201);
        assert_eq!(response.json()["amount"], 1200);
        assert_eq!(response.json()["account_id"], "acc-1");
    }
    client.post("/orders", "acc-1", "k2", "{}").await.unwrap();
    assert_eq!((app.count("k1").await.unwrap(), app.count("k2").await.unwrap()), (2, 1));
    assert_eq!(app.count("k3").await.unwrap(), 0);

    let mut idle = RawClient::connect(app.address()).await.unwrap();
    let start = tokio::time::Instant::now();
    idle.write("GET /count?key=k1 HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    assert_eq!(idle.read_response().await.unwrap().status, 200);
    assert!(idle.read_to_end().await.unwrap().is_empty());
    let idled = start.elapsed().as_secs_f64();
    assert!((3.0..10.0).contains(&idled), "closed after {idled} s instead of about 5");
}

#[tokio::test]
async fn fastapi_counts_and_closes_idle_connections() {
    counts_and_closes_idle_connections(PythonUpstream::start().await.unwrap()).await;
}

#[tokio::test]
#[ignore = "needs Node.js"]
async fn express_counts_and_closes_idle_connections() {
    counts_and_closes_idle_connections(NodeUpstream::start().await.unwrap()).await;
}

#[tokio::test]
async fn hypercorn_counts_and_closes_idle_connections() {
    counts_and_closes_idle_connections(PythonHttp2Upstream::start().await.unwrap()).await;
}
