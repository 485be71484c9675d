//! The status that a gateway reports to systemd and to a container's health check.

use std::net::TcpListener;
use std::process::Output;

use oncekey_testkit::{CountingUpstream, Process, TEST_TIMEOUT, free_address, scratch_dir};
use tokio::net::UnixDatagram;

use crate::command::{EXIT_UNAVAILABLE, assert_failure, oncekey, run, run_with_env, stdout};
use crate::gateway::harness::{Gateway, setup};

async fn next_notification(systemd: &UnixDatagram) -> String {
    let mut buffer = [0; 1024];
    let received = tokio::time::timeout(TEST_TIMEOUT, systemd.recv(&mut buffer)).await;
    let length = received.expect("a notification should arrive").expect("receive");
    String::from_utf8_lossy(&buffer[..length]).into_owned()
}

#[tokio::test]
async fn systemd_learns_of_startup_reloads_and_the_drain_time() {
    let directory = scratch_dir().expect("create directory");
    let socket = directory.path().join("notify");
    let systemd = UnixDatagram::bind(&socket).expect("bind socket");
    let upstream = CountingUpstream::start().await;
    let environment = [("NOTIFY_SOCKET", socket.to_str().expect("UTF-8"))];
    let mut gateway = Gateway::start_with_env(&environment, &upstream.url(), "shutdown_timeout = \"2m\"\n").await;
    assert_eq!(next_notification(&systemd).await, "READY=1\nSTATUS=Serving requests\n");

    gateway.try_reload("no_such_setting = 1\n").await;
    assert!(next_notification(&systemd).await.contains("the last reload failed"));
    gateway.reload("shutdown_timeout = \"2m\"\n").await;
    assert_eq!(next_notification(&systemd).await, "STATUS=Serving requests\n");

    gateway.stop().await;
    let stopping = "STOPPING=1\nSTATUS=Draining requests\nEXTEND_TIMEOUT_USEC=150000000\n";
    assert_eq!(next_notification(&systemd).await, stopping);
}

#[tokio::test]
async fn failed_startup_is_never_reported_as_ready() {
    let directory = scratch_dir().expect("create directory");
    let socket = directory.path().join("notify");
    let systemd = std::os::unix::net::UnixDatagram::bind(&socket).expect("bind socket");
    let store = format!("redis://{}", free_address().expect("allocate port"));
    let output = run_with_env(
        &["serve", "--scope=path", "--store", &store, "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"],
        &[("NOTIFY_SOCKET", socket.to_str().expect("UTF-8")), ("ONCEKEY_START_TIMEOUT", "0s")],
    );
    assert_failure(&output, EXIT_UNAVAILABLE, &[]);
    systemd.set_nonblocking(true).expect("configure socket");
    assert!(systemd.recv(&mut [0; 1024]).is_err(), "no notification should have been sent");
}

fn health(admin: impl std::fmt::Display) -> Output {
    run(&["health", "--admin", &admin.to_string()])
}

#[tokio::test]
async fn health_passes_until_the_gateway_drains() {
    let (_upstream, mut gateway) = setup("shutdown_delay = \"1m\"\n").await;
    // The container image sets a wildcard address, and its environment may name a proxy.
    let wildcard = format!("0.0.0.0:{}", gateway.admin.port());
    let output =
        run_with_env(&["health"], &[("ONCEKEY_ADMIN_LISTEN", &wildcard), ("HTTP_PROXY", "http://127.0.0.1:1")]);
    assert_eq!((output.status.code(), stdout(&output)), (Some(0), "ready\n"), "{output:?}");

    gateway.process.terminate().expect("SIGTERM");
    oncekey_testkit::wait_until("the drain to begin", async || {
        (gateway.admin_get("/readyz").await.status == 503).then_some(())
    })
    .await;
    assert_failure(&health(gateway.admin), 1, &["not ready", "503 draining"]);
}

#[tokio::test]
async fn health_fails_while_the_gateway_waits_for_its_store() {
    let [admin, store] = [(); 2].map(|()| free_address().expect("allocate port"));
    assert_failure(&health(admin), 1, &["cannot reach the gateway", "refused"]);

    let mut serve = oncekey();
    serve.args(["serve", "--scope=path", "--listen", "127.0.0.1:0", "--admin", &admin.to_string()]);
    let mut gateway = Process::start(serve.arg(format!("--store=redis://{store}"))).expect("start oncekey");
    gateway.wait_until_ready(admin, "/healthz").await.expect("the admin listener should start");
    assert_failure(&health(admin), 1, &["not ready", "503 starting"]);
}

#[test]
fn health_gives_up_on_a_hung_gateway() {
    let never_accepts = TcpListener::bind("127.0.0.1:0").expect("bind");
    assert_failure(
        &health(never_accepts.local_addr().expect("address")),
        1,
        &["cannot reach the gateway", "timed out"],
    );
}
