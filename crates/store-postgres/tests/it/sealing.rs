//! Encryption in front of this store: what is edited, moved or cut off in its table is unreadable, and rekeying reaches
//! every row.

use std::sync::Arc;

use oncekey_core::{RecordId, State};
use oncekey_store::Store;
use oncekey_store_sealed::{Clear, Rekeyed, Sealed};
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;

use crate::place::{NEW_KEY, OLD_KEY, Raw, clock, keys, migrated, open};

async fn completed(store: &dyn Store, key: &str, body: &'static str) -> RecordId {
    let claim = samples::claim(&samples::identity("acc-1", key), samples::owner());
    granted(&store.claim(claim.clone()).await);
    written(&store.record(claim.identity.id(), claim.token, samples::completed(body)).await);
    claim.identity.id()
}

/// Whether each of two records can't be read after this was done to the table.
async fn unreadable(damage: &str) -> [bool; 2] {
    let database = migrated(&POSTGRES_15).await;
    let store = Sealed::new(Arc::new(open(&POSTGRES_15.url(&database), clock()).await), keys(&[OLD_KEY]), Clear::Read);
    let ids = [completed(&store, "one", "1st").await, completed(&store, "two", "2nd").await];
    Raw::connect(&database).await.client.batch_execute(damage).await.expect("the damage is possible");
    let mut said = Vec::new();
    for id in ids {
        // Corrupt to the store itself, or to what sealed it; never absent.
        said.push(store.read(id).await.map_or(true, |found| found.expect("there").is_sealed()));
    }
    said.try_into().expect("two")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_edited_moved_or_cut_off_is_unreadable() {
    let of_other = |column| {
        format!(
            "UPDATE idempotency_keys AS k SET {column} = o.{column} FROM idempotency_keys AS o \
             WHERE o.idempotency_key <> k.idempotency_key"
        )
    };
    let edit = |set: &str| format!("UPDATE idempotency_keys SET {set} WHERE idempotency_key = 'one'");
    for (damage, expected) in [
        (of_other("response_body"), [true, true]),
        (of_other("recipe"), [true, true]),
        (edit("response_body = set_byte(response_body, 60, get_byte(response_body, 60) # 1)"), [true, false]),
        (edit("response_body = substr(response_body, 1, length(response_body) - 1)"), [true, false]),
        (edit("status = 'failed'"), [true, false]),
        (edit("response_status = 200"), [true, false]),
        (edit("response_status = 200, response_headers = convert_to(E'4 200 sealed\\n\\n', 'UTF8')"), [true, false]),
        (edit("token = decode(md5('x'), 'hex')"), [true, false]),
        (edit("response_headers = convert_to(E'1 201 stored\\n\\n', 'UTF8'), response_body = 'x'"), [true, false]),
        (edit("response_body = response_body"), [false, false]),
    ] {
        assert_eq!(unreadable(&damage).await, expected, "{damage}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rekeying_reaches_every_row() {
    let database = migrated(&POSTGRES_15).await;
    let inner: Arc<dyn Store> = Arc::new(open(&POSTGRES_15.url(&database), clock()).await);
    let old = Sealed::new(inner.clone(), keys(&[OLD_KEY]), Clear::Read);
    let ids = [completed(&*inner, "clear", "x").await, completed(&old, "old", "x").await];
    let running = samples::claim(&samples::identity("acc-1", "running"), samples::owner());
    granted(&old.claim(running.clone()).await);
    let new = Sealed::new(inner.clone(), keys(&[NEW_KEY, OLD_KEY]), Clear::Read);
    let (done, next) = new.rekey(None, 10, false).await.expect("a step");
    assert_eq!((done, next.is_none()), (Rekeyed { seen: 3, resealed: 3, ..Rekeyed::default() }, true));

    let alone = Sealed::new(inner, keys(&[NEW_KEY]), Clear::Refuse);
    for id in ids {
        let found = alone.read(id).await.expect("read").expect("there");
        assert_eq!((found.record.state, found.response), (State::Completed, Some(samples::response("x"))));
    }
    let found = alone.read(running.identity.id()).await.expect("read").expect("there");
    assert_eq!(found.record.fingerprint, running.fingerprint);
}
