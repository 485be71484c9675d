//! Startup failures and their exit codes (64: invalid configuration, 69: service unavailable).

use std::net::TcpListener;
use std::path::Path;
use std::process::{Output, Stdio};

use oncekey_testkit::{
    Client, CountingUpstream, Process, TEST_TIMEOUT, TestRequest, block_until, free_address, scratch_dir,
};

use super::harness::Gateway;
use crate::command::oncekey;

/// Runs `serve` and expects it to exit.
fn serve(directory: &Path, settings: &str, arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let file = directory.join("oncekey.toml");
    std::fs::write(&file, settings).expect("write file");
    let mut command = oncekey();
    command.current_dir(directory).envs(environment.iter().copied());
    command.arg("serve").arg("--config").arg(&file).args(arguments);
    let (listen, admin) =
        (free_address().expect("allocate port").to_string(), free_address().expect("allocate port").to_string());
    if !arguments.contains(&"--listen") {
        command.args(["--listen", &listen]);
    }
    if !arguments.contains(&"--admin") {
        command.args(["--admin", &admin]);
    }
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("run oncekey");
    if block_until("the process to exit", || child.try_wait().expect("poll child process").is_some()).is_err() {
        let _ = child.kill();
        panic!("startup should have failed: {settings}");
    }
    child.wait_with_output().expect("run oncekey")
}

fn assert_startup_error(output: &Output, code: i32, words: &[&str]) {
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{stderr}");
    assert!(output.stdout.is_empty());
    for word in words {
        assert!(stderr.contains(word), "`{word}` is missing in: {stderr}");
    }
}

#[test]
fn rejects_store_below_required_guarantee() {
    let directory = scratch_dir().expect("create directory");
    let settings = "[[route]]\npath = \"/orders\"\nrequire = \"at_most_once\"\n";
    let output = serve(directory.path(), settings, &["--store", "memory:"], &[]);
    assert_startup_error(&output, 64, &["route /orders", "require = \"at_most_once\"", "best_effort", "memory"]);
}

#[test]
fn rejects_policy_below_required_guarantee() {
    let directory = scratch_dir().expect("create directory");
    for (policy, required) in [
        ("on_unknown = \"retry\"", "at_most_once_until_failover"),
        ("on_unknown = \"probe\"\nprobe_url = \"http://api/{scope}/{key}\"", "at_most_once"),
    ] {
        let settings = format!("[[route]]\npath = \"/orders\"\n{policy}\nrequire = \"{required}\"\n");
        let output = serve(directory.path(), &settings, &["--store", "sqlite:oncekey.db"], &[]);
        assert_startup_error(
            &output,
            64,
            &["oncekey.toml", "route.require", required, policy.lines().next().expect("line")],
        );
    }
}

#[test]
fn missing_probe_secret_is_reported_with_location() {
    let directory = scratch_dir().expect("create directory");
    let settings = "[[route]]\non_unknown = \"probe\"\nprobe_url = \"http://api/{scope}/{key}\"\n\
                    probe_headers = { Authorization = \"env:PROBE_TOKEN\" }\n";
    let output = serve(directory.path(), settings, &[], &[]);
    assert_startup_error(
        &output,
        64,
        &["oncekey.toml:4:17: route.probe_headers: `authorization`: PROBE_TOKEN is not set"],
    );
}

#[test]
fn local_store_in_kubernetes_requires_single_node() {
    let directory = scratch_dir().expect("create directory");
    let kubernetes = [("KUBERNETES_SERVICE_HOST", "10.0.0.1")];
    for store in ["memory:", "sqlite:oncekey.db"] {
        let output = serve(directory.path(), "", &["--store", store], &kubernetes);
        assert_startup_error(&output, 64, &["single_node"]);
    }
    assert!(!directory.path().join("oncekey.db").exists(), "failed startup should not create a store");
    // With `single_node`, startup proceeds to the next error.
    let output = serve(
        directory.path(),
        "single_node = true\nstore = \"sqlite:absent/oncekey.db\"\nstart_timeout = \"0s\"\n",
        &[],
        &kubernetes,
    );
    assert!(!String::from_utf8_lossy(&output.stderr).contains("single_node = true"), "{output:?}");
    assert_ne!(output.status.code(), Some(0));
}

#[test]
fn rejects_non_database_file_without_modifying_it() {
    let directory = scratch_dir().expect("create directory");
    let text = directory.path().join("notes.txt");
    std::fs::write(&text, "This is not a database. ".repeat(100)).expect("write file");
    let output = serve(directory.path(), "start_timeout = \"0s\"\n", &["--store", "sqlite:notes.txt"], &[]);
    assert_startup_error(&output, 64, &["notes.txt"]);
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
    command.args(["serve", "--upstream", "http://127.0.0.1:1", "--store", &format!("postgres://{closed_port}/orders")]);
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
fn rejects_foreign_database_without_modifying_it() {
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("shop.db");
    let shop = rusqlite::Connection::open(&file).expect("open database");
    shop.execute_batch("CREATE TABLE orders (id INTEGER PRIMARY KEY); INSERT INTO orders VALUES (1)")
        .expect("create table");
    drop(shop);
    let before = std::fs::read(&file).expect("read file");
    let output = serve(directory.path(), "", &["--store", "sqlite:shop.db"], &[]);
    assert_startup_error(&output, 64, &["shop.db"]);
    assert!(std::fs::read(&file).expect("read file") == before, "the file has changed");
}

#[test]
fn missing_store_directory_is_config_error() {
    let directory = scratch_dir().expect("create directory");
    let output = serve(directory.path(), "", &["--store", "sqlite:absent/oncekey.db"], &[]);
    assert_startup_error(&output, 64, &["absent/oncekey.db"]);
}

#[test]
fn unmigrated_store_is_unavailable_without_auto_migrate() {
    let directory = scratch_dir().expect("create directory");
    let output = serve(directory.path(), "auto_migrate = false\nstart_timeout = \"0s\"\n", &[], &[]);
    assert_startup_error(&output, 69, &["oncekey.db"]);
}

#[test]
fn reports_port_in_use() {
    let directory = scratch_dir().expect("create directory");
    let reloaded = TcpListener::bind("127.0.0.1:0").expect("allocate port");
    let address = reloaded.local_addr().expect("address").to_string();
    for (flag, setting) in [("--listen", "listen"), ("--admin", "admin.listen")] {
        let output = serve(directory.path(), "", &[flag, &address], &[]);
        assert_startup_error(&output, 1, &[&format!("{setting}: cannot listen on {address}")]);
    }
}

#[tokio::test]
async fn sigterm_closes_listener_and_exits_zero() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start(&upstream.url(), "").await;
    let address = gateway.address;
    gateway.stop().await;
    assert!(oncekey_testkit::RawClient::connect(address).await.is_err());
}
