//! The effect of `profile`, `problem_type_base` and `error_headers` on generated responses.
//!
//! A profile makes the gateway follow an existing API convention, such as Stripe's. Keys are quoted
//! here, as the IETF draft specifies.

use oncekey_testkit::{CountingUpstream, TestRequest, TestResponse};

use crate::gateway::harness::{Gateway, assert_problem, keyed, order, setup};

fn problem_type(response: &TestResponse) -> String {
    response.json()["type"].as_str().expect("problem type").to_owned()
}

#[tokio::test]
async fn first_unreadable_and_first_large_webhook_of_each_route_are_logged() {
    let route = |path, source| format!("[[route]]\npath = '{path}'\nprofile = 'webhook'\nkey_from = ['{source}']\n");
    let (upstream, mut gateway) = setup(&(route("/form", "form:token") + &route("/header", "header:X-Id"))).await;
    for path in ["/form", "/header", "/form", "/header"] {
        let delivery = || TestRequest::post(path).header("content-type", "application/x-www-form-urlencoded");
        let unreadable = delivery().header("x-id", "secret id").body("token=secret&token=secret");
        assert_eq!(gateway.send(&unreadable).await.status, 201);
        let large = delivery().header("x-id", "1").body(format!("token=1&text={}", "a".repeat(2_000_000)));
        assert_problem(&gateway.send(&large).await, 413, "body-too-large");
    }
    assert_eq!(upstream.total(), 4);
    gateway.terminate().await;
    let log = gateway.process.stderr().wait_for_eof().await;
    for route in ["\"route\":\"/form\"", "\"route\":\"/header\""] {
        for fix in ["`key_from`", "`max_request_size`"] {
            let lines = log.iter().filter(|line| line.contains("WARN") && line.contains(route) && line.contains(fix));
            assert_eq!(lines.count(), 1, "{route} {fix}: {log:?}");
        }
    }
    assert!(!log.concat().contains("secret"), "{log:?}");
}

#[tokio::test]
async fn profile_selects_statuses() {
    let upstream = CountingUpstream::start().await;
    for (profile, reused_status, in_progress_status) in
        [("default", 409, 503), ("ietf", 422, 409), ("stripe", 400, 409)]
    {
        let settings =
            format!("profile = \"{profile}\"\n[defaults]\nscope = ['header:X-Account-Id']\nduplicate_wait = \"0s\"\n");
        let gateway = Gateway::start(&upstream.url(), &settings).await;
        gateway.send(&order("\"used\"")).await;
        let other = keyed("\"used\"").json("{}");
        let rejected = gateway.send(&other).await;
        assert_eq!((rejected.status.as_u16(), rejected.problem()), (reused_status, Some("key-reused")), "{profile}");

        let before = upstream.total();
        let slow = order("\"slow\"").header("x-test-gate", profile);
        let client = gateway.client();
        let (first, ()) = tokio::join!(client.call(&slow), async {
            upstream.wait_for_requests(before + 1).await;
            let retry = gateway.send(&slow).await;
            assert_eq!(retry.status.as_u16(), in_progress_status, "{profile}");
            assert_eq!(retry.problem(), Some("in-progress"), "{profile}");
            assert_eq!(retry.header("retry-after"), Some("2"), "{profile}");
            assert_eq!(retry.header("content-type"), Some("application/problem+json"), "{profile}");
            upstream.open_gate(profile);
        });
        assert_eq!(first.expect("response").status, 201);
        gateway.stop().await;
    }
}

#[tokio::test]
async fn unrouted_errors_use_default_settings() {
    let closed_port = oncekey_testkit::free_address().expect("allocate port");
    let settings = "profile = \"ietf\"\nproblem_type_base = \"https://errors.example/\"\n[defaults]\nretry_after = \"7s\"\n\
                    error_headers = { Access-Control-Allow-Origin = \"https://shop.example\" }\n\
                    [[route]]\npath = \"/orders\"\nproblem_type_base = \"/own/\"\nretry_after = \"9s\"\nerror_headers = []\n";
    let gateway = Gateway::start(&format!("http://{closed_port}"), settings).await;

    let unprotected = gateway.send(&TestRequest::get("/anything")).await;
    assert_problem(&unprotected, 502, "upstream-unreachable");
    assert_eq!(problem_type(&unprotected), "https://errors.example/upstream-unreachable");
    assert_eq!(unprotected.header("retry-after"), Some("7"));
    assert_eq!(unprotected.header("access-control-allow-origin"), Some("https://shop.example"));

    let invalid = gateway.exchange("GET /a HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n").await;
    assert_eq!(invalid.status, 400);
    let body = String::from_utf8_lossy(&invalid.body).into_owned();
    assert!(body.contains("\"https://errors.example/request-invalid\""), "{body}");

    let protected = gateway.send(&order("\"k\"")).await;
    assert_eq!((protected.status.as_u16(), problem_type(&protected).as_str()), (502, "/own/upstream-unreachable"));
    assert_eq!(protected.header("retry-after"), Some("9"));
    assert_eq!(protected.header("access-control-allow-origin"), None);
    gateway.stop().await;
}

#[tokio::test]
async fn only_a_user_s_own_settings_cause_warnings_about_a_webhook() {
    let webhook = "[[route]]\npath = '/hook'\nprofile = 'webhook'\nkey_from = ['json:/id']\n";
    let upstream = CountingUpstream::start().await;
    for (settings, warnings) in [("", 0), ("retry_status = [200]", 1)] {
        let mut gateway = Gateway::start(&upstream.url(), &format!("{webhook}{settings}")).await;
        gateway.terminate().await;
        let log = gateway.process.stderr().wait_for_eof().await;
        assert_eq!(log.iter().filter(|line| line.contains("limits the route")).count(), warnings, "{log:?}");
    }
}
