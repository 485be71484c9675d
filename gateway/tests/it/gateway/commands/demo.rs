//! Runs `oncekey demo` and the exact commands that it prints.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{Client, Process, TEST_TIMEOUT, TestRequest, scratch_dir, wait_until};
use rustix::process::{Pid, Signal, kill_process};
use tokio::net::TcpListener;

use crate::command::{assert_failure, oncekey};

const FREE_PORTS: [&str; 6] = ["--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--api", "127.0.0.1:0"];

/// A response as printed by `curl -i`.
struct CurlOutput {
    head: String,
    body: String,
}

fn run_curl(command: &str, directory: &Path) -> CurlOutput {
    let output = Command::new("sh").args(["-c", command]).current_dir(directory).output().expect("run curl");
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).expect("UTF-8");
    let (head, body) = text.split_once("\r\n\r\n").expect("a head and a body");
    CurlOutput { head: head.to_lowercase(), body: body.to_owned() }
}

/// Extracts the curl commands from the banner, joining continuation lines.
fn curl_commands(banner: &[String]) -> Vec<String> {
    let text = banner.join("\n").replace("\\\n", " ");
    text.lines().map(str::trim).filter(|line| line.starts_with("curl ")).map(str::to_owned).collect()
}

fn address_of(banner: &[String], service: &str) -> std::net::SocketAddr {
    let line = banner.iter().find(|line| line.trim_start().starts_with(service)).expect("address in banner");
    let (_, rest) = line.split_once("http://").expect("URL should be valid");
    rest.split([' ', '/']).next().expect("address").parse().expect("address")
}

/// Starts the demo and waits until it is ready. Returns the process and its banner.
async fn start_demo(command: &mut Command, options: &[&str], directory: &Path) -> (Process, Vec<String>) {
    let mut demo = Process::start(command.arg("demo").args(options).current_dir(directory)).expect("start demo");
    demo.stdout().wait_for("Ctrl-C").await.expect("startup banner");
    let banner = demo.stdout().all();
    demo.wait_until_ready(address_of(&banner, "dashboard"), "/readyz").await.expect("demo should become ready");
    (demo, banner)
}

/// Stops the demo and counts the executions that it logged.
async fn stop_and_count_executions(mut demo: Process) -> usize {
    demo.terminate().expect("SIGTERM");
    assert!(demo.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
    demo.stderr().wait_for_eof().await.iter().filter(|line| line.starts_with("orders API, run ")).count()
}

#[tokio::test]
#[ignore = "needs curl"]
async fn printed_commands_show_replay_and_mismatch() {
    // Occupy the documented ports, unless another process already has.
    let mut listeners = Vec::new();
    for port in [8080, 3000, 9464] {
        listeners.extend(TcpListener::bind(("127.0.0.1", port)).await);
    }
    let directory = scratch_dir().expect("create directory");
    let (demo, banner) = start_demo(&mut oncekey(), &[], directory.path()).await;
    for (port, service) in [(8080, "gateway"), (3000, "orders API"), (9464, "dashboard")] {
        let message =
            demo.stderr().wait_for(&format!("cannot bind port {port} for the {service}")).await.expect("log message");
        assert!(message.contains("using a free port"), "{message}");
        assert_ne!(address_of(&banner, service).port(), port);
    }

    let commands = curl_commands(&banner);
    let [order, other_amount, ..] = &commands[..] else { panic!("{commands:?}") };
    let (first, replay) = (run_curl(order, directory.path()), run_curl(order, directory.path()));
    assert!(first.head.starts_with("http/1.1 201") && replay.head.starts_with("http/1.1 201"), "{}", first.head);
    assert_eq!(first.body, replay.body);
    assert!(
        first.body.contains("\"account_id\":\"acc-1\"") && first.body.contains("\"amount\":1200,"),
        "{}",
        first.body
    );
    assert!(!first.head.contains("idempotent-replayed"), "{}", first.head);
    assert!(replay.head.contains("\r\nidempotent-replayed: true"), "{}", replay.head);
    let rejected = run_curl(other_amount, directory.path());
    assert!(rejected.head.starts_with("http/1.1 409"), "{}", rejected.head);
    assert!(rejected.head.contains("\r\noncekey-problem: key-reused"), "{}", rejected.head);
    demo.stderr().wait_for("orders API, run 1: created").await.expect("execution should be logged");

    let client = Client::new(address_of(&banner, "gateway"));
    let order: serde_json::Value = serde_json::from_str(&first.body).expect("JSON");
    let path = format!("/orders/{}", order["order_id"].as_str().expect("order ID"));
    let read = client.call(&TestRequest::get(path).scope("acc-1")).await.expect("response");
    assert_eq!((read.status.as_u16(), &*read.body), (200, first.body.as_bytes()));

    assert!(directory.path().join("oncekey-demo.db").exists());
    assert_eq!(stop_and_count_executions(demo).await, 1);
}

#[tokio::test]
#[ignore = "needs curl"]
async fn printed_commands_start_and_poll_a_long_payment() {
    let directory = scratch_dir().expect("create directory");
    let (demo, banner) = start_demo(&mut oncekey(), &FREE_PORTS, directory.path()).await;
    let commands = curl_commands(&banner);
    let [.., start, poll] = &commands[..] else { panic!("{commands:?}") };
    let started = run_curl(start, directory.path());
    assert!(started.head.starts_with("http/1.1 202"), "{}", started.head);
    let location = started.head.lines().find_map(|line| line.strip_prefix("location: ")).expect("Location");
    assert!(poll.contains(location), "{poll}");
    let polled = run_curl(poll, directory.path());
    assert!(polled.head.starts_with("http/1.1 201"), "{}", polled.head);
    assert_eq!(run_curl(start, directory.path()).body, polled.body);
    assert_eq!(stop_and_count_executions(demo).await, 1);
}

#[tokio::test]
async fn demo_passes_verify() {
    let directory = scratch_dir().expect("create directory");
    let (_demo, banner) = start_demo(&mut oncekey(), &FREE_PORTS, directory.path()).await;
    crate::verify::assert_verified(&format!("http://{}/orders", address_of(&banner, "gateway"))).await;
}

/// The demo has no configuration to reload, so SIGHUP has its default effect.
#[tokio::test]
async fn sighup_terminates_demo() {
    let directory = scratch_dir().expect("create directory");
    // Reset SIGHUP, which would stay ignored if the tests run under `nohup`.
    let mut command = Command::new("env");
    command.arg("--default-signal=HUP").arg(oncekey().get_program());
    let (mut demo, _) = start_demo(&mut command, &FREE_PORTS, directory.path()).await;
    demo.hang_up().expect("SIGHUP");
    let status = demo.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
    assert_eq!(status.signal(), Some(Signal::HUP.as_raw()), "{status}");
}

#[tokio::test]
async fn requested_address_in_use_is_an_error() {
    let occupied = TcpListener::bind("127.0.0.1:0").await.expect("bind listener");
    let address = occupied.local_addr().expect("address").to_string();
    let directory = scratch_dir().expect("create directory");
    let output = oncekey().args(["demo", "--listen", &address]).current_dir(directory.path()).output().expect("run");
    assert_failure(&output, 1, &[&format!("cannot listen on {address} for the gateway"), "port 0"]);
}

#[tokio::test]
#[ignore = "needs curl"]
async fn traffic_shows_every_kind_of_request_and_stops_on_ctrl_c() {
    let directory = scratch_dir().expect("create directory");
    let options = [&FREE_PORTS[..], &["--traffic"]].concat();
    let (mut demo, banner) = start_demo(&mut oncekey(), &options, directory.path()).await;
    let admin = Client::new(address_of(&banner, "dashboard"));
    let bearer =
        banner.iter().find_map(|line| Some(format!("Bearer {}", line.split_once("#token=")?.1))).expect("link");
    let get = async |path: &str| {
        admin.call(&TestRequest::get(path).header("authorization", &bearer)).await.expect("response").json()
    };
    for name in ["executed", "repeats", "key_reused", "in_progress", "unknown", "errors", "wait_count"] {
        let is_counted = async || get("/api/v1/metrics").await["total"]["requests"][name].as_f64() > Some(0.0);
        wait_until(name, async || is_counted().await.then_some(())).await;
    }
    let unmatched = async || get("/api/v1/unmatched").await["paths"][0]["path"].as_str().map(str::to_owned);
    assert_eq!(wait_until("an unmatched path", unmatched).await, "/orders/{id}/cancel");
    let order = run_curl(&curl_commands(&banner)[0], directory.path());
    assert!(order.head.starts_with("http/1.1 201"), "{}", order.head);

    kill_process(Pid::from_raw(demo.id()).expect("process ID"), Signal::INT).expect("SIGINT");
    assert!(demo.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
    let log = demo.stderr().wait_for_eof().await;
    let printed: Vec<_> = log.iter().filter(|line| line.starts_with("orders API, run ")).collect();
    assert!(printed.len() == 1 && printed[0].contains("run 1: "), "only the user's order is printed: {printed:?}");
}
