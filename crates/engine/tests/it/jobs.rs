//! The job API.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use oncekey_core::policy::{Policy, RecordingPolicy};
use oncekey_core::{EffectiveState, KeyError, Namespace, ScopeError};
use oncekey_engine::{Engine, InvalidJobError, Job, JobOutcome, NotExecuted, Settings};
use oncekey_store::Store;

use crate::fixture::Fixture;

async fn engine(fixture: &Fixture) -> Engine<Bytes> {
    Engine::start(fixture.store.clone(), fixture.clock.clone(), Settings::default()).await.expect("the engine starts")
}

fn invoice(key: &str) -> Job {
    Job::new("send-invoice", "acc-1", key).expect("a job").with_input("12 EUR")
}

fn done(result: &'static str, replayed: bool) -> JobOutcome {
    JobOutcome::Done { result: Some(Bytes::from_static(result.as_bytes())), replayed }
}

/// Runs a job that returns the total number of runs.
async fn run(engine: &Engine<Bytes>, job: Job, runs: &Arc<AtomicU32>) -> JobOutcome {
    let runs = Arc::clone(runs);
    let handler = move |_| {
        let run = runs.fetch_add(1, Ordering::SeqCst) + 1;
        async move { Ok::<_, io::Error>(format!("run {run}")) }
    };
    engine.once(job, handler).await
}

#[tokio::test(start_paused = true)]
async fn job_runs_once_across_nodes() {
    let (fixture, runs) = (Fixture::new(), Arc::default());
    let (one, other) = (engine(&fixture).await, engine(&fixture).await);
    assert_eq!(run(&one, invoice("m-1"), &runs).await, done("run 1", false));
    assert_eq!(run(&one, invoice("m-1"), &runs).await, done("run 1", true));
    assert_eq!(run(&other, invoice("m-1"), &runs).await, done("run 1", true));
    assert_eq!(run(&other, invoice("m-2"), &runs).await, done("run 2", false));
    let all = futures_util::future::join_all((0..20).map(|_| run(&one, invoice("m-3"), &runs))).await;
    assert_eq!(all.iter().filter(|outcome| **outcome == done("run 3", false)).count(), 1);
    assert_eq!(all.iter().filter(|outcome| **outcome == done("run 3", true)).count(), 19);
}

#[tokio::test(start_paused = true)]
async fn job_identity_and_input_are_checked() {
    let (fixture, runs) = (Fixture::new(), Arc::default());
    let engine = engine(&fixture).await;
    assert_eq!(run(&engine, invoice("m"), &runs).await, done("run 1", false));
    assert_eq!(run(&engine, invoice("m").with_input("13 EUR"), &runs).await, JobOutcome::Mismatch);
    let others = [
        Job::new("file-invoice", "acc-1", "m").unwrap(),
        Job::new("send-invoice", "acc-2", "m").unwrap(),
        invoice("m").in_namespace("staging".parse::<Namespace>().unwrap()),
    ];
    for (job, result) in others.into_iter().zip(["run 2", "run 3", "run 4"]) {
        assert_eq!(run(&engine, job, &runs).await, done(result, false));
    }
    assert_eq!(Job::new("a", "", "k").unwrap_err(), InvalidJobError::Scope(ScopeError::Empty));
    assert_eq!(Job::new("a\n", "s", "k").unwrap_err(), InvalidJobError::Scope(ScopeError::InvalidCharacter));
    assert!(matches!(Job::new("a", "s", "k k").unwrap_err(), InvalidJobError::Key(KeyError::InvalidCharacter)));
}

#[tokio::test(start_paused = true)]
async fn job_error_is_unknown_unless_not_executed() {
    let (fixture, runs) = (Fixture::new(), Arc::default());
    let engine = engine(&fixture).await;
    let fails = |_| async { Err::<Bytes, _>(io::Error::other("connection reset")) };
    assert_eq!(engine.once(invoice("m"), fails).await, JobOutcome::Unknown);
    assert_eq!(run(&engine, invoice("m"), &runs).await, JobOutcome::Unknown, "the job may have taken effect");

    let not_executed = |_| async { Err::<Bytes, _>(NotExecuted::because("no route to the mail server")) };
    assert_eq!(engine.once(invoice("n"), not_executed).await, JobOutcome::NotExecuted);
    assert_eq!(run(&engine, invoice("n"), &runs).await, done("run 1", false));
    let panics = |_| async { if true { panic!("test panic") } else { Ok::<Bytes, io::Error>(Bytes::new()) } };
    assert_eq!(engine.once(invoice("p"), panics).await, JobOutcome::Unknown);
}

#[tokio::test(start_paused = true)]
async fn oversized_result_is_returned_but_not_stored() {
    let (fixture, runs) = (Fixture::new(), Arc::default());
    let engine = engine(&fixture).await;
    let recording = RecordingPolicy { max_response: 4, ..RecordingPolicy::default() };
    let policy = Arc::new(Policy { route: "send-invoice".into(), recording, ..Policy::default() });
    let job = invoice("m").policy(policy);
    assert_eq!(run(&engine, job.clone(), &runs).await, done("run 1", false));
    assert_eq!(run(&engine, job, &runs).await, JobOutcome::Done { result: None, replayed: true });
}

#[tokio::test(start_paused = true)]
async fn job_survives_cancellation_and_records_origin() {
    let (fixture, runs) = (Fixture::new(), Arc::<AtomicU32>::default());
    let engine = engine(&fixture).await;
    let gate = Arc::new(tokio::sync::Notify::new());
    let handler_gate = Arc::clone(&gate);
    let handler = move |attempt: oncekey_engine::Attempt| {
        let gate = Arc::clone(&handler_gate);
        async move {
            gate.notified().await;
            Ok::<_, io::Error>(format!("attempt {}", attempt.number))
        }
    };
    let mut caller = Box::pin(engine.once(invoice("m"), handler));
    assert!(futures_util::poll!(&mut caller).is_pending());
    crate::fixture::run_until_idle().await;
    drop(caller);
    let record = fixture.store.get(invoice("m").id()).await.unwrap().unwrap().record;
    assert_eq!((&record.origin.route[..], &record.origin.method[..]), ("send-invoice", "JOB"));
    assert_eq!(record.identity.scope().source(), "job:send-invoice");
    gate.notify_one();
    crate::fixture::run_until_idle().await;
    assert_eq!(run(&engine, invoice("m"), &runs).await, done("attempt 1", true));
    let snapshot = fixture.store.get(invoice("m").id()).await.unwrap().unwrap();
    assert_eq!(
        oncekey_core::effective_state(&snapshot.record, snapshot.now, snapshot.owner_alive, true),
        EffectiveState::Completed
    );
}
