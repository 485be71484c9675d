//! The Python package's page in Django's admin, in a browser. `python/tests/django/test_projects.py` has its other tests.

use std::net::SocketAddr;

use oncekey_testkit::{
    Client, Process, TEST_TIMEOUT, TestRequest, free_address, node, python_with_oncekey, wait_until,
};

use super::Sql;
use super::sql_records::END_LEASES;
use crate::command::run_script;
use crate::server::postgres_url;

const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../python/tests/django/projects/django_admin.py");

fn claim_call(order: u32) -> String {
    format!(
        "oncekey.claim('7', 'secret-key-{order}', sha256(''), namespace => 'shop', method => 'POST', \
         path => '/orders/{order}/pay', lease => '1 hour')"
    )
}

/// Starts the project with oncekey's tables in `schema`, and waits until it responds. Its namespace is `shop`.
async fn start_django(database: &str, schema: &str) -> (Process, SocketAddr) {
    let address = free_address().expect("allocate port");
    let mut django = python_with_oncekey().expect("Python");
    django.args(["-B", PROJECT, &address.to_string()]).env("DATABASE_URL", database).env("SCHEMA", schema);
    let django = Process::start(&mut django).expect("start Django");
    let client = Client::new(address);
    wait_until("Django to respond", async || client.call(&TestRequest::get("/admin/")).await.ok()).await;
    (django, address)
}

/// Runs scenarios of the browser's script, and returns the lines that they have printed.
async fn browse(address: SocketAddr, scenarios: &[&str]) -> Vec<String> {
    let mut browser = node().expect("Node.js is installed");
    browser.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/django_admin.cjs"));
    browser.arg(format!("http://{address}")).arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/screenshots")).args(scenarios);
    let mut browser = Process::start(&mut browser).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());
    browser.stdout().wait_for_eof().await
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_resolves_one_operation_each_way() {
    let database = postgres_url().await;
    let (_django, address) = start_django(&database, "oncekey").await;
    let sql = Sql::connect(&database).await;
    sql.execute(&format!("SELECT {}; SELECT {}; {END_LEASES}", claim_call(1), claim_call(2))).await;
    sql.execute(&format!("CREATE TABLE public.charged AS SELECT claim FROM {}", claim_call(3))).await;
    sql.execute("SELECT oncekey.complete_text(claim, 500, '{}', 'timeout') FROM public.charged").await;

    let scenarios = ["eachWay", "oneCustomer", "backAfterResolving", "doubleClick", "headerOutsideAscii", "longScope"];
    browse(address, &scenarios).await;

    assert_eq!(sql.count(&format!(r#"{} WHERE status = 201 AND body = '{{"id": 1}}'"#, claim_call(1))).await, 1);
    assert_eq!(sql.count(&format!("{} WHERE result = 'claimed'", claim_call(2))).await, 1);
    assert_eq!(sql.count(&format!("{} WHERE status = 201", claim_call(3))).await, 1);
    assert_eq!(sql.count("oncekey.idempotency_audit WHERE entry #>> '{operator,name}' = 'root'").await, 3);
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_reload_of_a_rejected_form_says_that_its_correction_was_saved() {
    let (_django, address) = start_django(&postgres_url().await, "oncekey").await;
    browse(address, &["reloadAfterCorrecting"]).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_shows_what_has_changed_since_a_page_was_loaded() {
    let (_django, address) = start_django(&postgres_url().await, "oncekey").await;
    browse(address, &["oldFormAfterRetry", "nextAfterColleague"]).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_shows_why_a_resumable_operation_cannot_become_failed() {
    let database = postgres_url().await;
    let (_django, address) = start_django(&database, "oncekey").await;
    let claim = claim_call(9).replace("lease =>", "resumable => true, lease =>");
    Sql::connect(&database).await.execute(&format!("SELECT {claim}; {END_LEASES}")).await;
    browse(address, &["resumableOperation"]).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_finds_a_working_audit_command_on_each_page() {
    let (_django, address) = start_django(&postgres_url().await, "shop_keys").await;
    let commands = browse(address, &["auditCommands"]).await;
    assert_eq!(commands.len(), 4, "{commands:?}");
    for command in commands {
        let log = run_script(&command, &[]);
        assert!(log.contains("ada") && log.contains("the provider was down"), "{command}: {log}");
    }
}
