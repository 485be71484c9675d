//! `current_operation_id`.

use std::convert::Infallible;
use std::future::ready;

use axum::extract::FromRequest as _;
use oncekey::axum::Idempotent;
use oncekey::{Error, current_operation_id};
use sqlx::PgConnection;

use crate::fixture::{Shop, post};

async fn request(key: &str) -> Idempotent {
    Idempotent::from_request(post(key, ""), &()).await.unwrap()
}

fn current() -> String {
    current_operation_id().unwrap().to_string()
}

#[tokio::test]
async fn each_closure_of_a_request_sees_the_id_of_its_response() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    let mut seen = String::new();
    let run = request("run").await.run(&once, 7, async |_, _| {
        tokio::task::yield_now().await;
        seen = current();
        Ok::<_, Infallible>(())
    });
    assert_eq!(run.await.headers()["oncekey-operation-id"], seen);

    let run_then = request("run-then").await.run_then(
        &once,
        7,
        async |_, _| Ok::<_, Infallible>(current()),
        async |first| Ok([("x-first", first), ("x-second", current())]),
    );
    let response = run_then.await;
    for name in ["x-first", "x-second"] {
        assert_eq!(response.headers()[name], response.headers()["oncekey-operation-id"]);
    }
    assert_eq!(current_operation_id(), None);
}

#[tokio::test]
async fn closure_that_is_not_async_sees_the_id() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    let run =
        request("run").await.run(&once, 7, |_: &mut PgConnection, _| ready(Ok::<_, Infallible>([("x-id", current())])));
    let response = run.await;
    assert_eq!(response.headers()["x-id"], response.headers()["oncekey-operation-id"]);

    let run_then = request("run-then").await.run_then(
        &once,
        7,
        |_: &mut PgConnection, _| ready(Ok::<_, Infallible>(current())),
        |first| ready(Ok([("x-first", first), ("x-second", current())])),
    );
    let response = run_then.await;
    for name in ["x-first", "x-second"] {
        assert_eq!(response.headers()[name], response.headers()["oncekey-operation-id"]);
    }

    let id = once.run("billing", 7, (), |_: &mut PgConnection| ready(Ok::<_, Error>(current()))).await.unwrap();
    assert_eq!(shop.count(&format!("oncekey.idempotency_keys WHERE id = '{id}'")).await, 1);
}

#[tokio::test]
async fn consumer_sees_the_id_of_its_record() {
    let shop = Shop::open().await;
    let id = shop.once().await.run("billing", 7, (), async |_| Ok::<_, Error>(current())).await.unwrap();
    assert_eq!(shop.count(&format!("oncekey.idempotency_keys WHERE id = '{id}'")).await, 1);
}

#[tokio::test]
async fn request_without_a_key_has_no_id() {
    let shop = Shop::open().await;
    let once = shop.once().await.require_key(false);
    let mut keyless = post("k", "");
    keyless.headers_mut().remove("idempotency-key");
    let request: Idempotent = Idempotent::from_request(keyless, &()).await.unwrap();
    let mut seen = None;
    let run = request.run(&once, 7, async |_, _| {
        seen = Some(current_operation_id());
        Ok::<_, Infallible>(())
    });
    assert_eq!((run.await.status().as_u16(), seen), (200, Some(None)));
}
