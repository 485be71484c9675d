//! Recovery points, on the oldest and newest supported releases and through PgBouncer.
//!
//! A *step*, or recovery point, is a named value that a handler saves so that its next attempt can
//! resume. A *takeover* is a later attempt claiming the record. `store.grant(key)` makes a claim that
//! must be granted, and `store.finish` records its outcome (see `fixture.rs`).

use std::sync::Arc;
use std::time::Duration;

use axum_core::response::IntoResponse;
use http::Extensions;
use oncekey_core::{Event, State};
use oncekey_store::{Claim, Clock, ExpectedRecord, Fence, ManualClock, Outcome, Store, StoreAdmin, StoreError};
use oncekey_store_postgres::{
    PgRecoveryPoints, PgSteps, PgStepsError, PgTransaction, PostgresStore, TransactionOptions,
};
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;

use crate::fixture::{SqlClient, StoreExt, Target, clock, migrated, open, open_in_custom_schema, options, retry_of};

/// A database with an application table, a store and recovery points.
struct Harness {
    store: PostgresStore,
    recovery_points: PgRecoveryPoints,
    clock: Arc<ManualClock>,
    db: SqlClient,
}

const ROWS: &str = "SELECT count(*) FROM ledger";
const STEPS: &str = "SELECT count(*) FROM oncekey.idempotency_steps";

impl Harness {
    async fn new(target: Target) -> Self {
        let database = migrated(target.server()).await;
        let clock = clock();
        let db = SqlClient::connect_to(&target.server().url(&database)).await;
        db.execute("CREATE TABLE ledger (entry TEXT NOT NULL)").await;
        let store = open(&target.url(&database), clock.clone()).await;
        let recovery_points =
            PgRecoveryPoints::open(&store, 3, TransactionOptions::default()).await.expect("pool opens");
        Self { store, recovery_points, clock, db }
    }

    /// Claims the operation and returns its steps.
    async fn start(&self, claim: &Claim) -> PgSteps {
        granted(&self.store.claim(claim.clone()).await);
        self.recovery_points.steps(Fence { id: claim.identity.id(), token: claim.token })
    }

    /// Returns the number of ledger rows and the number of saved steps.
    async fn counts(&self) -> (i64, i64) {
        (self.db.count(ROWS).await, self.db.count(STEPS).await)
    }
}

/// Inserts a ledger row and returns the row count.
async fn insert_entry(tx: PgTransaction) -> Result<i64, PgStepsError> {
    tx.execute("INSERT INTO ledger VALUES ('entry')", &[]).await?;
    Ok(tx.query_one("SELECT count(*) FROM ledger", &[]).await?.try_get(0)?)
}

/// Runs each case against each server configuration.
macro_rules! test_matrix {
    ($($case:ident)+) => {
        $(mod $case {
            use super::{Harness, Target};

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn postgres_15() {
                super::$case(Harness::new(Target::Postgres15).await).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn postgres_18() {
                super::$case(Harness::new(Target::Postgres18).await).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn pgbouncer() {
                super::$case(Harness::new(Target::Pooled).await).await;
            }
        })+
    };
}

test_matrix! {
    saved_step_is_visible_to_next_attempt
    step_is_saved_once
    rows_and_step_commit_once
    failed_step_rolls_back
    superseded_attempt_cannot_write
    takeover_during_transaction_prevents_commit
    takeover_waits_for_save
    unknown_attempt_can_save_until_takeover
    reused_key_has_no_steps
    steps_are_deleted_with_record
    manual_commit_or_rollback_is_detected
}

async fn saved_step_is_visible_to_next_attempt(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    assert_eq!(steps.saved::<String>("charged").await.expect("read"), None);
    steps.save("charged", "ch_1").await.expect("saved");
    let other = harness.start(&claim_for("other")).await;
    assert_eq!(other.saved::<String>("charged").await.expect("read"), None, "steps are per operation");
    for (outcome, state) in [(samples::unknown(), State::Unknown), (samples::failed(), State::Failed)] {
        let previous = claim_for(state.name());
        harness.start(&previous).await.save("charged", &(7, "ä\0")).await.expect("saved");
        written(&harness.store.finish(&previous, outcome).await);
        let retry = harness.start(&retry_of(&previous, state)).await;
        assert_eq!(retry.saved("charged").await.expect("read"), Some((7, "ä\0".to_owned())), "{state:?}");
    }
    assert!(matches!(steps.saved::<u32>("charged").await, Err(PgStepsError::Value(_))));
}

async fn step_is_saved_once(harness: Harness) {
    let steps = harness.start(&claim_for("order")).await;
    steps.save("charged", &1).await.expect("saved");
    steps.save("charged", &1).await.expect("saving the same value succeeds");
    assert!(matches!(steps.save("charged", &2).await, Err(PgStepsError::AlreadySaved)));
    assert_eq!(steps.saved("charged").await.expect("read"), Some(1));
    let longest = "n".repeat(64);
    // JSON adds two quotes to the string.
    steps.save(&longest, &"x".repeat(64 * 1024 - 2)).await.expect("just fits");
    assert!(matches!(steps.save("long", &"x".repeat(64 * 1024)).await, Err(PgStepsError::TooLarge)));
    for name in ["", &"n".repeat(65), "nul\0"] {
        assert!(matches!(steps.save(name, &1).await, Err(PgStepsError::InvalidName)), "{name:?}");
    }
    assert_eq!(harness.db.count(STEPS).await, 2);
}

async fn rows_and_step_commit_once(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    assert_eq!(steps.transaction("entered", insert_entry).await.expect("committed"), 1);
    assert_eq!(steps.transaction("entered", insert_entry).await.expect("saved value"), 1);
    written(&harness.store.finish(&first, samples::unknown()).await);
    let retry = harness.start(&retry_of(&first, State::Unknown)).await;
    let result: Result<i64, _> = retry.transaction("entered", async |_| panic!("the step ran twice")).await;
    assert_eq!(result.expect("saved value"), 1);
    assert_eq!(retry.transaction("entered twice", insert_entry).await.expect("another step"), 2);
    assert_eq!(harness.counts().await, (2, 2));
    // Only one of two concurrent transactions commits.
    let (one, two) = tokio::join!(retry.transaction("race", insert_entry), retry.transaction("race", insert_entry));
    assert!(one.is_ok() || two.is_ok(), "{one:?}, {two:?}");
    assert_eq!(harness.counts().await, (3, 3));
}

async fn failed_step_rolls_back(harness: Harness) {
    let steps = harness.start(&claim_for("order")).await;
    let rejected = steps.transaction("entered", async |tx| {
        insert_entry(tx).await?;
        Err::<i64, _>(PgStepsError::rolled_back("sold out"))
    });
    assert!(matches!(rejected.await, Err(PgStepsError::RolledBack(_))));
    let failed = steps.transaction("entered", async |tx| {
        insert_entry(tx.clone()).await?;
        tx.batch_execute("SELECT 1 / 0").await?;
        Ok(1)
    });
    assert!(matches!(failed.await, Err(PgStepsError::Transaction(_))));
    let ignored_error = steps.transaction("entered", async |tx| {
        insert_entry(tx.clone()).await?;
        let _ = tx.batch_execute("SELECT 1 / 0").await;
        Ok(1)
    });
    assert!(matches!(ignored_error.await, Err(PgStepsError::Store(StoreError::NotApplied(_)))));
    let deferred = "CREATE TABLE once (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)";
    harness.db.execute(deferred).await;
    let failed_commit = steps.transaction("entered", async |tx| {
        insert_entry(tx.clone()).await?;
        tx.batch_execute("INSERT INTO once VALUES (1), (1)").await?;
        Ok(1)
    });
    assert!(matches!(failed_commit.await, Err(PgStepsError::Store(StoreError::NotApplied(_)))));
    assert!(matches!(steps.transaction("", insert_entry).await, Err(PgStepsError::InvalidName)));
    // Cancel the step in the middle of its transaction.
    let mut dropped = Box::pin(steps.transaction("entered", async |tx| {
        insert_entry(tx).await?;
        std::future::pending::<Result<i64, PgStepsError>>().await
    }));
    let idle = harness.db.wait_for_session("state = 'idle in transaction'");
    tokio::select! { result = &mut dropped => panic!("{result:?}"), () = idle => {} }
    drop(dropped);
    assert_eq!(harness.counts().await, (0, 0));
    assert_eq!(steps.transaction("entered", insert_entry).await.expect("committed"), 1);
    assert_eq!(harness.counts().await, (1, 1));
}

async fn superseded_attempt_cannot_write(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    steps.save("charged", "ch_1").await.expect("saved");
    written(&harness.store.finish(&first, samples::unknown()).await);
    let second = retry_of(&first, State::Unknown);
    let retry = harness.start(&second).await;
    assert!(matches!(steps.saved::<String>("charged").await, Err(PgStepsError::TakenOver)));
    assert!(matches!(steps.save("settled", &1).await, Err(PgStepsError::TakenOver)));
    assert!(matches!(steps.transaction("entered", insert_entry).await, Err(PgStepsError::TakenOver)));
    assert_eq!(harness.counts().await, (0, 1));
    assert_eq!(retry.saved::<String>("charged").await.expect("read").as_deref(), Some("ch_1"));
    // No attempt can write after the operation completes.
    written(&harness.store.finish(&second, samples::completed("done")).await);
    assert!(matches!(retry.save("settled", &1).await, Err(PgStepsError::TakenOver)));
    // Control: the insert succeeds without the fencing check.
    let unfenced = "INSERT INTO oncekey.idempotency_steps SELECT id, created_at, 'settled', 1, '1', now() FROM oncekey.idempotency_keys";
    assert_eq!(harness.db.client.execute(unfenced, &[]).await.expect("inserted"), 1);
}

async fn takeover_during_transaction_prevents_commit(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    let result = steps.transaction("entered", async |tx| {
        let count = insert_entry(tx).await?;
        written(&harness.store.finish(&first, samples::unknown()).await);
        let retry = harness.start(&retry_of(&first, State::Unknown)).await;
        assert_eq!(retry.saved::<i64>("entered").await.expect("read"), None);
        Ok(count)
    });
    assert!(matches!(result.await, Err(PgStepsError::TakenOver)));
    assert_eq!(harness.counts().await, (0, 0));
}

/// Saving a step locks the record. A trigger pauses the save until the test releases advisory lock 7.
async fn takeover_waits_for_save(harness: Harness) {
    let pause_saves = "CREATE FUNCTION slowly() RETURNS trigger LANGUAGE plpgsql AS \
                    'BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NEW; END'; \
                CREATE TRIGGER slowly BEFORE INSERT ON oncekey.idempotency_steps FOR EACH ROW EXECUTE FUNCTION slowly()";
    harness.db.execute(pause_saves).await;
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    written(&harness.store.finish(&first, samples::unknown()).await);
    harness.db.execute("SELECT pg_advisory_lock(7)").await;
    let takeover = async {
        harness.db.wait_for_session("wait_event = 'advisory'").await;
        // The claim may hit its lock timeout, so retry it.
        let claim = retry_of(&first, State::Unknown);
        let claiming = async {
            while let Err(error) = harness.store.claim(claim.clone()).await {
                assert!(matches!(error, StoreError::NotApplied(_)), "{error:?}");
            }
        };
        let releasing = async {
            harness.db.wait_for_session("wait_event = 'transactionid'").await;
            harness.db.execute("SELECT pg_advisory_unlock(7)").await;
        };
        tokio::join!(claiming, releasing);
        harness.recovery_points.steps(Fence { id: claim.identity.id(), token: claim.token })
    };
    let (saved, retry) = tokio::join!(steps.save("charged", &1), takeover);
    saved.expect("the save precedes the takeover");
    assert_eq!(retry.saved("charged").await.expect("read"), Some(1));
}

/// Steps are accepted whenever a late outcome would be.
async fn unknown_attempt_can_save_until_takeover(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    written(&harness.store.finish(&first, samples::unknown()).await);
    steps.save("charged", &1).await.expect("saved");
    let retry = harness.start(&retry_of(&first, State::Unknown)).await;
    assert_eq!(retry.saved("charged").await.expect("read"), Some(1));
}

async fn reused_key_has_no_steps(harness: Harness) {
    let first = claim_for("order");
    let steps = harness.start(&first).await;
    steps.save("charged", &1).await.expect("saved");
    let key = steps.key("charge");
    written(&harness.store.finish(&first, samples::completed("done")).await);
    harness.clock.advance(samples::LIFETIMES.ttl + Duration::from_secs(1));
    let replaces = ExpectedRecord { token: first.token, state: State::Completed, expired: true };
    let reused = harness.start(&samples::retry(&first.identity, samples::owner(), replaces)).await;
    assert_eq!(reused.saved::<i64>("charged").await.expect("read"), None);
    reused.save("charged", &2).await.expect("saved");
    assert_eq!(reused.saved("charged").await.expect("read"), Some(2));
    assert_eq!(reused.key("charge"), key, "a step's key depends only on the operation and the step");
    assert_ne!(steps.key("refund"), key);
}

async fn steps_are_deleted_with_record(harness: Harness) {
    let [expired, purged, retained] = ["swept", "purged", "kept"].map(claim_for);
    for claim in [&expired, &purged] {
        let steps = harness.start(claim).await;
        for name in ["one", "two"] {
            steps.save(name, &1).await.expect("saved");
        }
    }
    written(&harness.store.finish(&expired, samples::completed("done")).await);
    written(&harness.store.finish(&purged, samples::unknown()).await);
    harness.clock.advance(samples::LIFETIMES.ttl + Duration::from_secs(1));
    harness.start(&retained).await.save("one", &1).await.expect("saved");
    let result = harness.store.sweep(harness.clock.now(), 100).await.expect("swept");
    assert_eq!((result.deleted, harness.db.count(STEPS).await), (1, 3));
    harness.store.purge(purged.identity.id()).await.expect("purged");
    assert_eq!(harness.db.count(STEPS).await, 1);
}

async fn manual_commit_or_rollback_is_detected(harness: Harness) {
    let steps = harness.start(&claim_for("order")).await;
    for sql in ["ROLLBACK", "ROLLBACK; BEGIN", "COMMIT"] {
        let result = steps.transaction("entered", async |tx| {
            let count = insert_entry(tx.clone()).await?;
            tx.batch_execute(sql).await?;
            Ok(count)
        });
        let result = result.await;
        assert!(matches!(result, Err(PgStepsError::Store(StoreError::MayHaveBeenApplied(_)))), "{sql}: {result:?}");
        assert_eq!(steps.saved::<i64>("entered").await.expect("read"), None, "{sql}");
    }
}

#[tokio::test]
async fn steps_require_claim() {
    let harness = Harness::new(Target::Postgres18).await;
    let error = harness.recovery_points.steps_for(&Extensions::new()).expect_err("no claim");
    assert!(matches!(error, PgStepsError::Unclaimed));
    assert_eq!(error.into_response().status(), 500);
    let response = PgStepsError::TakenOver.into_response();
    assert_eq!(response.status(), 503);
    assert_eq!(response.headers().get("retry-after"), None, "503 without Retry-After means unknown");
    let mut extensions = Extensions::new();
    let claim = harness.store.grant("order").await;
    extensions.insert(Fence { id: claim.identity.id(), token: claim.token });
    harness.recovery_points.steps_for(&extensions).expect("steps").save("charged", &1).await.expect("saved");
}

#[tokio::test]
async fn steps_use_the_schema_of_the_store() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.expect("new database"));
    let (store, db) = (open_in_custom_schema(&url).await, SqlClient::connect_to(&url).await);
    db.execute("CREATE TABLE ledger (entry TEXT NOT NULL)").await;
    let recovery_points = PgRecoveryPoints::open(&store, 1, TransactionOptions::default()).await.expect("pool opens");
    let claim = store.grant("k").await;
    let steps = recovery_points.steps(Fence { id: claim.identity.id(), token: claim.token });
    steps.transaction("inserted", insert_entry).await.expect("saved");
    assert_eq!(db.count("SELECT count(*) FROM custom.idempotency_steps").await, 1);
}

#[tokio::test]
async fn role_without_step_privileges_is_rejected() {
    let database = migrated(&POSTGRES_15).await;
    let role = format!(
        "CREATE ROLE {database}_app LOGIN; \
         GRANT SELECT, INSERT, UPDATE, DELETE ON oncekey.idempotency_keys, oncekey.idempotency_nodes, oncekey.idempotency_queue TO {database}_app; \
         GRANT USAGE ON SCHEMA oncekey TO {database}_app; \
         GRANT SELECT ON oncekey.oncekey_schema, oncekey.idempotency_steps TO {database}_app; \
         GRANT USAGE ON SEQUENCE oncekey.idempotency_claims TO {database}_app"
    );
    POSTGRES_15.execute(&database, &role).await.expect("role should be created");
    let options = options(&POSTGRES_15.url(&database).replace("postgres@", &format!("{database}_app@")));
    let store = PostgresStore::open(options).await.expect("opens");
    let rejected = PgRecoveryPoints::open(&store, 1, TransactionOptions::default()).await.expect_err("rejected");
    assert!(matches!(rejected, StoreError::Misconfigured(_)), "{rejected:?}");
    assert!(rejected.to_string().contains("idempotency_steps"), "{rejected}");
}

#[tokio::test]
async fn broken_connections_are_replaced() {
    let harness = Harness::new(Target::Pooled).await;
    let steps = harness.start(&claim_for("order")).await;
    let sql = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() \
               AND pid <> pg_backend_pid()";
    steps.save("one", &1).await.expect("saved");
    harness.db.execute(sql).await;
    steps.save("two", &2).await.expect("saved");
    harness.db.execute(sql).await;
    assert_eq!(steps.transaction("entered", insert_entry).await.expect("committed"), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn release_keeps_record_with_steps() {
    let harness = Harness::new(Target::Postgres15).await;
    let first = claim_for("order");
    harness.start(&first).await.save("charged", &1).await.expect("saved");
    written(&harness.store.finish(&first, Outcome { event: Event::Release, response: None }).await);
    let retry = harness.start(&retry_of(&first, State::Failed)).await;
    assert_eq!(retry.saved("charged").await.expect("read"), Some(1));
}
