//! The job API.
//!
//! A job is an operation that the application runs directly, without HTTP.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::policy::{Policy, RecordingPolicy, ResponseClass};
use oncekey_core::{KeyError, ScopeError, State};
use oncekey_engine::{Call, InvalidJobError, Job, JobError, Jobs, NotExecuted, Settings};
use oncekey_store::Store;

use crate::fixture::{Fixture, join, run_until_idle, send, settings, setup_with, spawn};
use crate::upstream::{Behavior, Upstream};

const UNKNOWN: JobError = JobError::Unknown { recoverable: false };

fn invoice(key: &str) -> Job {
    Job::new("send-invoice", "acc-1", key).expect("job should be valid").input("12 EUR")
}

/// Runs a job that returns the total number of runs, and describes the outcome.
async fn run(jobs: &Jobs, job: Job, runs: &Arc<AtomicU32>) -> String {
    let runs = Arc::clone(runs);
    let handler = move |_| {
        let run = runs.fetch_add(1, Ordering::SeqCst) + 1;
        async move { Ok::<_, io::Error>(format!("run {run}")) }
    };
    match jobs.run(job, handler).await {
        Ok(output) => {
            let result = output.result().map_or("not stored".into(), |result| String::from_utf8_lossy(result));
            format!("{}{result}", if output.is_replayed() { "replay " } else { "" })
        }
        Err(error) => error.to_string(),
    }
}

#[tokio::test(start_paused = true)]
async fn job_runs_once_across_nodes() {
    let fixture = Fixture::new();
    let runs = Arc::default();
    let (one, other) = (fixture.jobs().await, fixture.jobs().await);
    assert_eq!(run(&one, invoice("m-1"), &runs).await, "run 1");
    assert_eq!(run(&one, invoice("m-1"), &runs).await, "replay run 1");
    assert_eq!(run(&other, invoice("m-1"), &runs).await, "replay run 1");
    assert_eq!(run(&other, invoice("m-2"), &runs).await, "run 2");
    let all = futures_util::future::join_all((0..20).map(|_| run(&one, invoice("m-3"), &runs))).await;
    assert_eq!(all.iter().filter(|outcome| **outcome == "run 3").count(), 1);
    assert_eq!(all.iter().filter(|outcome| **outcome == "replay run 3").count(), 19);
}

#[tokio::test(start_paused = true)]
async fn job_identity_and_input_are_checked() {
    let fixture = Fixture::new();
    let runs = Arc::default();
    let jobs = fixture.jobs().await;
    assert_eq!(run(&jobs, invoice("m"), &runs).await, "run 1");
    assert_eq!(run(&jobs, invoice("m").input("13 EUR"), &runs).await, JobError::Mismatch.to_string());
    let others = [Job::new("file-invoice", "acc-1", "m").unwrap(), Job::new("send-invoice", "acc-2", "m").unwrap()];
    for (job, result) in others.into_iter().zip(["run 2", "run 3"]) {
        assert_eq!(run(&jobs, job, &runs).await, result);
    }
}

#[test]
fn invalid_name_scope_or_key_is_rejected() {
    assert_eq!(Job::new("a", "", "k").unwrap_err(), InvalidJobError::Scope(ScopeError::Empty));
    assert_eq!(Job::new("a\n", "s", "k").unwrap_err(), InvalidJobError::Scope(ScopeError::InvalidCharacter));
    assert!(matches!(Job::new("a", "s", "k k").unwrap_err(), InvalidJobError::Key(KeyError::InvalidCharacter)));
}

#[tokio::test(start_paused = true)]
async fn job_error_is_unknown_unless_not_executed() {
    let fixture = Fixture::new();
    let runs = Arc::default();
    let jobs = fixture.jobs().await;
    let fails = |_| async { Err::<Bytes, _>(io::Error::other("connection reset")) };
    assert_eq!(jobs.run(invoice("m"), fails).await, Err(UNKNOWN));
    assert_eq!(run(&jobs, invoice("m"), &runs).await, UNKNOWN.to_string(), "the job may have taken effect");

    let not_executed = |_| async { Err::<Bytes, _>(NotExecuted::because("no route to the mail server")) };
    assert_eq!(jobs.run(invoice("n"), not_executed).await, Err(JobError::NotExecuted));
    assert_eq!(run(&jobs, invoice("n"), &runs).await, "run 1");
    let panics = async |_| -> io::Result<Bytes> { panic!("test panic") };
    assert_eq!(jobs.run(invoice("p"), panics).await, Err(UNKNOWN));
}

#[tokio::test(start_paused = true)]
async fn oversized_result_is_returned_but_not_stored() {
    let fixture = Fixture::new();
    let runs = Arc::default();
    let jobs = fixture.jobs().await;
    let recording = RecordingPolicy { max_response: 4, ..RecordingPolicy::default() };
    let policy = Arc::new(Policy { route: "send-invoice".into(), recording, ..Policy::default() });
    let job = invoice("m").policy(policy);
    assert_eq!(run(&jobs, job.clone(), &runs).await, "run 1");
    assert_eq!(run(&jobs, job, &runs).await, "replay not stored");
}

#[tokio::test(start_paused = true)]
async fn job_survives_cancellation_and_records_origin() {
    let fixture = Fixture::new();
    let runs = Arc::<AtomicU32>::default();
    let jobs = fixture.jobs().await;
    let gate = Arc::new(tokio::sync::Notify::new());
    let handler_gate = Arc::clone(&gate);
    let handler = move |attempt: oncekey_engine::Attempt| {
        let gate = Arc::clone(&handler_gate);
        async move {
            gate.notified().await;
            Ok::<_, io::Error>(format!("attempt {}", attempt.number))
        }
    };
    let mut caller = Box::pin(jobs.run(invoice("m"), handler));
    assert!(futures_util::poll!(&mut caller).is_pending());
    run_until_idle().await;
    drop(caller);
    let record = fixture.store.get(jobs.operation_id(&invoice("m"))).await.unwrap().unwrap().record;
    assert_eq!((&record.origin.route[..], &record.origin.method[..]), ("send-invoice", "JOB"));
    assert_eq!(record.identity.scope().source(), "job:send-invoice");
    gate.notify_one();
    run_until_idle().await;
    assert_eq!(run(&jobs, invoice("m"), &runs).await, "replay attempt 1");
    let snapshot = fixture.store.get(jobs.operation_id(&invoice("m"))).await.unwrap().unwrap();
    assert_eq!(snapshot.record.state, State::Completed);
}

#[tokio::test(start_paused = true)]
async fn job_runs_again_after_its_ttl() {
    let fixture = Fixture::new();
    let runs = Arc::default();
    let jobs = fixture.jobs().await;
    for expected in ["run 1", "replay run 1", "run 2"] {
        assert_eq!(run(&jobs, invoice("m").ttl(Duration::from_secs(10)), &runs).await, expected);
        fixture.clock.advance(Duration::from_secs(6));
    }
}

#[tokio::test(start_paused = true)]
async fn jobs_share_the_engines_lease_permits_and_shutdown() {
    let (fixture, upstream, engine) = setup_with(Settings { max_inflight: 1, ..settings() }).await;
    let jobs = engine.jobs();
    let hangs = |_| std::future::pending::<io::Result<Bytes>>();
    assert_eq!(jobs.run(invoice("m"), hangs).await, Err(JobError::InProgress));
    let record = fixture.store.get(jobs.operation_id(&invoice("m"))).await.unwrap().unwrap().record;
    assert_eq!(record.owner, engine.owner());
    assert_eq!(send(&engine, upstream.call("k")).await, "overloaded");
    assert_eq!(engine.shutdown(Duration::ZERO).await, 1);
}

#[tokio::test(start_paused = true)]
async fn job_and_call_with_same_key_are_separate_operations() {
    let engine = Fixture::new().node().await;
    assert_eq!(send(&engine, Upstream::new().call("m")).await, "executed run 1");
    assert_eq!(run(&engine.jobs(), invoice("m"), &Arc::default()).await, "run 1");
}

/// A node does not coalesce jobs with other calls, so only the store keeps them from both executing.
#[tokio::test(start_paused = true)]
async fn job_does_not_execute_while_a_call_holds_its_record() {
    for (class, expected) in [
        (ResponseClass::Completed, "replay run 1".to_owned()),
        (ResponseClass::Failed, JobError::NotExecuted.to_string()),
    ] {
        let fixture = Fixture::new();
        let upstream = Upstream::new();
        let runs = Arc::default();
        let engine = fixture.node().await;
        let jobs = engine.jobs();
        // Leave a failed record, from which the call copies the job's identity and fingerprint.
        jobs.run(invoice("m"), |_| async { Err::<Bytes, _>(NotExecuted::because("refused")) }).await.unwrap_err();
        let record = fixture.store.get(jobs.operation_id(&invoice("m"))).await.unwrap().unwrap().record;
        let gate = upstream.push_gated(Behavior::Respond(class));
        let call =
            spawn(&engine, Call { identity: record.identity, fingerprint: record.fingerprint, ..upstream.call("m") });
        gate.reached().await;

        assert_eq!(run(&jobs, invoice("m").input("13 EUR"), &runs).await, JobError::Mismatch.to_string());
        let (outcome, ()) = tokio::join!(run(&jobs, invoice("m"), &runs), async {
            run_until_idle().await;
            gate.open();
        });
        assert_eq!(outcome, expected);
        assert_eq!(join(call).await, "executed run 1");
        assert_eq!(runs.load(Ordering::SeqCst), 0);
    }
}
