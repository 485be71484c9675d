//! An exception in one request must not cost another request its outcome (protocol rule E12).

use oncekey_testkit::{TestRequest, free_address};

use super::applications::{Application, Framework, stop};
use crate::gateway::harness::{Gateway, order};

#[tokio::test]
#[ignore = "runs third-party software"]
async fn order_after_an_exception_under_uvicorn_is_placed() {
    let (application, address) = (Application::new(Framework::FailingFastApi), free_address().expect("allocate port"));
    let uvicorn = application.start_replica(address).await;
    let gateway = Gateway::start(&format!("http://{address}"), "").await;
    let failures = [("/raises/500", 500), ("/raises/503", 503), ("/background", 200)];
    for (round, (path, status)) in failures.into_iter().enumerate() {
        let with_key = TestRequest::post(path).header("x-account-id", "acc-2");
        let with_key = with_key.header("idempotency-key", &format!("broken-{round}"));
        for (number, broken) in [TestRequest::get(path), with_key].iter().enumerate() {
            assert_eq!(gateway.send(broken).await.status, status, "{path}");
            let key = format!("order-{round}-{number}");
            let response = gateway.send(&order(&key)).await;
            assert_eq!((response.status.as_u16(), application.executions(&key)), (200, 1), "{path}: {response:?}");
        }
    }
    stop(uvicorn).await;
}
