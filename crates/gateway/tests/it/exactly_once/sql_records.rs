//! The operator's commands on records that applications made with `oncekey.claim`.

use super::Sql;
use crate::command::{run, stdout};
use crate::server::postgres_url;

const CLAIM: &str = "oncekey.claim('acc-1', 'order-1', sha256('order'), route => '/orders')";

fn succeed(store: &str, arguments: &[&str]) -> String {
    let output = run(&[arguments, &["--store", store]].concat());
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    stdout(&output).to_owned()
}

#[tokio::test]
async fn records_can_be_listed_shown_copied_and_purged() {
    let (source, destination) = (postgres_url().await, postgres_url().await);
    let sql = Sql::connect(&source).await;
    sql.execute(&succeed(&source, &["migrate", "--print-sql"])).await;
    sql.execute(&format!("SELECT oncekey.complete_text(claim, 201, '{{}}', 'the order') FROM {CLAIM}")).await;
    assert!(succeed(&source, &["records", "list"]).contains("order-1"));
    let shown = succeed(&source, &["records", "show", "--scope", "acc-1", "--key", "order-1"]);
    assert!(shown.contains("sql") && shown.contains("completed") && shown.contains("/orders"), "{shown}");

    let copied = run(&["copy", "--from", &source, "--to", &destination]);
    assert!(copied.status.success(), "{copied:?}");
    let copy = Sql::connect(&destination).await;
    assert_eq!(copy.count(&format!("{CLAIM} WHERE result = 'completed' AND body = 'the order'")).await, 1);
    succeed(&destination, &["records", "purge", "--scope", "acc-1", "--key", "order-1", "--yes"]);
    assert_eq!(copy.count("oncekey.idempotency_keys").await, 0);
}
