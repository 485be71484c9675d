//! Startup failures, their exit codes, and what clients get meanwhile.

use std::net::{SocketAddr, TcpListener};

use oncekey_testkit::{
    Client, CountingUpstream, FaultProxy, PostgresServer, Process, TEST_TIMEOUT, TestRequest, free_address, scratch_dir,
};

use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, oncekey, stderr};
use crate::gateway::harness::{assert_problem, default_environment, order, serve_in};
use crate::server::{blocking, start_postgres};

#[test]
fn rejects_store_below_required_guarantee() {
    let directory = scratch_dir().expect("create directory");
    let settings = "[[route]]\npath = \"/orders\"\nmin_guarantee = \"at_most_once\"\n";
    let output = serve_in(directory.path(), settings, &["--store", "memory:"], &[]);
    assert_failure(
        &output,
        EXIT_USAGE,
        &["route /orders", "min_guarantee = \"at_most_once\"", "best_effort", "memory"],
    );
}

#[test]
fn local_store_in_kubernetes_requires_single_node() {
    let directory = scratch_dir().expect("create directory");
    let kubernetes = [("KUBERNETES_SERVICE_HOST", "10.0.0.1")];
    for store in ["memory:", "sqlite:oncekey.db"] {
        let output = serve_in(directory.path(), "", &["--store", store], &kubernetes);
        assert_failure(&output, EXIT_USAGE, &["single_node"]);
    }
    assert!(!directory.path().join("oncekey.db").exists(), "failed startup should not create a store");
    // With `single_node`, startup proceeds to the next error.
    let output = serve_in(
        directory.path(),
        "single_node = true\nstore = \"sqlite:absent/oncekey.db\"\nstart_timeout = \"0s\"\n",
        &[],
        &kubernetes,
    );
    assert!(!stderr(&output).contains("single_node"), "{output:?}");
    assert_ne!(output.status.code(), Some(0));
}

#[test]
fn rejects_non_database_file_without_modifying_it() {
    let directory = scratch_dir().expect("create directory");
    let text = directory.path().join("notes.txt");
    std::fs::write(&text, "This is not a database. ".repeat(100)).expect("write file");
    let output = serve_in(directory.path(), "start_timeout = \"0s\"\n", &["--store", "sqlite:notes.txt"], &[]);
    assert_failure(&output, EXIT_USAGE, &["notes.txt"]);
    assert!(std::fs::read_to_string(&text).expect("read file").starts_with("This is not a database."));
    for command in [&["records", "list"][..], &["stats"], &["sweep"], &["migrate"]] {
        let output = oncekey().args(command).arg("--store").arg(format!("sqlite:{}", text.display())).output();
        assert_ne!(output.expect("run oncekey").status.code(), Some(0), "{command:?}");
    }
    assert_eq!(std::fs::read_to_string(&text).expect("read file"), "This is not a database. ".repeat(100));
}

/// A supervisor must be able to check and stop the process while it waits for the store.
#[tokio::test]
async fn live_but_not_ready_while_store_is_unavailable() {
    let [listen, admin, closed_port] = [(); 3].map(|()| free_address().expect("allocate port"));
    let mut command = oncekey();
    command.args([
        "serve",
        "--scope=path",
        "--upstream",
        "http://127.0.0.1:1",
        "--store",
        &format!("postgres://{closed_port}/orders"),
    ]);
    command.args(["--listen", &listen.to_string(), "--admin", &admin.to_string()]);
    let mut process = Process::start(&mut command).expect("run oncekey");
    process.stderr().wait_for("the store is unavailable; retrying").await.expect("connection retry should be logged");
    let client = Client::new(admin);
    for (path, status) in [("/healthz", 200), ("/readyz", 503), ("/readyz?store", 503), ("/metrics", 503)] {
        assert_eq!(client.call(&TestRequest::get(path)).await.expect("response").status.as_u16(), status, "{path}");
    }
    process.terminate().expect("SIGTERM");
    let status = process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
    assert!(status.success(), "{status}");
}

#[test]
fn missing_store_directory_is_config_error() {
    let directory = scratch_dir().expect("create directory");
    let output = serve_in(directory.path(), "", &["--store", "sqlite:absent/oncekey.db"], &[]);
    assert_failure(&output, EXIT_USAGE, &["absent/oncekey.db"]);
}

#[test]
fn unmigrated_store_is_unavailable_without_auto_migrate() {
    let directory = scratch_dir().expect("create directory");
    let output = serve_in(directory.path(), "auto_migrate = false\nstart_timeout = \"0s\"\n", &[], &[]);
    assert_failure(&output, EXIT_UNAVAILABLE, &["oncekey.db"]);
}

#[test]
fn reports_port_in_use() {
    let directory = scratch_dir().expect("create directory");
    let occupied = TcpListener::bind("127.0.0.1:0").expect("allocate port");
    let address = occupied.local_addr().expect("address").to_string();
    for (flag, setting) in [("--listen", "listen"), ("--admin", "admin.listen")] {
        let output = serve_in(directory.path(), "", &[flag, &address], &[]);
        assert_failure(&output, 1, &[&format!("{setting}: cannot listen on {address}")]);
    }
}

/// Starts a gateway that waits for its dependencies for longer than any test. Returns once its ports are open.
async fn start_waiting(upstream: &CountingUpstream, store: &str, settings: &str) -> (Process, Client, SocketAddr) {
    let [listen, admin] = [(); 2].map(|()| free_address().expect("allocate port"));
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("oncekey.toml");
    std::fs::write(&file, format!("start_timeout = '1h'\n{}", crate::gateway::harness::with_scope(settings)))
        .expect("write file");
    let mut command = oncekey();
    command.args(["serve", "--upstream", &upstream.url(), "--store", store, "--config"]).arg(file);
    command.args(["--listen", &listen.to_string(), "--admin", &admin.to_string()]);
    let mut process = Process::start(command.envs(default_environment(settings))).expect("run oncekey");
    process.wait_until_ready(admin, "/healthz").await.expect("oncekey should be live");
    (process, Client::new(listen), admin)
}

#[tokio::test]
async fn store_outage_at_startup_is_like_any_other() {
    let (upstream, server) = (CountingUpstream::start().await, start_postgres("").await);
    let stopped = server.clone();
    blocking(move || stopped.stop()).await.expect("stop server");
    let routes = "[[route]]\npath = '/orders'\n[[route]]\npath = '/likes'\nfail_open = true\n\
                  [[route]]\npath = '/payments'\ntransactional = true\n";
    let (mut process, client, admin) = start_waiting(&upstream, &server.url("postgres"), routes).await;
    let send = async |request: TestRequest| client.call(&request).await.expect("response");
    assert_problem(&send(order("k")).await, 503, "store-unavailable");
    assert_eq!(upstream.total(), 0);
    assert_eq!(send(TestRequest::get("/orders")).await.status, 200);
    let like = send(TestRequest::post("/likes").scope("acc-1").key("like")).await;
    assert_eq!((like.status.as_u16(), like.header("oncekey-unguarded")), (201, Some("store-unavailable")));

    let restarted = server.clone();
    blocking(move || restarted.restart()).await.expect("restart server");
    process.wait_until_ready(admin, "/readyz").await.expect("oncekey should become ready");
    assert_eq!(send(order("k")).await.status, 201);
    assert!(send(order("k")).await.is_replay());
}

#[tokio::test]
async fn slow_store_at_startup_delays_only_writes() {
    let (upstream, server) = (CountingUpstream::start().await, start_postgres("").await);
    let proxy = FaultProxy::start(server.address()).await;
    proxy.hold();
    let store = PostgresServer::url_at(proxy.address(), "postgres");
    let (_process, client, _) =
        start_waiting(&upstream, &store, "store_timeout = '1m'\ndefaults.fail_open = true").await;
    let request = order("k");
    let read = async {
        assert_eq!(client.call(&TestRequest::get("/orders")).await.expect("response").status, 200);
        proxy.release();
    };
    let (write, ()) = tokio::join!(client.call(&request), read);
    let write = write.expect("response");
    assert_eq!((write.status.as_u16(), write.header("oncekey-unguarded")), (201, None));
}

#[tokio::test]
async fn missing_key_set_at_startup_affects_only_tokens() {
    let upstream = CountingUpstream::start().await;
    let jwks = free_address().expect("allocate port");
    let settings =
        format!("jwt.jwks = 'http://{jwks}/'\njwt.issuer = 'i'\ndefaults.scope = ['jwt:sub', 'header:X-Account-Id']");
    let (mut process, client, _) = start_waiting(&upstream, "memory:", &settings).await;
    let with_token = order("k").header("authorization", "Bearer token");
    assert_problem(&client.call(&with_token).await.expect("response"), 503, "auth-unavailable");

    // A shutdown during startup finishes the requests that are running.
    let running = order("k").header("x-test-gate", "running");
    let shut_down = async {
        upstream.wait_for_requests(1).await;
        process.terminate().expect("SIGTERM");
        process.stderr().wait_for("shutdown signal during startup").await.expect("shutdown should be logged");
        upstream.open_gate("running");
    };
    assert_eq!(tokio::join!(client.call(&running), shut_down).0.expect("response").status, 201);
    assert!(process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
}
