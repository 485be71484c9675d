//! Runs the form and the configuration of the forms guide in Chromium.

use oncekey_testkit::{Process, TEST_TIMEOUT, TestRequest, free_address, node};

use super::PROGRAMS;
use super::docs::example;
use crate::gateway::harness::{Gateway, assert_problem};

#[tokio::test]
#[ignore = "runs third-party software"]
async fn double_click_creates_one_account_and_signs_the_user_in() {
    let recipe = example("clients/checkout", "Sign a user up", "toml");
    // The last two rows are the mistakes that the guide warns about.
    let cases = [
        (recipe.clone(), "quick: 1 created, signed in; slow: 1 created, signed in"),
        (recipe.replace("store_set_cookie = true", ""), "quick: 1 created, signed out; slow: 1 created, signed in"),
        (recipe.replace("cookie:visitor", "cookie:session"), "quick: 1 created, signed in; slow: 2 created, signed in"),
    ];
    let application = free_address().unwrap();
    let mut gateways = Vec::new();
    for (settings, _) in &cases {
        gateways.push(Gateway::start(&format!("http://{application}"), settings).await);
    }
    let mut command = node().expect("Node.js is installed");
    command.current_dir(PROGRAMS).arg("double_click.cjs").arg(application.port().to_string());
    command.arg(example("clients/checkout", "HTML forms", "html"));
    command.args(gateways.iter().map(|gateway| format!("http://{}", gateway.address)));
    let mut browser = Process::start(&mut command).expect("start Node.js");
    assert!(browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit").success());
    assert_eq!(browser.stdout().wait_for_eof().await, cases.map(|(_, outcome)| outcome));
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn form_that_is_changed_after_going_back_gets_a_page() {
    let application = free_address().unwrap();
    let gateway =
        Gateway::start(&format!("http://{application}"), &example("clients/checkout", "Sign a user up", "toml")).await;
    // The application is not listening yet, so this problem comes from the gateway's server instead of the layer.
    let unreachable = gateway.send(&TestRequest::get("/").header("sec-fetch-mode", "navigate")).await;
    assert_problem(&unreachable, 502, "upstream-unreachable");
    assert_eq!(unreachable.header("content-type"), Some("text/html; charset=utf-8"));

    let mut command = node().expect("Node.js is installed");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/back_button.cjs"));
    command.arg(application.port().to_string()).arg(example("clients/checkout", "HTML forms", "html"));
    command.arg(format!("http://{}", gateway.address)).arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/screenshots"));
    let mut browser = Process::start(&mut command).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());
}

/// On Ubuntu, Playwright installs the browser. Its default is a headless shell, in which the test above would time out.
#[test]
#[ignore = "runs third-party software"]
fn playwright_starts_the_browser_that_can_go_back() {
    let mut command = node().expect("Node.js is installed");
    command.current_dir(PROGRAMS).args(["--eval", "require('../browser/launch.cjs')()"]);
    // The directory does not exist, so the error names the program that would have started.
    let output = command.env("PLAYWRIGHT_BROWSERS_PATH", "/missing").output().expect("start Node.js");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("/missing/chromium-"), "{error}");
}
