//! The official MCP SDKs as clients of `mcp_app.py`, with the configuration of the MCP guide.

use futures_util::future::join_all;
use oncekey_testkit::{CloseMode, FaultProxy, TestRequest, free_address, wait_until};
use serde_json::json;

use super::applications::{Application, Framework};
use super::clients::{Driver, Order};
use super::docs::example;
use crate::gateway::harness::Gateway;

/// The tokens that select how the server responds. Sessions belong to protocol revision 2025-11-25.
const MODES: [&str; 5] = ["json", "stream", "session-json", "session-stream", "session-resumable"];

#[tokio::test]
#[ignore = "runs third-party software"]
async fn python_sdk_runs_each_tool_call_once() {
    Box::pin(run_scenarios("mcp_client.py")).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn typescript_sdk_runs_each_tool_call_once() {
    Box::pin(run_scenarios("mcp_client.cjs")).await;
}

async fn run_scenarios(program: &str) {
    let (application, address) = (Application::new(Framework::Mcp), free_address().expect("allocate port"));
    let (_server, client) = tokio::join!(application.start_replica(address), Driver::load(program));
    let settings =
        format!("defaults.scope = ['authorization']\n{}", example("gateway/mcp", "Configure the route", "toml"));
    let upstream = format!("http://{address}");
    let gateway = Gateway::start(&upstream, &settings).await;
    let impatient = gateway.start_peer(&upstream, &format!("defaults.duplicate_wait = '0s'\n{settings}")).await;
    let impatient_url = format!("http://{}", impatient.address);

    let check = async |token: &str| {
        let proxy = FaultProxy::start(gateway.address).await;
        let url = proxy.url();
        let [slow, confirm, expired] = ["slow", "confirm", "expired"].map(|name| format!("{name}-{token}"));
        let order = |key| Order { token, timeout: 30, ..Order::new(&url, key) };
        let assert_fails = async |order: Order<'_>, expected| {
            let error = client.create(order).await.expect_err(token);
            assert!(error.contains(expected), "{token}: {error}");
        };
        // Each `create` opens a new session.
        let assert_created_once = async |key, result: Result<String, String>| {
            assert_eq!(client.create(order(key)).await, Ok(result.expect(key)), "{key}");
            assert_eq!(application.executions(key), 1, "{key}");
        };

        // The client loses its connection and repeats the call with the next JSON-RPC ID. Each failure
        // to resume an earlier stream uses up a retry too.
        let (result, ()) = tokio::join!(client.create(Order { retries: 20, ..order(&slow) }), async {
            application.wait_for_execution(&slow).await;
            assert_fails(Order { base_url: &impatient_url, ..order(&slow) }, "still").await;
            let connections = proxy.connections();
            proxy.cut(CloseMode::Rst);
            wait_until("a new connection", async || (proxy.connections() > connections).then_some(())).await;
            application.finish(&slow);
        });
        assert_created_once(&slow, result).await;
        assert_fails(Order { amount: 1, ..order(&slow) }, "already used for a different request").await;

        // The repeated call lacks the answer that the executed one had.
        assert_created_once(&confirm, client.create(order(&confirm)).await).await;

        let params = json!({"name": "create_order", "arguments": {"amount": 1200, "idempotency_key": expired}});
        let call = json!({"jsonrpc": "2.0", "id": 7, "method": "tools/call", "params": params});
        let call = TestRequest::post("/mcp").json(call.to_string()).header("mcp-session-id", "expired");
        assert_eq!(gateway.send(&call.header("authorization", &format!("Bearer {token}"))).await.status, 404);
        assert_created_once(&expired, client.create(order(&expired)).await).await;

        assert_ne!(client.create(order("")).await.expect(token), client.create(order("")).await.expect(token));
    };
    join_all(MODES.map(check)).await;
}
