//! The reservation's statement replays a stored response by itself, and must agree with `oncekey.claim`.

use oncekey::{IsolationLevel, Once};
use oncekey_testkit::CommitFaultProxy;
use oncekey_testkit::shared::POSTGRES_15;
use sqlx::PgPool;

use crate::fixture::{Driver as _, Shop};
use crate::run_then::{accepted, created, send_then};
use crate::steps::send;

/// Returns a `Once` that reserves its keys, and one that always calls `claim`.
fn reserving_and_claiming(once: Once<PgPool>) -> [Once<PgPool>; 2] {
    [once.clone(), once.isolation_level(IsolationLevel::RepeatableRead)]
}

#[tokio::test]
async fn stored_response_is_the_same_without_a_claim() {
    let shop = Shop::open().await;
    let proxy = CommitFaultProxy::start(POSTGRES_15.address()).await;
    let [reserving, claiming] = reserving_and_claiming(Once::new(PgPool::pool(&proxy.url(&shop.name), 1).await));
    let headers = "header Link:</b>, header X-Tag:é: stored, header Link:</a>, header X-Empty:";
    for (key, steps) in [("a", headers), ("b", "empty"), ("c", "return 204"), ("d", "raise 409")] {
        send(&reserving, key, steps).await;
        shop.execute(
            r"UPDATE oncekey.idempotency_keys SET response_body = '\x0a0aff000a0a' WHERE idempotency_key = 'a'",
        )
        .await;

        let claims = proxy.statements("oncekey.claim(");
        let (quick, claimed) = (send(&reserving, key, steps).await, send(&claiming, key, steps).await);
        assert!(quick.is_replay(), "{quick:?}");
        assert_eq!((quick.status, quick.headers, quick.body), (claimed.status, claimed.headers, claimed.body));
        assert_eq!(proxy.statements("oncekey.claim("), claims + 1, "{steps}");
    }
}

#[tokio::test]
async fn other_records_get_the_same_answer_as_from_a_claim() {
    let shop = Shop::open().await;
    for once in reserving_and_claiming(shop.once().await) {
        shop.execute("DELETE FROM oncekey.idempotency_keys").await;

        send(&once, "expired", "insert a").await;
        shop.execute("UPDATE oncekey.idempotency_keys SET expires_at = now()").await;
        assert_eq!(send(&once, "expired", "insert a").await.summary(), "201");

        send(&once, "reused", "insert a").await;
        assert_eq!(send(&once, "reused", "insert b").await.summary(), "409 key-reused");

        send(&once, "unstored", "stream").await;
        assert_eq!(send(&once, "unstored", "stream").await.summary(), "409 response-not-stored");

        let value = send_then(&once, "unfinished", "insert a", accepted).await.body;
        assert_eq!(send(&once, "unfinished", "insert a").await.summary(), "500");
        let finished = send_then(&once, "unfinished", "insert a", created).await;
        assert_eq!((finished.summary().as_str(), finished.body), ("201", value));
    }
}
