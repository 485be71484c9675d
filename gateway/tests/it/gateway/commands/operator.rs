//! An operator's work in the dashboard, with a slow connection, retrying clients and a colleague on another page.
//!
//! Each test runs one scenario of `tests/browser/operator` in Chromium, against its own gateway.

use oncekey_testkit::{CloseMode, CountingUpstream, FaultProxy, PostgresServer, Process, TEST_TIMEOUT, node};

use crate::exactly_once::Sql;
use crate::gateway::harness::{Gateway, keyed};
use crate::server::{postgres_url, start_postgres};

const TOKENS: [(&str, &str); 2] = [("TOKEN", "read-write-token"), ("READ_TOKEN", "read-only-token")];
const SETTINGS: &str = "[defaults]\nscope = ['header:X-Account-Id', 'header:X-Partner-Id']\n\
                        [admin]\ntoken = 'env:TOKEN'\nread_token = 'env:READ_TOKEN'\n";

fn start_browser(gateway: &Gateway, scenario: &str) -> Process {
    let mut browser = node().expect("Node.js is installed");
    browser.args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/operator/main.cjs"), scenario]);
    browser.args([gateway.admin, gateway.address].map(|address| format!("http://{address}")));
    browser.args(TOKENS.map(|(_, token)| token)).arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/screenshots"));
    Process::start(&mut browser).expect("start Node.js")
}

async fn assert_succeeds(mut browser: Process) {
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{}", browser.stderr().wait_for_eof().await.join("\n"));
}

macro_rules! scenarios {
    ($($test:ident: $scenario:literal,)*) => {$(
        #[tokio::test]
        #[ignore = "needs Chromium"]
        async fn $test() {
            let upstream = CountingUpstream::start().await;
            let gateway = Gateway::start_with_env(&TOKENS, &upstream.url(), SETTINGS).await;
            assert_succeeds(start_browser(&gateway, $scenario)).await;
        }
    )*};
}

scenarios! {
    chromium_purge_spares_a_record_that_was_retried: "purgeAfterRetry",
    chromium_correction_spares_another_correction: "correctionAfterCorrection",
    chromium_bulk_change_uses_the_listed_search: "bulkChangeOfListedSearch",
    chromium_bulk_change_affects_only_the_counted_records: "bulkChangeOfCountedRecords",
    chromium_bulk_change_spares_a_new_attempt_in_a_list_of_several_pages: "bulkChangeOfOutdatedList",
    chromium_bulk_change_covers_later_pages_once_they_are_listed: "bulkChangeOfLaterPages",
    chromium_bulk_change_spares_what_the_list_added_by_itself: "bulkChangeAfterPoll",
    chromium_bulk_change_spares_what_a_reload_after_a_change_added: "bulkChangeAfterChange",
    chromium_bulk_change_needs_one_scope_source: "bulkChangeOfTwoSources",
    chromium_bulk_purge_needs_a_scope: "bulkPurgeNeedsScope",
    chromium_attention_table_tells_two_sources_apart: "attentionNamesSources",
    chromium_rows_and_dialogs_name_the_only_scope_source: "dialogsNameSource",
    chromium_first_answer_to_a_failed_search_is_not_after_it: "searchDuringOutage",
    chromium_shared_link_survives_escape_at_the_sign_in: "escapeAtSignIn",
    chromium_bulk_change_counts_what_it_has_left: "bulkChangeLeavesNewRecord",
    chromium_bulk_change_warns_if_a_colleague_was_faster: "bulkChangeAfterColleague",
    chromium_bulk_change_keeps_its_input_while_it_lists_pages: "bulkChangeKeepsInput",
    chromium_list_refreshes_after_a_slow_sign_in: "slowSignIn",
    chromium_slow_search_is_repeated_only_on_request: "slowSearch",
    chromium_long_scopes_and_keys_are_shown_in_full: "longNames",
    chromium_double_click_makes_one_change: "doubleClick",
    chromium_late_result_stays_out_of_another_dialog: "lateResult",
    chromium_lost_result_is_reported_as_uncertain: "lostResult",
    chromium_late_record_stays_out_of_another_dialog: "lateRecord",
    chromium_list_follows_the_store_or_shows_its_age: "listFollowsStore",
    chromium_url_holds_the_search_and_the_record: "urlHoldsView",
    chromium_shows_an_execution_a_replay_and_a_reused_key: "threeOutcomes",
    chromium_signs_out_and_shows_the_audit_log: "auditLogAndSignOut",
    chromium_list_keeps_its_pages_after_a_change: "listKeepsPages",
    chromium_sign_in_stays_on_top_after_back: "backAfterSignOut",
    chromium_body_keeps_its_indentation: "indentedBody",
    chromium_record_says_that_its_response_was_not_stored: "responseNotStored",
    chromium_audit_log_names_the_scope_source: "auditLogNamesSource",
    chromium_blank_scope_suggests_no_search: "blankScope",
    chromium_empty_search_keeps_what_was_typed: "typedTextStays",
    chromium_erased_scope_does_not_become_a_similar_one: "erasedScopeStays",
    chromium_pasted_text_finds_its_record: "pastedText",
    chromium_response_is_replayed_as_entered_or_refused: "responseForm",
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_bulk_change_spares_a_late_outcome_on_a_later_page() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start_with_env(&TOKENS, &upstream.url(), SETTINGS).await;
    let browser = start_browser(&gateway, "bulkChangeAfterLateOutcome");
    if browser.stdout().wait_for("open the gate").await.is_ok() {
        upstream.open_gate("late");
    }
    assert_succeeds(browser).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_finds_and_purges_a_key_that_is_free_text() {
    let upstream = CountingUpstream::start().await;
    let settings = format!("{SETTINGS}[[route]]\npath = '/orders'\nkey_from = ['json:/invoice']\n");
    let gateway = Gateway::start_with_env(&TOKENS, &upstream.url(), &settings).await;
    assert_succeeds(start_browser(&gateway, "freeTextKey")).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_finds_both_sources_if_one_has_a_variable_path() {
    let upstream = CountingUpstream::start().await;
    let by_path = "[[route]]\npath = '/carts/{id}'\nscope = ['header:X-Account-Id']\nscope_by_path = true\n";
    let gateway = Gateway::start_with_env(&TOKENS, &upstream.url(), &format!("{SETTINGS}[[route]]\n{by_path}")).await;
    assert_succeeds(start_browser(&gateway, "searchFindsBothSources")).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_list_shows_an_outage() {
    let (upstream, server) = (CountingUpstream::start().await, start_postgres("").await);
    let proxy = FaultProxy::start(server.address()).await;
    let store = PostgresServer::url_at(proxy.address(), "postgres");
    let gateway = Gateway::on_store_with_env(&TOKENS, &store, &upstream.url(), SETTINGS).await;
    let browser = start_browser(&gateway, "outage");
    // If the script ends without printing a line, its own error says more than the missing line would.
    if browser.stdout().wait_for("stop the store").await.is_ok() {
        proxy.admit_only(0);
        proxy.cut(CloseMode::Rst);
        _ = browser.stdout().wait_for("start the store").await;
        proxy.admit_only(u32::MAX);
    }
    assert_succeeds(browser).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_blames_a_store_that_hangs_and_keeps_its_alerts() {
    let (upstream, server) = (CountingUpstream::start().await, start_postgres("").await);
    let proxy = FaultProxy::start(server.address()).await;
    let store = PostgresServer::url_at(proxy.address(), "postgres");
    let gateway = Gateway::on_store_with_env(&TOKENS, &store, &upstream.url(), SETTINGS).await;
    let browser = start_browser(&gateway, "hangingStore");
    if browser.stdout().wait_for("hold the store").await.is_ok() {
        proxy.hold();
    }
    assert_succeeds(browser).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_blames_a_gateway_that_has_stopped() {
    let upstream = CountingUpstream::start().await;
    let mut gateway = Gateway::start_with_env(&TOKENS, &upstream.url(), SETTINGS).await;
    let browser = start_browser(&gateway, "stoppedGateway");
    if browser.stdout().wait_for("stop the gateway").await.is_ok() {
        gateway.process.kill9().await.expect("SIGKILL");
    }
    assert_succeeds(browser).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_blames_a_locked_table_in_two_tabs() {
    let (upstream, store) = (CountingUpstream::start().await, postgres_url().await);
    let gateway = Gateway::on_store_with_env(&TOKENS, &store, &upstream.url(), SETTINGS).await;
    let (sql, browser) = (Sql::connect(&store).await, start_browser(&gateway, "lockedTable"));
    if browser.stdout().wait_for("lock the table").await.is_ok() {
        sql.execute("BEGIN; LOCK TABLE oncekey.idempotency_keys").await;
        _ = browser.stdout().wait_for("release the table").await;
        sql.execute("COMMIT").await;
    }
    assert_succeeds(browser).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_bulk_change_covers_all_records_of_a_crashed_gateway() {
    let (upstream, settings) = (CountingUpstream::start().await, format!("node_lease = '3s'\n{SETTINGS}"));
    let mut crashed = Gateway::start_with_env(&TOKENS, &upstream.url(), &settings).await;
    let request = |number| keyed(&format!("order-{number}")).header("x-test-gate", "never");
    let running: Vec<_> = (0..50).map(|number| crashed.send_in_background(&request(number))).collect();
    upstream.wait_for_requests(50).await;
    drop(running);
    crashed.process.kill9().await.expect("SIGKILL");

    let restarted = crashed.start_peer_with_env(&TOKENS, &upstream.url(), SETTINGS).await;
    assert_succeeds(start_browser(&restarted, "bulkChangeAfterCrash")).await;
}
