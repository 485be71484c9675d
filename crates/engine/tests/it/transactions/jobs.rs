//! Jobs in transactional mode.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use oncekey_engine::{Attempt, Engine, Job, JobOutcome, Settings};
use oncekey_store_test::{FinishFault, RowBuffer, ScriptedTransactions};

use crate::fixture::Fixture;

fn write(attempt: &Attempt) {
    let transaction = attempt.transaction.as_ref().expect("a transaction");
    transaction.0.downcast_ref::<RowBuffer>().expect("a scripted transaction").write("row");
}

#[tokio::test(start_paused = true)]
async fn job_rows_and_record_commit_atomically() {
    let fixture = Fixture::new();
    let engine: Engine<Bytes> = Engine::start(fixture.store.clone(), fixture.clock.clone(), Settings::default())
        .await
        .expect("the engine starts");
    let transactions = Arc::new(ScriptedTransactions::new(fixture.store.clone()));
    let job = || Job::new("book", "acc-1", "m-1").expect("a job").transactional(transactions.clone());

    let fails = |attempt: Attempt| async move {
        write(&attempt);
        Err::<Bytes, _>(io::Error::other("out of stock"))
    };
    assert_eq!(engine.once(job(), fails).await, JobOutcome::NotExecuted, "any error rolls back");
    let panics = |attempt: Attempt| async move {
        write(&attempt);
        if true { panic!("test panic") } else { Ok::<Bytes, io::Error>(Bytes::new()) }
    };
    assert_eq!(engine.once(job(), panics).await, JobOutcome::NotExecuted);
    assert_eq!(transactions.rows(), [""; 0]);

    let succeeds = |attempt: Attempt| async move {
        write(&attempt);
        Ok::<_, io::Error>("booked")
    };
    transactions.fail_finish(FinishFault::ReplyLost);
    assert_eq!(engine.once(job(), succeeds).await, JobOutcome::Unknown);
    assert_eq!(engine.once(job(), succeeds).await, JobOutcome::Done { result: Some("booked".into()), replayed: true });
    assert_eq!(transactions.rows(), ["row"]);
}

/// A leaked handle could write after the job has returned.
#[tokio::test(start_paused = true)]
async fn leaked_transaction_handle_rolls_back() {
    let fixture = Fixture::new();
    let engine: Engine<Bytes> = Engine::start(fixture.store.clone(), fixture.clock.clone(), Settings::default())
        .await
        .expect("the engine starts");
    let transactions = Arc::new(ScriptedTransactions::new(fixture.store.clone()));
    let leaked = Arc::new(parking_lot::Mutex::new(None));
    let slot = Arc::clone(&leaked);
    let handler = move |attempt: Attempt| {
        *slot.lock() = Some(attempt);
        async { Ok::<_, io::Error>("booked") }
    };
    let job = Job::new("book", "acc-1", "m-1").expect("a job").transactional(transactions);
    assert_eq!(engine.once(job, handler).await, JobOutcome::NotExecuted);
}
