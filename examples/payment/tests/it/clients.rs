//! What the client guide's two clients and azure-core's poller report for each outcome of a payment.

use std::process::Command;

use oncekey_testkit::{docs, node, python};

use crate::{Fixture, WITH_TASK};

/// Each card is also the key, so a repeated card is a retry.
const GUIDE_OUTCOMES: [(&str, &str); 6] = [
    ("visa", "success"),
    ("declined", "refused"),
    ("fails", "accepted"),
    ("fails", "success"),
    ("declined-later", "accepted"),
    ("declined-later", "refused"),
];

const CALL_FETCH: &str = r#"
const [origin, ...cards] = process.argv.slice(1);
for (const card of cards) {
  const headers = { "X-Account-Id": "acc-1", "Content-Type": "application/json" };
  const result = await sendOnce(`${origin}/payments`, card, { headers, body: JSON.stringify({ amount: 1, card }) });
  console.log(result.outcome);
}"#;

const CALL_REQUESTS: &str = r#"
import sys, requests
for card in sys.argv[2:]:
    request = requests.Request("POST", f"{sys.argv[1]}/payments", {"X-Account-Id": "acc-1"}, json={"amount": 1, "card": card})
    print(send_once(requests.Session(), request, card).outcome)"#;

const AZURE_POLLER: &str = r#"
import sys
from azure.core import PipelineClient
from azure.core.exceptions import HttpResponseError
from azure.core.pipeline.policies import HeadersPolicy, RequestIdPolicy
from azure.core.polling import LROPoller
from azure.core.polling.base_polling import LROBasePolling
from azure.core.rest import HttpRequest

origin = sys.argv[1]
client = PipelineClient(origin, policies=[HeadersPolicy({"X-Account-Id": "acc-1"}), RequestIdPolicy()])
for card in sys.argv[2:]:
    request = HttpRequest("POST", f"{origin}/payments", headers={"Idempotency-Key": card}, json={"amount": 1, "card": card})
    first = client.send_request(request, _return_pipeline_response=True)
    polling = LROBasePolling(timeout=0, path_format_arguments={"endpoint": origin})
    try:
        print(LROPoller(client, first, lambda last: last.http_response.json(), polling).result()["status"])
    except HttpResponseError as error:
        print("error", error.status_code)"#;

fn client_from_guide(heading: &str, language: &str) -> String {
    let mut samples = docs::samples().into_iter().filter(|sample| sample.page.ends_with("clients/write-a-client.md"));
    samples.find(|sample| sample.heading == heading && sample.language == language).unwrap().code
}

/// Gives `client` the example's origin and the cards, and expects it to print each card's outcome.
async fn assert_outcomes(client: &mut Command, settings: &[(&str, &str)], cases: &[(&str, &str)]) {
    let fixture = Fixture::new().await;
    let (_process, address) = fixture.start(settings).await;
    let (cards, outcomes): (Vec<_>, Vec<_>) = cases.iter().copied().unzip();
    let output = tokio::task::block_in_place(|| client.arg(format!("http://{address}")).args(cards).output()).unwrap();
    let printed: Vec<_> = str::from_utf8(&output.stdout).unwrap().lines().collect();
    assert_eq!(printed, outcomes, "{}", String::from_utf8_lossy(&output.stderr));
    fixture.assert_paid(2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "runs third-party software"]
async fn fetch_client_reports_each_outcome() {
    let script = client_from_guide("fetch", "js") + CALL_FETCH;
    assert_outcomes(node().unwrap().args(["--input-type=module", "--eval", &script]), &[], &GUIDE_OUTCOMES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "runs third-party software"]
async fn requests_client_reports_each_outcome() {
    let script = client_from_guide("requests", "python") + CALL_REQUESTS;
    assert_outcomes(Command::new(python().unwrap()).args(["-c", &script]), &[], &GUIDE_OUTCOMES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "runs third-party software"]
async fn azure_poller_waits_for_the_task_and_reports_a_decline_as_an_error() {
    let cases = [("visa", "paid"), ("fails", "paid"), ("declined", "error 402"), ("declined-later", "error 402")];
    assert_outcomes(Command::new(python().unwrap()).args(["-c", AZURE_POLLER]), WITH_TASK, &cases).await;
}
