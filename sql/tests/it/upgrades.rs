//! Installing a later release over this one.

use oncekey_core::sql::{Schema, Upgrade, VERSION};
use oncekey_testkit::shared::POSTGRES_15;

use crate::fixture::{Shop, Target, script};

/// Returns the installer of a release that has one more upgrade, and that has changed some text in the functions' files.
fn next_release(statements: &'static str, old: &str, new: &str) -> String {
    let installer =
        Schema::default().install_statement_with(&[Upgrade { statements, oldest_supported_version: VERSION }]);
    assert!(installer.contains(old), "no function contains {old}");
    installer.replace(old, new)
}

#[tokio::test]
async fn upgraded_schema_equals_a_fresh_one_and_an_older_release_leaves_it_alone() {
    // PostgreSQL checks the changed function when it is created, so the column must exist by then.
    let next = next_release("ALTER TABLE oncekey.idempotency_keys ADD note text;", "k.cause, 'unspecified'", "k.note");
    let (fresh, shop) = (Shop::empty().await, Shop::empty().await);
    fresh.connect().await.execute(&next).await;
    let fresh = POSTGRES_15.dump_schema(&fresh.name).expect("run pg_dump");
    shop.connect().await.execute(&script()).await;
    for installer in [next, script()] {
        POSTGRES_15.execute(&shop.name, &installer).await.expect("install");
        assert_eq!(POSTGRES_15.dump_schema(&shop.name).expect("run pg_dump"), fresh);
    }
}

#[tokio::test]
async fn empty_upgrade_replaces_a_body_and_keeps_grants_and_open_claims() {
    let shop = Shop::open(Target::Postgres15).await;
    let (application, role) = (shop.connect().await, format!("{}_app", shop.name));
    let grants = format!(
        "CREATE ROLE {role}; GRANT USAGE ON SCHEMA oncekey TO {role}; \
         GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}; SET ROLE {role}"
    );
    application.execute(&grants).await;
    application.execute("BEGIN; CREATE TEMP TABLE open AS SELECT claim FROM oncekey.claim('a', 'k', sha256(''))").await;

    POSTGRES_15
        .execute(&shop.name, &next_release("", "cannot commit until", "must wait until"))
        .await
        .expect("upgrade");

    application.execute("SELECT oncekey.complete_text(claim, 201, '{}', 'order') FROM open; COMMIT").await;
    let replay = "SELECT count(*) FROM oncekey.claim('a', 'k', sha256('')) WHERE body = 'order'";
    assert_eq!(application.count(replay).await, 1);
    let early_commit = application.client.batch_execute("SELECT oncekey.claim('a', 'other', sha256(''))").await;
    assert!(format!("{early_commit:?}").contains("must wait until"), "{early_commit:?}");
}
