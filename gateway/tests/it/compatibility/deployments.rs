//! Runs the code and configurations of the guides on deployment, forward authentication and scopes.

use bytes::Bytes;
use oncekey_core::Scope;
use oncekey_testkit::{CountingUpstream, Process, TestRequest, by_tier, free_address, node, scratch_dir};

use super::docs::example;
use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, run, stdout};
use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS, assert_problem, keyed, order, response_poll, setup};

/// Runs a script that defines `server`, and waits until it listens with the given arguments.
async fn start_node(script: &str, listen: &str) -> Process {
    let script = format!("{script}\nserver.listen({listen}, () => console.log('listening'));");
    let process = Process::start(node().expect("Node.js is installed").args(["-e", &script])).expect("start Node.js");
    process.stdout().wait_for("listening").await.expect("server should listen");
    process
}

/// Like [`start_node`], on a free port. Also returns the server's URL.
pub(super) async fn start_node_on_port(script: &str) -> (Process, String) {
    let address = free_address().expect("allocate port");
    (start_node(script, &format!("{}, '127.0.0.1'", address.port())).await, format!("http://{address}"))
}

/// Runs a guide's authentication endpoint, which accepts tokens of the form `USER.SERIAL`.
async fn start_auth(heading: &str) -> (Process, String) {
    const PRELUDE: &str = "
        const app = require('express')(), server = app;
        const findAccount = (token) => token?.includes('.') && { id: token.split('.')[0] };
        const findTenant = (host) => ({ id: host.split('.')[0], findUser: findAccount });";
    start_node_on_port(&format!("{PRELUDE}\n{}", example("gateway/scopes", heading, "js"))).await
}

fn auth_settings(url: &str) -> String {
    example("gateway/scopes", "Forward authentication", "toml").replace("http://auth.internal", url)
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn replays_and_polls_are_authenticated_and_survive_token_refresh() {
    let (mut auth, url) = start_auth("Forward authentication").await;
    let settings = auth_settings(&url);
    let (upstream, gateway) = setup(&format!("{settings}response_timeout = '1m'\n")).await;
    let send_with_token = |request: TestRequest, token| gateway.send(&request.header("authorization", token));

    // Proxies remove the headers that `Connection` names. A client must not be able to remove the
    // verified account that way.
    assert_eq!(send_with_token(order("k").header("connection", "x-account-id"), "ann.1").await.status, 201);
    assert!(send_with_token(order("k"), "ann.2").await.is_replay());
    for denied in [send_with_token(order("k"), "revoked").await, gateway.send(&order("k")).await] {
        assert_eq!((denied.status.as_u16(), denied.header("www-authenticate")), (401, Some("Bearer")));
        assert_eq!(denied.body, "Unauthorized");
    }
    assert_eq!((upstream.executions("ann", "k"), upstream.total()), (1, 1));

    // Only the account that started an operation can poll it, whatever `X-Account-Id` it sends.
    let poll = response_poll(&send_with_token(order("k"), "ann.2").await);
    for (token, status) in [("ann.3", 201), ("bob.1", 404), ("revoked", 401)] {
        assert_eq!(send_with_token(poll.clone().scope("ann"), token).await.status, status);
    }

    let check = || gateway.run_cli_with_env(&[], &["check", "--upstream", &upstream.url()]);
    assert!(stdout(&check()).contains("a request without credentials gets 401"));
    auth.kill9().await.unwrap();
    // `check` reports the outage, and the gateway rejects keyed requests.
    assert_eq!(check().status.code(), Some(EXIT_UNAVAILABLE));
    assert_problem(&send_with_token(order("k"), "ann.3").await, 503, "auth-unavailable");
    // A request without a key needs no authentication, but loses its unverified account header.
    assert_eq!(gateway.send(&TestRequest::post("/login").scope("ann")).await.status, 201);
    assert!(!upstream.requests()[1].headers.contains_key("x-account-id"));
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn tenants_with_equal_user_ids_do_not_share_keys() {
    let (_auth, url) = start_auth("Tenants identified by host name").await;
    let (_upstream, gateway) = setup(&auth_settings(&url)).await;
    // The tenant is the first label of `Host`. The client's `X-Forwarded-Host` must be ignored.
    for (host, is_replay) in [("acme.shop.example", false), ("globex.shop.example", false), ("acme.shop.example", true)]
    {
        let request = order("k").header("host", host).header("x-forwarded-host", "acme.shop.example");
        let response = gateway.send(&request.header("authorization", "7.token")).await;
        assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay), "{host}");
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn shared_gateway_balances_across_running_replicas() {
    let (second, third) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let settings = example("gateway/deployment", "Shared gateways", "toml")
        .replace("10.0.0.1:3000", &free_address().unwrap().to_string())
        .replace("http://10.0.0.2:3000", &second.url())
        .replace("http://10.0.0.3:3000", &third.url());
    let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &settings).await;
    for number in 0..12 {
        assert_eq!(gateway.send(&order(&number.to_string()).header("authorization", "key")).await.status, 201);
    }
    assert_eq!(gateway.send(&order("0")).await.status, 401, "a stranger got the customer's response");
    assert!(second.total() > 0 && third.total() > 0);
    assert_eq!(second.total() + third.total(), 12);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn early_rejection_of_an_upload_is_delivered_over_tcp_and_unix_sockets() {
    const SERVER: &str = "
        const server = require('node:http').createServer((request, response) => {
          if (!request.headers.cookie) return response.writeHead(401, { Connection: 'close' }).end('sign in');
          request.resume().on('end', () => response.writeHead(201).end());
        });";
    let directory = scratch_dir().unwrap();
    let socket = directory.path().join("api.sock").display().to_string();
    let _unix = start_node(SERVER, &format!("{socket:?}")).await;
    let (_tcp, url) = start_node_on_port(SERVER).await;
    let settings =
        example("gateway/deployment", "One gateway per replica", "toml").replace("/run/shop/api.sock", &socket);
    // The body is large so that the server responds while the gateway is still sending it.
    let body = Bytes::from(vec![7; 8_000_000]);
    for upstream in [UPSTREAM_FROM_SETTINGS, &url] {
        let gateway = Gateway::start(upstream, &format!("{settings}max_request_size = '16MiB'\n")).await;
        let upload = |number: u32| keyed(&number.to_string()).header("authorization", "key").body(body.clone());
        for number in 0..by_tier(5, 30) {
            let rejection = gateway.send(&upload(number)).await;
            assert_eq!((rejection.status.as_u16(), &rejection.body[..]), (401, &b"sign in"[..]));
        }
        assert_eq!(gateway.send(&upload(0).header("cookie", "session=1")).await.status, 201);
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn upstream_gets_its_own_host_name_and_the_signed_encoding() {
    let (upstream, gateway) = setup(&example("gateway/deployment", "Host names and signed requests", "toml")).await;
    gateway.send(&order("k").header("x-api-key", "key").header("accept-encoding", "gzip, br")).await;
    let headers = &upstream.requests()[0].headers;
    assert_eq!([&headers["host"], &headers["accept-encoding"]], ["api.internal", "gzip, br"]);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn secret_header_is_stored_only_as_a_digest() {
    let (upstream, gateway) = setup(&example("gateway/scopes", "API keys", "toml")).await;
    for api_key in ["sk_live_1", "sk_live_2", "sk_live_1"] {
        gateway.send(&order("k").header("x-api-key", api_key)).await;
    }
    assert_eq!(upstream.total(), 2);
    let records = gateway.admin_get("/api/v1/records").await.json().to_string();
    assert!(records.contains(&Scope::digest(b"sk_live_1")) && !records.contains("sk_live"), "{records}");
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn route_without_a_scope_is_refused_on_loopback_too() {
    let (_upstream, mut gateway) = setup(&example("gateway/scopes", "A header from a trusted proxy", "toml")).await;
    std::fs::write(&gateway.file, "[[route]]\npath = '/hook'\nprofile = 'webhook'\n[[route]]\n").unwrap();
    let refusal = "oncekey.toml:4:1: scope: not set";

    // The address is taken, so a gateway that accepts the file exits too, with another error.
    let served = gateway.run_cli_with_env(&[], &["serve", "--listen", &gateway.address.to_string()]);
    assert_failure(&served, EXIT_USAGE, &[refusal, "--scope", "auth:HEADER"]);
    assert_failure(&run(&["check-config", gateway.config_file()]), EXIT_USAGE, &[refusal]);
    assert_failure(&run(&["check-config"]), EXIT_USAGE, &["scope: not set"]);
    let without_file = run(&["serve", "--listen", &gateway.address.to_string()]);
    assert!(without_file.stderr.starts_with(b"scope: not set"), "{without_file:?}");
    let checked = gateway.run_cli_with_env(&[], &["check"]);
    assert!(checked.status.code() == Some(EXIT_USAGE) && stdout(&checked).contains(refusal), "{checked:?}");
    gateway.process.hang_up().unwrap();
    gateway.wait_for_log(refusal).await;
    gateway.wait_for_log("was not reloaded").await;

    assert!(gateway.run_cli_with_env(&[], &["stats"]).status.success());
}
