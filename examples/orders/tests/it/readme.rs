//! The scenarios from the README.

use oncekey_testkit::{Client, TestRequest};
use oncekey_verify::{Status, Verifier};
use tokio::task::JoinSet;

use crate::database::{Backend, Counts, TestDatabase, test_all_backends};
use crate::{TEA_ORDER, order, order_id, send_until_final};

test_all_backends! {
    order_is_placed_once_and_scoped_to_account
    validation_error_is_replayed
    concurrent_duplicates_place_one_order
    duplicates_across_processes_place_one_order
    example_passes_verify
}

async fn order_is_placed_once_and_scoped_to_account(backend: Backend) {
    let database = TestDatabase::new(backend).await;
    let (mut process, address) = database.start().await;
    let client = Client::new(address);

    let first = send_until_final(&client, &order("acc-1", "order-7")).await;
    assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
    let id = order_id(&first);
    let order_fields = TEA_ORDER.trim_matches(['{', '}']);
    let body = format!(r#"{{"order_id":"{id}","account_id":"acc-1",{order_fields},"status":"created"}}"#);
    assert_eq!(String::from_utf8_lossy(&first.body), body, "the amount keeps its formatting");
    assert_eq!(first.header("location"), Some(&*format!("/orders/{id}")));

    let retry = send_until_final(&client, &order("acc-1", "order-7")).await;
    assert_eq!(retry.status, first.status);
    assert!(retry.is_replay());
    assert_eq!(retry.body, first.body);
    let other = TestRequest::post("/orders").scope("acc-1").key("order-7").json(TEA_ORDER.replace('2', "3"));
    let other = client.call(&other).await.unwrap();
    assert_eq!((other.status.as_u16(), other.problem()), (409, Some("key-reused")));
    let keyless = client.call(&TestRequest::post("/orders").scope("acc-1").json(TEA_ORDER)).await.unwrap();
    assert_eq!((keyless.status.as_u16(), keyless.problem()), (400, Some("key-missing")));
    let other_account = send_until_final(&client, &order("acc-2", "order-7")).await;
    assert_eq!((other_account.status.as_u16(), other_account.is_replay()), (201, false), "keys are scoped by account");

    let path = format!("/orders/{id}");
    let found = client.call(&TestRequest::get(&path).scope("acc-1")).await.unwrap();
    assert_eq!((found.status.as_u16(), &found.body), (200, &first.body));
    for request in [
        TestRequest::get(&path).scope("acc-2"),
        TestRequest::get(&path),
        TestRequest::get("/orders/none").scope("acc-1"),
    ] {
        assert_eq!(client.call(&request).await.unwrap().status, 404, "{request:?}");
    }

    process.kill9().await.unwrap();
    let (mut process, address) = database.start().await;
    let client = Client::new(address);
    let after_restart = send_until_final(&client, &order("acc-1", "order-7")).await;
    assert_eq!((after_restart.is_replay(), &after_restart.body), (true, &first.body));
    assert_eq!(database.committed_counts().await, Counts { orders: 2, records: 2 });
    process.terminate().unwrap();
    assert!(process.wait_for_exit(oncekey_testkit::TEST_TIMEOUT).await.unwrap().success());
}

async fn validation_error_is_replayed(backend: Backend) {
    let database = TestDatabase::new(backend).await;
    let (_process, address) = database.start().await;
    let client = Client::new(address);
    let orders = [
        (201, r#"{"items":[{"sku":"tea","qty":2}],"amount":"0.01","currency":"EUR"}"#),
        (201, r#"{"items":[{"sku":"tea","qty":2}],"amount":123456789012345.67,"currency":"EUR"}"#),
        (422, r#"{"items":[],"amount":12.50,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":0}],"amount":12.50,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":-1}],"amount":12.50,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":-1,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":0.00,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":1e3,"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":[1],"currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":"","currency":"EUR"}"#),
        (422, r#"{"items":[{"sku":"tea","qty":2}],"amount":12.50,"currency":"euro"}"#),
        (422, r#"{"amount":12.50,"currency":"EUR"}"#),
        (400, r#"{"items":"#),
    ];
    for (n, (status, order)) in orders.into_iter().enumerate() {
        let request = TestRequest::post("/orders").scope("acc-1").key(&format!("order-{n}")).json(order);
        let first = client.call(&request).await.unwrap();
        assert_eq!((first.status.as_u16(), first.is_replay()), (status, false), "{order}");
        let retry = client.call(&request).await.unwrap();
        assert_eq!(retry.status, first.status, "{order}");
        assert!(retry.is_replay(), "{order}");
        assert_eq!(retry.body, first.body, "{order}");
    }
    assert_eq!(database.committed_counts().await, Counts { orders: 2, records: 2 });
}

async fn concurrent_duplicates_place_one_order(backend: Backend) {
    let database = TestDatabase::new(backend).await;
    let (_process, address) = database.start().await;
    let mut clients = JoinSet::new();
    for _ in 0..20 {
        clients.spawn(async move { send_until_final(&Client::new(address), &order("acc-1", "order-7")).await });
    }
    let responses = clients.join_all().await;
    assert!(
        responses.iter().all(|response| response.status == 201 && response.body == responses[0].body),
        "{responses:?}"
    );
    assert_eq!(responses.iter().filter(|response| !response.is_replay()).count(), 1);
    assert_eq!(database.committed_counts().await, Counts { orders: 1, records: 1 });
}

/// Also covers two processes starting concurrently on an empty database.
async fn duplicates_across_processes_place_one_order(backend: Backend) {
    let database = TestDatabase::new(backend).await;
    let ((_first, first_address), (_second, second_address)) = tokio::join!(database.start(), database.start());
    let mut clients = JoinSet::new();
    for n in 0..40 {
        for address in [first_address, second_address] {
            let request = order("acc-1", &format!("order-{n}"));
            clients.spawn(async move { (n, send_until_final(&Client::new(address), &request).await) });
        }
    }
    let mut responses = vec![Vec::new(); 40];
    for (n, response) in clients.join_all().await {
        assert_eq!(response.status, 201, "{response:?}");
        responses[n].push(order_id(&response));
    }
    assert!(responses.iter().all(|ids| ids.len() == 2 && ids[0] == ids[1]), "{responses:?}");
    assert_eq!(database.committed_counts().await, Counts { orders: 40, records: 40 });
}

async fn example_passes_verify(backend: Backend) {
    let database = TestDatabase::new(backend).await;
    let (_process, address) = database.start().await;
    let report = Verifier::builder(format!("http://{address}/orders")).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
}
