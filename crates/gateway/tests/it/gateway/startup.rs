//! Startup failures and their exit codes.

use std::net::TcpListener;

use oncekey_testkit::{Client, Process, TEST_TIMEOUT, TestRequest, free_address, scratch_dir};

use super::harness::serve_in;
use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, oncekey, stderr};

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
