//! Requests with a compressed body.

use std::io::Write as _;

use axum::extract::FromRequest as _;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::StatusCode;
use oncekey::Once;
use oncekey::axum::Idempotent;
use sqlx::PgPool;

use crate::fixture::{Answer, Shop, post};

fn gzip(body: &[u8], level: Compression) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    encoder.write_all(body).unwrap();
    encoder.finish().unwrap()
}

/// Sends a compressed body to a handler that does not read it, and returns the answer's summary.
async fn send(once: &Once<PgPool>, key: &str, body: Vec<u8>) -> String {
    let mut request = post(key, body);
    request.headers_mut().insert("content-encoding", "gzip".parse().unwrap());
    request.headers_mut().insert("content-type", "application/json".parse().unwrap());
    let request = <Idempotent>::from_request(request, &()).await.unwrap();
    let response = request.run(once, "alice", async |_, _| Ok::<_, StatusCode>(StatusCode::CREATED)).await;
    Answer::read(response).await.summary()
}

#[tokio::test]
async fn retry_is_decoded_for_the_recipe_of_its_record() {
    // The body has the ignored field. Both recipes would otherwise give the same hash, and no second one be needed.
    let (order, other) = (br#"{"sent_at": 1}"#, br#"{"sent_at": 2}"#);
    let shop = Shop::open().await;
    assert_eq!(send(&shop.once().await, "k", gzip(order, Compression::best())).await, "201");
    let changed = shop.once().await.fingerprint_ignore(["/sent_at"]);
    assert_eq!(send(&changed, "k", gzip(order, Compression::none())).await, "201 replay");
    assert_eq!(send(&changed, "k", gzip(other, Compression::none())).await, "409 key-reused");
}
