//! The host name is part of a request (protocol rule F1).

use axum::extract::Request;
use oncekey::Once;
use sqlx::PgPool;

use crate::fixture::{Answer, Shop, post};
use crate::steps::handle;

async fn send_at(once: &Once<PgPool>, name: &'static str, host: &str) -> Answer {
    let mut request = post("k", "k\ninsert order");
    request.headers_mut().insert(name, host.parse().unwrap());
    handle(once, "7", request).await
}

#[tokio::test]
async fn key_of_one_host_name_is_refused_at_another() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    assert_eq!(send_at(&once, "host", "a.example").await.summary(), "201");
    for (name, host) in [("host", "b.example"), ("x-forwarded-host", "b.example"), ("host", "127.0.0.1")] {
        let refusal = send_at(&once, name, host).await;
        assert_eq!(refusal.summary(), "409 key-reused");
        assert!(refusal.text().contains("another host name") && !refusal.text().contains("new key"));
    }
    assert_eq!(send_at(&once, "host", "A.example.:443").await.summary(), "201 replay");
    // HTTP/2 has the host name in the URL.
    for (url, expected) in [("https://a.example/orders", "201 replay"), ("https://b.example/orders", "409 key-reused")]
    {
        let request = Request::post(url).header("idempotency-key", "k").body("k\ninsert order".into()).unwrap();
        assert_eq!(handle(&once, "7", request).await.summary(), expected);
    }
    assert_eq!(send_at(&once.fingerprint_host(false), "host", "b.example").await.summary(), "201 replay");
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn record_without_a_host_name_replays_at_any() {
    let shop = Shop::open().await;
    // Format version 1 has this fingerprint for the request, whatever its host name.
    let fingerprint = r"'\x8861453844610b3a28f7a58fb3d838b5061d1ea30287b38162a7a8dada743b16'";
    let complete = "oncekey.complete(claim, 201, '{}', 'order')";
    shop.execute(&format!("SELECT {complete} FROM oncekey.claim('7', 'k', {fingerprint})")).await;
    for host in ["a.example", "b.example", "127.0.0.1"] {
        assert_eq!(send_at(&shop.once().await, "host", host).await.summary(), "201 replay");
    }
}
