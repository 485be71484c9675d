//! Follows the tutorial: runs its commands in one shell, and compares their output.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, Process, TempDir, TestRequest, docs, free_address, wait_until};
use tokio::task::JoinSet;

const END: &str = "-- end of the command --";

/// The reader waits for a moment. These wait for the events themselves, so that a busy machine changes nothing.
const PRELUDE: &str = r#"
exec 2>&1
trap 'kill -9 $server 2> /dev/null' EXIT
sleep() { touch ordering; until [ -e inserted ] || ! [ -e ordering ]; do command sleep 0.05; done; }
curl() { command curl --no-progress-meter --noproxy '*' --max-time 120 "$@"; }
wait_for_server() { until curl -o /dev/null "http://$ADDRESS/" 2> /dev/null; do kill -0 $server || exit; done; }
"#;

const INSERTED: &str = "DO $$ BEGIN ASSERT EXISTS (SELECT FROM pg_stat_activity \
    WHERE datname = current_database() AND state = 'idle in transaction' AND query ^@ 'INSERT INTO orders'); END $$";

fn samples(language: &str) -> Vec<String> {
    let samples = docs::samples().into_iter().filter(|sample| sample.page == "docs/rust/axum-tutorial.md");
    samples.filter(|sample| sample.language == language).map(|sample| sample.code).collect()
}

/// Returns whether `output` is the printed text, in which a line with `...` stands for any lines.
fn is_as_printed(output: &str, printed: &str) -> bool {
    // The shell reports the killed server whenever it notices.
    let mut lines = output.lines().filter(|line| !line.contains(" Killed "));
    let mut may_skip = false;
    let has_each_line =
        printed.lines().all(|expected| match (expected, std::mem::replace(&mut may_skip, expected == "...")) {
            ("...", _) => true,
            (_, true) => lines.any(|line| line == expected),
            (_, false) => lines.next() == Some(expected),
        });
    has_each_line && lines.all(str::is_empty)
}

#[test]
#[ignore = "needs curl"]
fn tutorial_shows_this_program() {
    assert_eq!(samples("rust"), [include_str!("../../src/bin/shop.rs")]);
}

#[tokio::test]
#[ignore = "needs curl"]
async fn tutorial_works_as_printed() {
    let database = POSTGRES_15.database().await.unwrap();
    let console = samples("console").concat();
    let console = console
        .replace("postgres://tutorial:secret@127.0.0.1:5432/tutorial", &format!("'{}'", POSTGRES_15.url(&database)))
        .replace("127.0.0.1:8000", &free_address().unwrap().to_string())
        .replace("target/debug/shop", &format!("'{}'", env!("CARGO_BIN_EXE_shop")));
    let console = format!("\n{}", console.trim_end());
    let steps: Vec<_> = console.split("\n$ ").skip(1).map(|step| step.split_once('\n').unwrap_or((step, ""))).collect();
    let mut script = PRELUDE.to_owned();
    for (command, _) in &steps {
        let wait = if command.ends_with("server=$!") { "wait_for_server" } else { "" };
        writeln!(script, "{command}\n{wait}\necho '{END}'").unwrap();
    }

    let directory = TempDir::new().unwrap();
    let mut shell = Command::new("bash");
    shell.args(["-c", &script]).current_dir(directory.path());
    let shell = tokio::task::spawn_blocking(move || shell.output().unwrap());
    signal_insert(directory.path(), &database).await;
    let printed = String::from_utf8(shell.await.unwrap().stdout).unwrap();

    let outputs: Vec<_> = printed.split_terminator(&format!("{END}\n")).collect();
    assert!(outputs.len() >= steps.len() && steps.len() > 5, "{printed}");
    for ((command, expected), output) in steps.iter().zip(outputs) {
        assert!(is_as_printed(output, expected), "{command}\n{output}");
    }
}

/// The ten connections would need 18 seconds for these orders, and every lookup would have to wait behind them.
#[tokio::test]
#[ignore = "slow"]
async fn burst_of_orders_does_not_stay_queued_for_the_pool() {
    let (url, address) = (POSTGRES_15.url(&POSTGRES_15.database().await.unwrap()), free_address().unwrap());
    let mut command = Command::new(env!("CARGO_BIN_EXE_shop"));
    let mut shop = Process::start(command.env("DATABASE_URL", url).env("ADDRESS", address.to_string())).unwrap();
    shop.wait_until_ready(address, "/orders").await.unwrap();
    let orders = (0..60).map(|key| async move {
        let order = TestRequest::post("/orders").header("x-account", "alice").key(&key.to_string());
        Client::new(address).call(&order.json(r#"{"item":"tea"}"#)).await.unwrap()
    });
    let responses = orders.collect::<JoinSet<_>>().join_all().await;
    let placed = responses.iter().filter(|response| response.status == 201).count();
    let rejected = responses.iter().filter(|response| response.problem() == Some("store-unavailable")).count();
    assert!(rejected > 0 && placed + rejected == 60, "{responses:?}");
    let lookup = Client::new(address).call(&TestRequest::get("/orders")).await.unwrap();
    assert_eq!(lookup.json().as_array().map(Vec::len), Some(placed));
}

/// Ends the shell's `sleep` once the handler has inserted its row.
async fn signal_insert(directory: &Path, database: &str) {
    wait_until("the second order", async || directory.join("ordering").exists().then_some(())).await;
    wait_until("its insert", async || POSTGRES_15.execute(database, INSERTED).await.ok()).await;
    std::fs::write(directory.join("inserted"), "").unwrap();
}
