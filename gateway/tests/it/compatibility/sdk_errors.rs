//! How the providers' SDKs handle every problem.
//!
//! A *problem* is an error response that oncekey generates. Its `Profile` formats it like the payment
//! provider's own errors.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures_util::future::join_all;
use http::HeaderMap;
use oncekey_core::problem::{Code, Problem, ProblemFormat, Profile};
use oncekey_testkit::tls::{TestCa, TlsProxy};
use oncekey_testkit::{TestRequest, free_address, scratch_dir, wait_until};
use oncekey_tower::ResponseOptions;
use oncekey_tower::internal::problem_response;
use tokio::sync::Mutex;

use super::applications::{Application, Framework, LocalServer};
use super::clients::{Library, Order, STRIPE_NODE, STRIPE_PYTHON, YOOKASSA};
use super::docs;
use crate::gateway::harness::{Gateway, assert_problem};

/// Returns the exception that the SDK raises for each problem, and whether it retried first.
async fn describe_sdk_errors(library: Library, profile: Profile) -> Vec<String> {
    let received = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&received);
    // The key names the problem to respond with.
    let respond = move |headers: HeaderMap, _body: String| async move {
        let key = headers.get("idempotency-key").unwrap_or_else(|| &headers["idempotence-key"]);
        let code = Code::ALL.into_iter().find(|code| key == code.as_str()).expect("problem code");
        log.lock().await.push(code);
        let options = ResponseOptions::new(ProblemFormat::new(profile), HeaderMap::new());
        problem_response(&Problem::new(code), &options, Some(Duration::from_secs(1)))
    };
    let server = LocalServer::start(Router::new().fallback(respond)).await;
    let client = library.start(None).await;
    let describe = async |code: Code| {
        let order = Order { retries: 1, ..Order::new(&server.url, code.as_str()) };
        let error = client.create(order).await.expect_err(code.as_str());
        let (exception, message) = error.split_once(": ").expect("exception and message");
        assert!(message.contains(&Problem::new(code).detail), "{}: {error}", library.name);
        let attempts = received.lock().await.iter().filter(|received| **received == code).count();
        format!("`{exception}`{}", if attempts > 1 { ", retried" } else { "" })
    };
    // The first call runs alone, because stripe-python imports its modules on first use.
    let mut cells = vec![describe(Code::ALL[0]).await];
    cells.extend(join_all(Code::ALL[1..].iter().map(|code| describe(*code))).await);
    cells
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn sdks_raise_the_documented_error_for_every_problem() {
    let sdks = [(STRIPE_PYTHON, Profile::Stripe), (STRIPE_NODE, Profile::Stripe), (YOOKASSA, Profile::YooKassa)];
    let columns = join_all(sdks.map(|(library, profile)| describe_sdk_errors(library, profile))).await;
    let rows = Code::ALL.iter().enumerate().map(|(index, code)| {
        let cells = columns.iter().map(|column| column[index].clone());
        std::iter::once(format!("`{}`", code.as_str())).chain(cells).collect()
    });
    docs::assert_table(&["Problem", STRIPE_PYTHON.name, STRIPE_NODE.name, YOOKASSA.name], rows);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn yookassa_retries_in_progress_responses_over_https() {
    let (application, address) = (Application::new(Framework::Express), free_address().unwrap());
    let _replica = application.start_replica(address).await;
    let settings = format!(
        "{}[defaults]\nresponse_timeout = '1s'\nduplicate_wait = '1s'\nretry_after = '1s'",
        YOOKASSA.settings()
    );
    let gateway = Gateway::start(&format!("http://{address}"), &settings).await;
    let ca = TestCa::new("Test CA");
    let proxy = TlsProxy::start(gateway.address, TestCa::server_config(&ca.issue(&["127.0.0.1"]), None)).await;
    let directory = scratch_dir().unwrap();
    let ca_file = directory.path().join("ca.pem");
    std::fs::write(&ca_file, ca.pem()).unwrap();
    let client = YOOKASSA.start(Some(&ca_file)).await;

    let url = format!("https://{}", proxy.address());
    // The application blocks the key `slow` until `finish`.
    let order = Order::new(&url, "slow");
    // The SDK raises `AttributeError` if it gets a 202 and has no retries left.
    let exhausted = client.create(order).await.unwrap_err();
    assert!(exhausted.starts_with("AttributeError"), "update the client guide: {exhausted}");
    let count_is_one = "{route=\"*\",code=\"in-progress\"} 1\n";
    assert!(gateway.metrics().await.contains(count_is_one));
    let (result, ()) = tokio::join!(client.create(Order { retries: 20, ..order }), async {
        // The call above caused one 202. Let the order finish once this call has also received one.
        wait_until("another 202", async || (!gateway.metrics().await.contains(count_is_one)).then_some(())).await;
        application.finish("slow");
    });
    result.unwrap();
    assert_eq!(application.executions("slow"), 1);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn errors_of_unprotected_requests_follow_the_route_profile_and_cors() {
    let origin = "https://shop.example";
    let routes = "[[route]]\npath = '/v1/{*rest}'\nprofile = 'stripe'\n[[route]]\n";
    let mut gateway = Gateway::start(&format!("http://{}", free_address().unwrap()), routes).await;
    gateway.reload(&format!("cors.origins = ['{origin}']\n{routes}")).await;
    for (path, is_stripe) in [("/v1/charges/1", true), ("/orders", false)] {
        for request in [TestRequest::get(path), TestRequest::post(path)] {
            let response = gateway.send(&request.header("origin", origin)).await;
            assert_problem(&response, 502, "upstream-unreachable");
            assert_eq!(response.json()["error"].is_object(), is_stripe, "{path}");
            assert_eq!(response.header("access-control-allow-origin"), Some(origin));
        }
    }
}
