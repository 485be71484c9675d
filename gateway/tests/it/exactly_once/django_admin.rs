//! The Python package's page in Django's admin, in a browser. `python/tests/django/test_projects.py` has its other tests.

use oncekey_testkit::{
    Client, Process, TEST_TIMEOUT, TestRequest, free_address, node, python_with_oncekey, wait_until,
};

use super::Sql;
use super::sql_records::END_LEASES;
use crate::server::postgres_url;

const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../python/tests/django/projects/django_admin.py");

fn claim_call(order: u32) -> String {
    format!(
        "oncekey.claim('7', 'secret-key-{order}', sha256(''), namespace => 'shop', method => 'POST', \
         path => '/orders/{order}/pay', lease => '1 hour')"
    )
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_resolves_one_operation_each_way() {
    let (database, address) = (postgres_url().await, free_address().expect("allocate port"));
    let mut django = python_with_oncekey().expect("Python");
    django.args(["-B", PROJECT, &address.to_string()]).env("DATABASE_URL", &database);
    let _django = Process::start(&mut django).expect("start Django");
    let client = Client::new(address);
    wait_until("Django to respond", async || client.call(&TestRequest::get("/admin/")).await.ok()).await;
    let sql = Sql::connect(&database).await;
    sql.execute(&format!("SELECT {}; SELECT {}; {END_LEASES}", claim_call(1), claim_call(2))).await;
    sql.execute(&format!("CREATE TABLE public.charged AS SELECT claim FROM {}", claim_call(3))).await;
    sql.execute("SELECT oncekey.complete_text(claim, 500, '{}', 'timeout') FROM public.charged").await;

    let mut browser = node().expect("Node.js is installed");
    browser.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/django_admin.cjs"));
    browser.arg(format!("http://{address}")).arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/screenshots"));
    let mut browser = Process::start(&mut browser).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());

    assert_eq!(sql.count(&format!(r#"{} WHERE status = 201 AND body = '{{"id": 1}}'"#, claim_call(1))).await, 1);
    assert_eq!(sql.count(&format!("{} WHERE result = 'claimed'", claim_call(2))).await, 1);
    assert_eq!(sql.count(&format!("{} WHERE status = 201", claim_call(3))).await, 1);
    assert_eq!(sql.count("oncekey.idempotency_audit WHERE entry #>> '{operator,name}' = 'root'").await, 3);
}
