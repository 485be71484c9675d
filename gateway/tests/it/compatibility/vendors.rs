//! The SDKs of OpenAI, Anthropic, Google and AWS, which have their own logic for retries and credentials.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::Router;
use http::StatusCode;
use oncekey_testkit::{by_tier, python};
use serde_json::json;

use super::PROGRAMS;
use super::applications::LocalServer;
use crate::gateway::harness::{Gateway, setup};
use crate::gateway::requests::scopes::Issuer;

/// Runs a function of `sdks.py` against the gateway and returns its result.
async fn call(function: &str, gateway: &Gateway, arguments: &[&str]) -> String {
    let mut command = tokio::process::Command::new(python().expect("Python is installed"));
    command.args(["sdks.py", function, &format!("http://{}", gateway.address)]).args(arguments);
    let output = command.current_dir(PROGRAMS).env_clear().kill_on_drop(true).output().await.expect("run Python");
    assert!(output.status.success(), "{}", crate::command::stderr(&output));
    crate::command::stdout(&output).trim().to_owned()
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn model_sdks_retry_a_529_and_wait_for_a_slow_response() {
    let check = async |sdk| {
        let executions = Arc::new(AtomicUsize::new(0));
        let respond = move |_body: String| async move {
            let execution = executions.fetch_add(1, Ordering::Relaxed) + 1;
            let status = StatusCode::from_u16(if execution == 1 { 529 } else { 200 }).unwrap();
            if status.is_success() {
                // Longer than `duplicate_wait`, and in the full tier longer than its default.
                tokio::time::sleep(Duration::from_secs(by_tier(1, 65))).await;
            }
            let text = format!("execution {execution}");
            let body =
                json!({"choices": [{"message": {"content": text}}], "content": [{"type": "text", "text": text}]});
            (status, [("content-type", "application/json"), ("retry-after", "1")], body.to_string())
        };
        let upstream = LocalServer::start(Router::new().fallback(respond)).await;
        let gateway = Gateway::start(&upstream.url, by_tier("defaults.duplicate_wait = '100ms'", "")).await;
        assert_eq!(call(sdk, &gateway, &[]).await, "['execution 2', 'execution 2']", "{sdk}");
    };
    tokio::join!(check("openai"), check("anthropic"));
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn google_auth_refreshes_an_expired_token() {
    let issuer = Issuer::start().await;
    let (upstream, gateway) = setup(&format!("defaults.scope = ['jwt:sub']\n{}", issuer.jwt_config())).await;
    let grant = json!({"access_token": issuer.token("acc-1", 600)}).to_string();
    let tokens = LocalServer::start(Router::new().fallback(async move |_body: String| grant)).await;
    assert_eq!(call("google_auth", &gateway, &[&issuer.token("acc-1", -600), &tokens.url]).await, "201");
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn boto3_signatures_are_refused_as_a_scope() {
    let (upstream, gateway) = setup("[defaults]\nscope = ['authorization']\nkey_from = ['json:/clientToken']").await;
    assert_eq!(call("boto3", &gateway, &[]).await, "scope-invalid");
    assert_eq!(upstream.total(), 0);
}
