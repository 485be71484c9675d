//! Runs the form and the configuration of the forms guide in Chromium.

use oncekey_testkit::{Process, TEST_TIMEOUT, free_address, node};

use super::PROGRAMS;
use super::docs::example;
use crate::gateway::harness::Gateway;

#[tokio::test]
async fn double_click_creates_one_account_and_signs_the_user_in() {
    let recipe = example("forms", "Sign a user up", "toml");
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
    command.arg(example("forms", "HTML forms", "html"));
    command.args(gateways.iter().map(|gateway| format!("http://{}", gateway.address)));
    let mut browser = Process::start(&mut command).expect("start Node.js");
    assert!(browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit").success());
    assert_eq!(browser.stdout().wait_for_eof().await, cases.map(|(_, outcome)| outcome));
}
