//! Reply timing and failure isolation within a batch.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use oncekey_store::{ClaimResult, ManualClock, StoreError, TransactionAction, TransactionResult, WriteResult};
use oncekey_store_test::{START, existing_record, granted, samples, written};
use rusqlite::Connection;
use tempfile::TempDir;
use tokio::sync::oneshot::{self, Receiver};

use super::batch::BatchRunner;
use super::operation::{Job, Operation, PendingJob, Transaction};
use crate::connection::DatabaseFile;
use crate::connection::sandbox::Privilege;
use crate::error::Error;
use crate::records::claims::InsertClaim;
use crate::records::outcomes::RecordOutcome;
use crate::transactions::{FinishTransaction, VerifyCommit};
use crate::{SqliteOptions, migrate};

type Reply<T> = Receiver<Result<T, StoreError>>;

fn runner(max_pages: Option<u32>) -> (TempDir, BatchRunner) {
    let (directory, runner, _) = runner_and_clock(max_pages);
    (directory, runner)
}

fn runner_and_clock(max_pages: Option<u32>) -> (TempDir, BatchRunner, Arc<ManualClock>) {
    let directory = tempfile::tempdir().expect("create directory");
    let mut options = SqliteOptions::new(directory.path().join("records.db"));
    migrate(&options).expect("create database");
    options.max_pages = max_pages;
    let database = DatabaseFile::find(&options.path).expect("database file exists");
    let clock = Arc::new(ManualClock::at(START));
    let runner = BatchRunner::new(database, options, clock.clone(), Arc::new(AtomicU64::new(0))).expect("open store");
    (directory, runner, clock)
}

fn job<O: Operation>(operation: O) -> (Box<dyn Job>, Reply<O::Output>) {
    let (sender, reply) = oneshot::channel();
    (Box::new(PendingJob::new(operation, sender)), reply)
}

fn claim(key: &str) -> InsertClaim {
    InsertClaim::new(samples::claim(&samples::identity("acc-1", key), samples::owner()), None)
}

struct FnOperation<F>(F);

impl<F: Fn(&mut Transaction<'_>) -> Result<(), Error> + Send + 'static> Operation for FnOperation<F> {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        (self.0)(transaction)
    }
}

/// Returns a job that reports whether `reply` has arrived by the time it runs, before the COMMIT.
fn reply_probe(reply: Reply<ClaimResult>) -> (Box<dyn Job>, Receiver<bool>) {
    let (sender, replied) = oneshot::channel();
    let state = parking_lot::Mutex::new(Some((reply, sender)));
    let (job, _) = job(FnOperation(move |_: &mut Transaction<'_>| {
        if let Some((mut reply, sender)) = state.lock().take() {
            let _ = sender.send(reply.try_recv().is_ok());
        }
        Ok(())
    }));
    (job, replied)
}

#[test]
fn committed_record_is_returned_before_commit() {
    let (_directory, mut runner) = runner(None);
    let (first, mut reply) = job(claim("old"));
    runner.run(vec![first]);
    granted(&reply.try_recv().expect("store call"));
    let (new, _) = job(claim("new"));
    let (old, reply) = job(claim("old"));
    let (probe, mut replied) = reply_probe(reply);
    runner.run(vec![new, old, probe]);
    assert_eq!(replied.try_recv(), Ok(true));
}

#[test]
fn record_from_same_batch_is_returned_after_commit() {
    let (_directory, mut runner) = runner(None);
    let (first, _) = job(claim("k"));
    let (second, reply) = job(claim("k"));
    let (probe, mut replied) = reply_probe(reply);
    runner.run(vec![first, second, probe]);
    assert_eq!(replied.try_recv(), Ok(false));
    let (third, mut reply) = job(claim("k"));
    runner.run(vec![third]);
    existing_record(reply.try_recv().expect("store call"));
}

#[test]
fn panic_fails_only_its_operation() {
    let (_directory, mut runner) = runner(None);
    let (before, mut before_reply) = job(claim("before"));
    let (poison, mut poison_reply) = job(FnOperation(|_: &mut Transaction<'_>| panic!("injected panic")));
    let (after, mut after_reply) = job(claim("after"));
    runner.run(vec![before, poison, after]);
    granted(&before_reply.try_recv().expect("store call"));
    granted(&after_reply.try_recv().expect("store call"));
    let poisoned = poison_reply.try_recv().expect("store call");
    assert!(matches!(poisoned, Err(StoreError::NotApplied(_))), "{poisoned:?}");
}

#[test]
fn failure_rolls_back_only_its_operation() {
    let (_directory, mut runner) = runner(None);
    let (before, mut before_reply) = job(claim("before"));
    let (failing, mut failing_reply) = job(FnOperation(|transaction: &mut Transaction<'_>| {
        transaction.write(None, |connection: &Connection| {
            connection.execute("INSERT INTO nodes VALUES (zeroblob(16), 1)", [])?;
            connection.execute("INSERT INTO nodes VALUES (zeroblob(15), 1)", [])?;
            Ok(())
        })
    }));
    runner.run(vec![before, failing]);
    granted(&before_reply.try_recv().expect("store call"));
    let failed = failing_reply.try_recv().expect("store call");
    assert!(matches!(failed, Err(StoreError::NotApplied(_))), "{failed:?}");
    let (count, mut count_reply) = job(FnOperation(|transaction: &mut Transaction<'_>| {
        let nodes: i64 = transaction.connection().query_row("SELECT count(*) FROM nodes", [], |row| row.get(0))?;
        assert_eq!(nodes, 0);
        Ok(())
    }));
    runner.run(vec![count]);
    count_reply.try_recv().expect("store call").expect("failed write was rolled back");
}

fn outcome(claim: &InsertClaim, body: usize) -> RecordOutcome {
    let response = Some(samples::with_body(vec![1; body].into()));
    let outcome = oncekey_store::Outcome { event: oncekey_core::Event::Complete, response };
    RecordOutcome { id: claim.id(), token: claim.token(), outcome }
}

#[test]
fn full_database_rejects_only_writes_that_do_not_fit() {
    let (_directory, mut runner) = runner(Some(40));
    let (first, second) = (claim("first"), claim("second"));
    let (large, small) = (outcome(&first, 1_000_000), outcome(&second, 10));
    let (first, _) = job(first);
    let (second, _) = job(second);
    runner.run(vec![first, second]);

    let (large, mut large_reply) = job(large);
    let (small, mut small_reply) = job(small);
    let (third, mut third_reply) = job(claim("third"));
    runner.run(vec![third, large, small]);
    let rejected: Result<WriteResult, _> = large_reply.try_recv().expect("store call");
    assert!(matches!(rejected, Err(StoreError::NotApplied(_))), "{rejected:?}");
    written(&small_reply.try_recv().expect("store call"));
    granted(&third_reply.try_recv().expect("store call"));

    let mut rejected = None;
    for n in 0..2000 {
        let (job, mut reply) = job(claim(&format!("key-{n}")));
        runner.run(vec![job]);
        if let Err(error) = reply.try_recv().expect("store call") {
            rejected = Some(error);
            break;
        }
    }
    assert!(matches!(rejected, Some(StoreError::NotApplied(_))), "the database should fill up: {rejected:?}");
    runner.remove_page_limit();
    let (job, mut reply) = job(claim("afterwards"));
    runner.run(vec![job]);
    granted(&reply.try_recv().expect("store call"));
}

#[test]
fn commit_errors_are_classified() {
    let failing =
        |code| Error::Sqlite(rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(code), None)).into_commit_error();
    for code in [rusqlite::ffi::SQLITE_BUSY, rusqlite::ffi::SQLITE_FULL] {
        assert!(matches!(failing(code), StoreError::NotApplied(_)), "{code}");
    }
    for code in [rusqlite::ffi::SQLITE_IOERR_FSYNC, rusqlite::ffi::SQLITE_IOERR_WRITE, rusqlite::ffi::SQLITE_IOERR] {
        assert!(matches!(failing(code), StoreError::MayHaveBeenApplied(_)), "{code}");
    }
}

fn callback_job(
    key: &str,
    work: impl FnOnce(&Connection) -> TransactionAction + Send + 'static,
) -> (Box<dyn Job>, Reply<TransactionResult>) {
    let claim = samples::claim(&samples::identity("acc-1", key), samples::owner());
    let callback = Box::new(|connection: &dyn Any| work(connection.downcast_ref().expect("a connection")));
    job(FinishTransaction::new(claim, TransactionAction::BeforeCommit(callback), Duration::from_secs(1)))
}

fn complete() -> TransactionAction {
    TransactionAction::Commit(samples::completed("done"))
}

/// Without the sandbox, the COMMIT splits the batch and the remaining statements autocommit.
#[test]
fn sandbox_prevents_commit_inside_batch() {
    for sandboxed in [true, false] {
        let (_directory, mut runner) = runner(None);
        let (work, mut reply) = job(FnOperation(move |transaction: &mut Transaction<'_>| {
            let sandbox = transaction.sandbox().clone();
            let privilege = if sandboxed { Privilege::Rows } else { Privilege::Full };
            transaction.write(None, |connection| {
                let committed = sandbox.run(privilege, Duration::from_secs(1), || connection.execute_batch("COMMIT"));
                assert_eq!(committed.is_err(), sandboxed, "{committed:?}");
                Ok(())
            })
        }));
        let (before, mut before_reply) = job(claim("before"));
        runner.run(vec![before, work]);
        granted(&before_reply.try_recv().expect("store call"));
        let result = reply.try_recv().expect("store call");
        assert_eq!(result.is_ok(), sandboxed, "{result:?}");
    }
}

/// Without the sandbox, a row inserted after a rollback commits without its record.
#[test]
fn sandbox_prevents_autocommit_after_rollback() {
    for sandboxed in [true, false] {
        let (_directory, mut runner) = runner(None);
        let (tables, _) = job(FnOperation(|transaction: &mut Transaction<'_>| {
            transaction.write(None, |connection| Ok(connection.execute_batch("CREATE TABLE rows (id UNIQUE)")?))
        }));
        runner.run(vec![tables]);
        let (work, _reply) = job(FnOperation(move |transaction: &mut Transaction<'_>| {
            let privilege = if sandboxed { Privilege::Rows } else { Privilege::Full };
            let connection = transaction.connection();
            transaction.sandbox().run(privilege, Duration::from_secs(1), || {
                if !connection.is_autocommit() {
                    let _ = connection
                        .execute_batch("INSERT INTO rows VALUES (1); INSERT OR ROLLBACK INTO rows VALUES (1)");
                }
                let _ = connection.execute_batch("INSERT INTO rows VALUES (2)");
            });
            Err(Error::Rejected("injected error"))
        }));
        runner.run(vec![work]);
        let (count, mut count_reply) = job(FnOperation(move |transaction: &mut Transaction<'_>| {
            let count = "SELECT count(*) FROM rows";
            let rows: i64 = transaction.connection().query_row(count, [], |row| row.get(0))?;
            assert_eq!(rows == 0, sandboxed, "{rows} rows");
            Ok(())
        }));
        runner.run(vec![count]);
        count_reply.try_recv().expect("store call").expect("count");
    }
}

#[test]
fn full_disk_in_callback_does_not_fail_others() {
    let (_directory, mut runner) = runner(Some(60));
    let (tables, _) = job(FnOperation(|transaction: &mut Transaction<'_>| {
        transaction.write(None, |connection| Ok(connection.execute_batch("CREATE TABLE rows (id)")?))
    }));
    runner.run(vec![tables]);
    let (before, mut before_reply) = callback_job("before", |connection| {
        connection.execute("INSERT INTO rows VALUES (1)", []).expect("insert row");
        complete()
    });
    let (large, mut large_reply) = callback_job("large", |connection| {
        let full = connection.execute("INSERT INTO rows VALUES (zeroblob(1000000))", []).expect_err("database is full");
        assert_eq!(full.sqlite_error_code(), Some(rusqlite::ErrorCode::DiskFull));
        TransactionAction::RollBack
    });
    let (ignores_error, mut ignores_error_reply) = callback_job("heedless", |connection| {
        connection.execute("INSERT INTO rows VALUES (zeroblob(1000000))", []).expect_err("database is full");
        complete()
    });
    let (plain, mut plain_reply) = job(claim("plain"));
    let mut remaining = vec![before, large, ignores_error, plain];
    while !remaining.is_empty() {
        remaining = runner.run(remaining);
    }
    granted(&plain_reply.try_recv().expect("store call"));
    let before = before_reply.try_recv().expect("store call");
    assert!(
        matches!(before, Ok(TransactionResult::Recorded { .. } | TransactionResult::RetryableConflict)),
        "{before:?}"
    );
    let rolled_back = large_reply.try_recv().expect("store call");
    assert!(matches!(rolled_back, Ok(TransactionResult::RolledBack)), "{rolled_back:?}");
    let ignores_error = ignores_error_reply.try_recv().expect("store call");
    let (count, mut count_reply) = job(FnOperation(move |transaction: &mut Transaction<'_>| {
        let counts = "SELECT (SELECT count(*) FROM rows), (SELECT count(*) FROM responses)";
        let (rows, records): (i64, i64) =
            transaction.connection().query_row(counts, [], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let committed = i64::from(matches!(before, Ok(TransactionResult::Recorded { .. })));
        // A callback that ignores the error is recorded, unless the error aborted the batch.
        let record_only = i64::from(matches!(ignores_error, Ok(TransactionResult::Recorded { .. })));
        assert_eq!((rows, records), (committed, committed + record_only));
        Ok(())
    }));
    runner.run(vec![count]);
    count_reply.try_recv().expect("store call").expect("count");
}

#[test]
fn callbacks_after_timeout_move_to_next_batch() {
    let (_directory, mut runner, clock) = runner_and_clock(None);
    let slow = move |_: &Connection| {
        clock.advance(Duration::from_secs(2));
        complete()
    };
    let (first, mut first_reply) = callback_job("first", slow);
    let (second, mut second_reply) = callback_job("second", |_| complete());
    let remaining = runner.run(vec![first, second]);
    assert!(matches!(first_reply.try_recv().expect("store call"), Ok(TransactionResult::Recorded { .. })));
    assert!(second_reply.try_recv().is_err(), "the second callback should be deferred");
    assert_eq!(remaining.len(), 1);
    assert!(runner.run(remaining).is_empty());
    assert!(matches!(second_reply.try_recv().expect("store call"), Ok(TransactionResult::Recorded { .. })));
}

#[test]
fn ambiguous_commit_is_verified_by_token() {
    let (_directory, mut runner) = runner(None);
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    let other = samples::claim(&claim.identity, samples::owner());
    let verify = |claim: &oncekey_store::Claim, runner: &mut BatchRunner| {
        let (verify, mut reply) = job(VerifyCommit::new(claim));
        runner.run(vec![verify]);
        reply.try_recv().expect("store call").expect("verify commit")
    };
    assert!(verify(&claim, &mut runner).is_none(), "no record");
    let (finish, _) = job(FinishTransaction::new(claim.clone(), complete(), Duration::from_secs(1)));
    runner.run(vec![finish]);
    assert!(matches!(verify(&claim, &mut runner), Some(TransactionResult::Recorded { .. })));
    assert!(verify(&other, &mut runner).is_none(), "different token");
}
