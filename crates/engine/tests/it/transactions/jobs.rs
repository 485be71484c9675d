//! Jobs in transactional mode.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use oncekey_engine::{Attempt, Job, JobError};
use oncekey_store_test::{FinishFault, RowBuffer, ScriptedTransactions};

use crate::fixture::Fixture;

fn write_row(attempt: &Attempt) {
    let transaction = attempt.transaction.as_ref().expect("transaction should exist");
    transaction.0.downcast_ref::<RowBuffer>().expect("handle should be a RowBuffer").write("row");
}

#[tokio::test(start_paused = true)]
async fn job_rows_and_record_commit_atomically() {
    let fixture = Fixture::new();
    let jobs = fixture.jobs().await;
    let transactions = Arc::new(ScriptedTransactions::new(fixture.store.clone()));
    let job = || Job::new("book", "acc-1", "m-1").expect("job should be valid").transactional(transactions.clone());

    let fails = |attempt: Attempt| async move {
        write_row(&attempt);
        Err::<Bytes, _>(io::Error::other("out of stock"))
    };
    assert_eq!(jobs.run(job(), fails).await, Err(JobError::NotExecuted), "any error rolls back");
    let panics = async |attempt: Attempt| -> io::Result<Bytes> {
        write_row(&attempt);
        panic!("test panic")
    };
    assert_eq!(jobs.run(job(), panics).await, Err(JobError::NotExecuted));
    assert_eq!(transactions.rows(), [""; 0]);

    let succeeds = |attempt: Attempt| async move {
        write_row(&attempt);
        Ok::<_, io::Error>("booked")
    };
    transactions.fail_finish(FinishFault::ReplyLost);
    assert_eq!(jobs.run(job(), succeeds).await, Err(JobError::Unknown { recoverable: true }));
    let output = jobs.run(job(), succeeds).await.unwrap();
    assert!(output.is_replayed());
    assert_eq!(output.result().unwrap(), "booked");
    assert_eq!(transactions.rows(), ["row"]);
}

/// A leaked handle could write after the job has returned.
#[tokio::test(start_paused = true)]
async fn leaked_transaction_handle_rolls_back() {
    let fixture = Fixture::new();
    let jobs = fixture.jobs().await;
    let transactions = Arc::new(ScriptedTransactions::new(fixture.store.clone()));
    let leaked = Arc::new(parking_lot::Mutex::new(None));
    let slot = Arc::clone(&leaked);
    let handler = move |attempt: Attempt| {
        *slot.lock() = Some(attempt);
        async { Ok::<_, io::Error>("booked") }
    };
    let job = Job::new("book", "acc-1", "m-1").expect("job should be valid").transactional(transactions);
    assert_eq!(jobs.run(job, handler).await, Err(JobError::NotExecuted));
}
