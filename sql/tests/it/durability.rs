//! What the functions do so that a crash or a failover loses no outcome, and a frozen client holds no key.

use std::pin::pin;

use oncekey_testkit::{PostgresServer, Release};

use crate::calls::{
    FIRST, SECOND, abandon_call, claim_call, claim_or_replay_call, complete_any_attempt_call, finish_call,
    gateway_claim, lease_call, operation_id, record_call, replace_value_call, reserve_call, resume_call,
};
use crate::fixture::{Shop, SqlClient, Target, script};
use crate::records::State;

impl SqlClient {
    /// Commits a call in a session that has `setting` at `before`. Asserts that only that transaction gets `during`.
    async fn assert_setting(&self, call: &str, setting: &str, before: &str, during: &str) {
        self.execute(&format!("SET {setting} = '{before}'")).await;
        self.execute(&format!("BEGIN; SELECT {call}")).await;
        assert_eq!(self.row(&format!("SHOW {setting}")).await.get::<_, &str>(0), during, "{before}: {call}");
        self.execute("COMMIT").await;
        self.assert(&format!("current_setting('{setting}') = '{before}'")).await;
    }
}

fn claim_and_complete(call: &str) -> String {
    format!("{call}, oncekey._complete_raw({}, NULL, 201, '', '')", operation_id("k"))
}

fn reserve_and_record() -> String {
    format!("{}, {}", reserve_call("k", "order"), record_call("k"))
}

fn complete_for_gateway() -> String {
    format!("oncekey.complete({}, 201, '{{}}', '', true)", gateway_claim("k", FIRST))
}

#[tokio::test]
async fn every_lease_and_response_commits_durably() {
    const RESOLVE: &str =
        "oncekey.resolve(operation_id, claim_no, 'failed', 'none', 'ada') FROM oncekey.list_unknown()";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, call) in [
        (State::Absent, lease_call("k", "order", FIRST)),
        (State::Absent, claim_or_replay_call("k", "order", "'1 hour'")),
        (State::Failed, lease_call("k", "order", SECOND)),
        (State::Resumable, resume_call("k", SECOND)),
        (State::Absent, claim_and_complete(&claim_call("k", "order"))),
        (State::Absent, reserve_and_record()),
        (State::Running, finish_call("k", FIRST, "'completed', 201")),
        (State::Resumable, complete_any_attempt_call("k", FIRST, "late")),
        (State::Value, replace_value_call("k", FIRST, "final")),
        (State::Gateway, complete_for_gateway()),
        (State::Unknown, RESOLVE.to_owned()),
    ] {
        for (before, during) in
            [("off", "on"), ("local", "on"), ("remote_write", "on"), ("remote_apply", "remote_apply")]
        {
            db.reset(state).await;
            db.assert_setting(&call, "synchronous_commit", before, during).await;
        }
    }
}

#[tokio::test]
async fn every_transaction_that_holds_a_key_has_an_idle_limit() {
    const SETTING: &str = "idle_in_transaction_session_timeout";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, call, limit) in [
        (State::Absent, claim_and_complete(&claim_call("k", "order")), "10min"),
        (State::Absent, claim_and_complete(&claim_or_replay_call("k", "order", "NULL")), "10min"),
        (State::Absent, reserve_and_record(), "10min"),
        (State::Absent, lease_call("k", "order", FIRST), "10min"),
        (State::Absent, claim_or_replay_call("k", "order", "'5 minutes'"), "5min"),
        (State::Resumable, resume_call("k", SECOND), "1h"),
        (State::Gateway, complete_for_gateway(), "30s"),
    ] {
        for (before, during) in [("0", limit), ("2h", limit), ("29s", "29s")] {
            db.reset(state).await;
            db.assert_setting(&call, SETTING, before, during).await;
        }
    }
}

#[tokio::test]
async fn confirm_writes_nothing_without_a_standby() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    db.assert("NOT oncekey.confirm()").await;
    db.assert("pg_current_xact_id_if_assigned() IS NULL").await;
}

/// A server whose synchronous standby never connects. A commit waits for it only if a function asks for that.
struct Primary {
    db: SqlClient,
    observer: SqlClient,
    _server: PostgresServer,
}

impl Primary {
    async fn start() -> Self {
        let settings = "synchronous_standby_names = 'absent'\nsynchronous_commit = local";
        let server = PostgresServer::start_with(Release::V15, settings, &[]).expect("PostgreSQL starts");
        let url = server.url("postgres");
        let (db, observer) = (SqlClient::connect(&url).await, SqlClient::connect(&url).await);
        db.execute(&script()).await;
        // Wait for the checkpointer. No commit waits for a standby until that process has read the settings.
        db.execute("CHECKPOINT").await;
        Self { db, observer, _server: server }
    }

    /// Commits a record that the standby does not have.
    async fn reset(&self, state: State) {
        self.db.execute("BEGIN").await;
        self.db.reset(state).await;
        self.db.execute("SET LOCAL synchronous_commit = local; COMMIT").await;
    }

    /// Asserts a condition, and returns whether its commit waited for the standby.
    async fn waits(&self, condition: &str) -> bool {
        const WAITING: &str = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        let (mut commit, is_waiting) = (pin!(self.db.assert(condition)), format!("count(*) = 1 {WAITING}"));
        tokio::select! {
            () = &mut commit => return false,
            () = self.observer.wait_for(&is_waiting) => {}
        }
        self.observer.assert(&format!("pg_cancel_backend(pid) {WAITING}")).await;
        commit.await;
        true
    }
}

/// The first call's commit may have been cut off while it waited for the standby.
#[tokio::test]
async fn repeated_call_waits_for_the_standby() {
    let primary = Primary::start().await;
    for (state, condition) in [
        (State::Running, format!("result = 'claimed' FROM {}", lease_call("k", "order", FIRST))),
        (State::Resumed, format!("result = 'claimed' FROM {}", resume_call("k", FIRST))),
        (State::Completed, finish_call("k", FIRST, "'completed', 201")),
        (State::Failed, finish_call("k", FIRST, "'failed'")),
    ] {
        primary.reset(state).await;
        assert!(primary.waits(&condition).await, "{condition}");
    }

    // As a control, a first `failed` does not wait. If a failover loses it, the outcome is only unknown.
    primary.reset(State::Running).await;
    assert!(!primary.waits(&finish_call("k", FIRST, "'failed'")).await);
}

#[tokio::test]
async fn replay_is_left_to_confirm_which_waits_for_the_standby() {
    let primary = Primary::start().await;
    primary.reset(State::Completed).await;
    for call in [claim_or_replay_call("k", "order", "NULL"), reserve_call("k", "order")] {
        primary.db.assert(&format!("{call} = ''")).await;
    }
    let replay = format!("result = 'completed' FROM {}", claim_call("k", "order"));
    assert!(!primary.waits(&replay).await, "the control");

    // `confirm` writes to the table that has the gateways' leases, and must leave that as it was.
    primary.db.execute("INSERT INTO oncekey.idempotency_nodes VALUES ('a living gateway', 'infinity')").await;
    assert!(primary.waits(&format!("oncekey.confirm() AND {replay}")).await);
    primary.db.assert("string_agg(owner, ',') = 'a living gateway' FROM oncekey.idempotency_nodes").await;
}

/// A crash empties an unlogged table, and restarts an unlogged sequence.
#[tokio::test]
async fn crash_forgets_no_response_abandoned_token_step_or_claim_number() {
    let server = PostgresServer::start(Release::V15).expect("PostgreSQL starts");
    let db = SqlClient::connect(&server.url("postgres")).await;
    db.execute(&script()).await;
    db.make("retried", State::Unknown).await;
    let claim_no = db.count("SELECT claim_no FROM oncekey.list_unknown()").await;
    let resolve = format!("oncekey.resolve({}, {claim_no}, 'failed', 'no order', 'ada')", operation_id("retried"));
    db.assert(&resolve).await;
    db.assert(&abandon_call("abandoned", FIRST)).await;
    let step = format!("oncekey._bind_step(operation_id, {FIRST}, '1 day') FROM {}", claim_call("k", "order"));
    db.execute("BEGIN").await;
    db.assert(&step).await;
    db.execute(&format!("SELECT oncekey._complete_raw({}, NULL, 201, '', ''); COMMIT", operation_id("k"))).await;

    server.crash().expect("PostgreSQL restarts");
    let db = SqlClient::connect(&server.url("postgres")).await;
    db.assert_result(&claim_call("k", "order"), "completed").await;
    db.assert_result(&lease_call("abandoned", "order", FIRST), "in_progress").await;
    db.assert("count(*) = 1 FROM oncekey.idempotency_steps").await;
    // If the retry got the first attempt's number, a repeat of the old resolution would free its key.
    db.make("retried", State::Unknown).await;
    db.assert(&format!("NOT {resolve}")).await;
}
