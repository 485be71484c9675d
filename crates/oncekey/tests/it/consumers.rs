//! `Once::run`.

use std::assert_matches;
use std::time::Duration;

use oncekey::UsageKind::{EmptyKey, InvalidResult, ResultTooLarge};
use oncekey::{Error, Id, Once};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sqlx::PgPool;

use crate::fixture::{Driver as _, Log, Shop, post};
use crate::steps::handle;

/// Inserts an entry, and returns `result`.
async fn consume<T: Serialize + DeserializeOwned>(
    once: &Once<PgPool>,
    key: impl Id,
    payload: impl Serialize,
    result: Result<T, Error>,
) -> Result<T, Error> {
    let run = once.run("billing", key, payload, async |tx| {
        assert!(PgPool::execute(tx, "INSERT INTO entries (tag, name) VALUES ('invoice', '')").await);
        result
    });
    run.await
}

#[tokio::test]
async fn redelivery_gets_the_first_result_unless_its_payload_differs() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    assert_eq!(consume(&once, 7, json!({"cents": 1200}), Ok(1)).await.unwrap(), 1);
    assert_eq!(consume(&once, "7", json!({"cents": 1200.0}), Ok(2)).await.unwrap(), 1);
    assert_matches!(consume(&once, 7, json!({"cents": 500}), Ok(3)).await, Err(Error::KeyReused));
    assert_eq!(shop.entries("invoice").await, 1);
}

#[tokio::test]
async fn error_or_unstorable_result_commits_nothing_and_frees_the_key() {
    let shop = Shop::open().await;
    let once = shop.once().await.max_response_size(10);
    assert_matches!(consume::<()>(&once, 7, (), Err(Error::KeyReused)).await, Err(Error::KeyReused));
    assert_matches!(consume(&once, 7, (), Ok(f64::NAN)).await, Err(Error::Usage { kind: InvalidResult, .. }));
    assert_matches!(consume(&once, 7, (), Ok("a".repeat(9))).await, Err(Error::Usage { kind: ResultTooLarge, .. }));
    assert_matches!(consume(&once, "", (), Ok(())).await, Err(Error::Usage { kind: EmptyKey, .. }));
    assert_eq!(shop.entries("invoice").await, 0);
    consume(&once, 7, (), Ok(())).await.unwrap();
    assert_eq!(shop.entries("invoice").await, 1);
}

#[tokio::test]
async fn stored_result_of_another_type_does_not_run_the_work_again() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    consume(&once, 7, (), Ok(1)).await.unwrap();
    let error = consume(&once, 7, (), Ok(String::new())).await.unwrap_err();
    assert!(error.to_string().contains("has already taken effect"), "{error}");
    assert_eq!(shop.entries("invoice").await, 1);
}

#[tokio::test]
async fn new_field_with_a_default_keeps_a_stored_result_readable() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Invoice {
        id: i64,
        #[serde(default)]
        cents: i64,
    }

    let shop = Shop::open().await;
    let once = shop.once().await;
    consume(&once, 7, (), Ok(json!({"id": 1}))).await.unwrap();
    let redelivery = consume(&once, 7, (), Ok(Invoice { id: 2, cents: 1200 })).await;
    assert_eq!(redelivery.unwrap(), Invoice { id: 1, cents: 0 });
    assert_eq!(shop.entries("invoice").await, 1);
}

#[tokio::test]
async fn keys_never_collide_with_each_other_or_with_those_of_requests() {
    const HASH_OF_A_B: &str = "sha256:text:c8687a08aa5d6ed2044328fa6a697ab8e96dc34291e8c2034ae8c38e6fcc6d65";
    let shop = Shop::open().await;
    let once = shop.once().await;
    for key in ["7", "a b", HASH_OF_A_B, &"é".repeat(300)] {
        consume(&once, key, (), Ok(())).await.unwrap();
    }
    for scope in ["billing", "[once] billing"] {
        assert_eq!(handle(&once, scope, post("7", "invoice\ninsert a")).await.summary(), "201");
    }
    assert_eq!(shop.entries("invoice").await, 6);
    // Python's `once` stores the same scope and key.
    let record =
        format!("oncekey.idempotency_keys WHERE scope = '[once] billing' AND idempotency_key = '{HASH_OF_A_B}'");
    assert_eq!(shop.count(&record).await, 1);
}

#[tokio::test]
async fn held_key_is_in_progress() {
    let once = Shop::open().await.once().await.duplicate_wait(Duration::ZERO);
    let nested = once.run("billing", 7, (), async |_| consume(&once, 7, (), Ok(())).await);
    assert_matches!(nested.await, Err(Error::InProgress));
}

#[tokio::test]
async fn future_can_be_spawned() {
    let once = Shop::open().await.once().await;
    let message = String::from("tea");
    let task = tokio::runtime::Handle::current().spawn(async move {
        let run = once.run(("billing", 7), &message, &message, async |tx| {
            Ok::<String, Box<dyn std::error::Error + Send + Sync>>(
                sqlx::query_scalar("SELECT upper($1)").bind(&message).fetch_one(tx).await?,
            )
        });
        run.await
    });
    assert_eq!(task.await.unwrap().unwrap(), "TEA");
}

#[tokio::test]
async fn ttl_only_lengthens_the_45_days_of_a_message() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let once = shop.once().await;
    consume(&once, "default", (), Ok(())).await.unwrap();
    // At this level, the key is claimed with another statement.
    let serializable = once.clone().isolation_level(oncekey::IsolationLevel::Serializable);
    consume(&serializable, "claimed", (), Ok(())).await.unwrap();
    consume(&once.clone().ttl(Duration::from_hours(90 * 24)), "longer", (), Ok(())).await.unwrap();
    let shorter = once.clone().ttl(Duration::from_hours(72));
    handle(&shorter, "alice", post("request", "tag\ninsert a")).await;
    let (day, year) = (Duration::from_hours(24), Duration::from_hours(365 * 24));
    consume(&shorter.clone().message_ttl(day), "own", (), Ok(())).await.unwrap();
    consume(&once.clone().message_ttl(day).ttl(year), "own-first", (), Ok(())).await.unwrap();
    assert_eq!(log.count("message_ttl"), 0);
    for _ in 0..2 {
        consume(&shorter, "shorter", (), Ok(())).await.unwrap();
    }
    assert_eq!(log.count("message_ttl"), 1);
    for (key, days) in [
        ("default", 45),
        ("claimed", 45),
        ("longer", 90),
        ("shorter", 45),
        ("own", 1),
        ("own-first", 1),
        ("request", 3),
    ] {
        let lifetime = "round(extract(epoch FROM expires_at - now()) / 3600)";
        let rows = format!("oncekey.idempotency_keys WHERE idempotency_key = '{key}' AND {lifetime} = {days} * 24");
        assert_eq!(shop.count(&rows).await, 1, "{key}");
    }
}
