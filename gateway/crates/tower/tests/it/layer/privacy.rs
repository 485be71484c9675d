//! Bodies, credentials and keys never appear in logs, metric labels or problems.
//!
//! Each secret contains a *canary*, a distinctive string that the test searches for in the output.

use http::{Request, Response};
use oncekey_testkit::store::{Fault, Log, Op};
use oncekey_tower::NotExecuted;

use crate::layer::bodies::{TestBody, from_chunks, full};
use crate::layer::harness::*;

const CANARIES: [&str; 6] =
    ["KEY-CANARY", "SCOPE-CANARY", "BODY-CANARY", "TOKEN-CANARY", "RESPONSE-CANARY", "COOKIE-CANARY"];

fn request_with_secrets(key: &str) -> http::request::Builder {
    Request::post("/orders?q=BODY-CANARY")
        .header("Idempotency-Key", format!("KEY-CANARY-{key}"))
        .header("X-Account-Id", "SCOPE-CANARY")
        .header("Authorization", "Bearer TOKEN-CANARY")
        .header("Cookie", "COOKIE-CANARY")
}

fn body() -> TestBody {
    full("BODY-CANARY")
}

fn assert_clean(location: &str, text: &str) {
    for canary in CANARIES {
        assert!(!text.contains(canary), "{location} contains {canary}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn logs_problems_and_labels_contain_no_secrets() {
    let (log, _log_guard) = Log::capture();
    let harness = Setup::with_policy(|policy| policy.recording.max_response_size = 20)
        .start(Upstream::new(|number| async move {
            let response =
                |text: &'static str| Response::builder().header("Set-Cookie", "COOKIE-CANARY").body(full(text));
            match number {
                0 => Ok(response("RESPONSE-CANARY").unwrap()),
                1 => Err(NotExecuted::because("refused").into()),
                2 => Err("reset".into()),
                3 => Ok(Response::new(from_chunks([Ok("RESPONSE-CANARY".into()), Err("reset")]))),
                4 => panic!("injected panic"),
                _ => Ok(response("RESPONSE-CANARY, and too long to be kept").unwrap()),
            }
        }))
        .await;
    let mut responses = Vec::new();
    // Each new key gets the upstream's next result, after which it is named.
    for key in ["done", "done", "unsent", "reset", "cut", "panics", "long", "long"] {
        responses.push(harness.send(request_with_secrets(key).body(body()).unwrap()).await);
    }
    // A reused key, an invalid key, a repeated scope header and a truncated request.
    responses.push(harness.send(request_with_secrets("done").body(full("BODY-CANARY 2")).unwrap()).await);
    responses.push(harness.send(request_with_secrets("a b").body(body()).unwrap()).await);
    responses.push(
        harness.send(request_with_secrets("x").header("X-Account-Id", "SCOPE-CANARY").body(body()).unwrap()).await,
    );
    responses.push(
        harness
            .send(request_with_secrets("x").body(from_chunks([Ok("BODY-CANARY".into()), Err("BODY-CANARY")])).unwrap())
            .await,
    );
    // Store failures while claiming and while recording.
    for fault in [Fault::NotApplied, Fault::Corrupt, Fault::RequestLost, Fault::ReplyLost] {
        harness.store.fail_next(Op::Claim, fault);
        responses.push(harness.send(request_with_secrets("store").body(body()).unwrap()).await);
    }
    harness.store.fail_next(Op::Finish, Fault::RequestLost);
    responses.push(harness.send(request_with_secrets("record").body(body()).unwrap()).await);
    let text = log.text();
    assert!(
        text.contains("the outcome is unknown") && text.contains("cannot read record"),
        "missing log messages: {text}"
    );
    assert_clean("the log", &text);
    let problems: Vec<_> = responses.iter().filter(|response| problem(*response).is_some()).collect();
    assert!(problems.len() >= 9, "{}", problems.len());
    for response in problems {
        assert_clean("a problem", std::str::from_utf8(response.body()).unwrap());
        let mut headers = response.headers().clone();
        // A response echoes the client's own key.
        headers.remove("Idempotency-Key");
        assert_clean("a problem header", &format!("{headers:?}"));
    }
    assert_clean("a label", &format!("{:?}", harness.metrics.snapshot().into_vec()));
}
