//! Spans and wait times in transactional mode.
//!
//! A span is summarized as its name, its event if it has one, and its outcome. For example,
//! `record complete rolled_back` is a `record` span that asked for a commit but was rolled back. The
//! outcome `busy` means that another transaction holds the claim.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::ResponseClass;
use oncekey_engine::{Call, SPAN_TARGET, Stopwatch};
use oncekey_store_test::{FinishFault, SubscriberGuard, advance_time, set_subscriber};
use parking_lot::Mutex;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Metadata, Subscriber};
use tracing_subscriber::layer::{Context, SubscriberExt as _};
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::{Layer, Registry};

use super::Harness;
use crate::fixture::{join, run_until_idle, spawn};
use crate::upstream::Behavior;

/// Collects the name, event and outcome of each span as it closes.
#[derive(Clone, Default)]
struct SpanCollector(Arc<Mutex<Vec<String>>>);

struct SpanSummary(String);

impl Visit for SpanSummary {
    fn record_str(&mut self, field: &Field, value: &str) {
        if ["oncekey.event", "oncekey.outcome"].contains(&field.name()) {
            self.0 = format!("{} {value}", self.0);
        }
    }

    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for SpanCollector {
    fn enabled(&self, metadata: &Metadata<'_>, _: Context<'_, S>) -> bool {
        metadata.target() == SPAN_TARGET
    }

    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        let mut summary = SpanSummary(attributes.metadata().name().to_owned());
        attributes.record(&mut summary);
        context.span(id).expect("the span exists").extensions_mut().insert(summary);
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, context: Context<'_, S>) {
        let span = context.span(id).expect("the span exists");
        values.record(span.extensions_mut().get_mut::<SpanSummary>().expect("the span has a summary"));
    }

    fn on_close(&self, id: Id, context: Context<'_, S>) {
        let span = context.span(&id).expect("the span exists");
        self.0.lock().extend(span.extensions_mut().remove::<SpanSummary>().map(|summary| summary.0));
    }
}

impl SpanCollector {
    fn install() -> (Self, SubscriberGuard) {
        let collector = Self::default();
        let guard = set_subscriber(Registry::default().with(collector.clone()));
        (collector, guard)
    }

    fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock())
    }
}

#[tokio::test(start_paused = true)]
async fn spans_report_claim_execute_and_record() {
    let (collector, _guard) = SpanCollector::install();
    for (behavior, spans) in [
        (Behavior::COMPLETE, ["claim granted", "execute completed", "record complete written"]),
        (Behavior::Respond(ResponseClass::Declined), ["claim granted", "execute declined", "record complete written"]),
        (Behavior::FAIL, ["claim granted", "execute failed", "record roll_back rolled_back"]),
        // A rolled-back execution is never unknown.
        (Behavior::Disconnect, ["claim granted", "execute not_executed", "record roll_back rolled_back"]),
        (Behavior::Refuse, ["claim granted", "execute not_executed", "record roll_back rolled_back"]),
        // The execute span covers the deferred callback.
        (Behavior::Defer(ResponseClass::Completed), ["claim granted", "execute completed", "record complete written"]),
        (Behavior::Defer(ResponseClass::Failed), ["claim granted", "execute failed", "record roll_back rolled_back"]),
    ] {
        let harness = Harness::new().await;
        harness.upstream.push(behavior);
        harness.run().await;
        assert_eq!(collector.take(), spans);
    }
}

#[tokio::test(start_paused = true)]
async fn record_span_reports_commit_failures() {
    let (collector, _guard) = SpanCollector::install();
    for (fault, record) in [
        (FinishFault::RolledBack, "record complete rolled_back"),
        (FinishFault::NotApplied, "record complete unavailable"),
        (FinishFault::ReplyLost, "record complete unknown"),
        (FinishFault::RequestLost, "record complete unknown"),
    ] {
        let harness = Harness::new().await;
        harness.transactions.fail_finish(fault);
        harness.run().await;
        assert_eq!(collector.take(), ["claim granted", "execute completed", record]);
    }
    let harness = Harness::new().await;
    harness.transactions.fail_finish(FinishFault::RetryableConflict);
    harness.run().await;
    let first_try = ["claim granted", "execute completed", "record complete retry"];
    let second_try = ["claim granted", "execute completed", "record complete written"];
    assert_eq!(collector.take(), [first_try, second_try].concat());
}

#[tokio::test(start_paused = true)]
async fn busy_wait_produces_one_span() {
    let (collector, _guard) = SpanCollector::install();
    for (class, spans) in [
        (ResponseClass::Completed, &["execute completed", "record complete written", "wait exists"][..]),
        (
            ResponseClass::Failed,
            &[
                "execute failed",
                "record roll_back rolled_back",
                "wait granted",
                "execute completed",
                "record complete written",
            ],
        ),
    ] {
        let harness = Harness::new().await;
        let local = harness.fixture.node().await;
        let (running, gate) = harness.start_gated(Behavior::Respond(class)).await;
        let wait_timer = Arc::new(Stopwatch::default());
        let duplicate_gate = harness.upstream.push_gated(Behavior::COMPLETE);
        let duplicate = spawn(&local, Call { wait_timer: Arc::clone(&wait_timer), ..harness.call() });
        advance_time(Duration::from_millis(700)).await;
        assert_eq!(collector.take(), ["claim granted", "claim busy"]);
        assert!(wait_timer.elapsed() >= Duration::from_millis(699), "waited only {:?}", wait_timer.elapsed());
        gate.open();
        join(running).await;
        advance_time(Duration::from_millis(250)).await;
        let spent = wait_timer.elapsed();
        advance_time(Duration::from_secs(5)).await;
        assert_eq!(wait_timer.elapsed(), spent, "execution must not count as waiting");
        duplicate_gate.open();
        join(duplicate).await;
        run_until_idle().await;
        assert_eq!(collector.take(), spans);
    }
}

#[tokio::test(start_paused = true)]
async fn wait_span_reports_timeout() {
    let (collector, _guard) = SpanCollector::install();
    let harness = Harness::new().await;
    let local = harness.fixture.node().await;
    let (running, gate) = harness.start_gated(Behavior::COMPLETE).await;
    let wait_timer = Arc::new(Stopwatch::default());
    let duplicate = spawn(&local, Call { wait_timer: Arc::clone(&wait_timer), ..harness.call() });
    assert_eq!(join(duplicate).await, "in progress");
    run_until_idle().await;
    assert_eq!(collector.take(), ["claim granted", "claim busy", "wait in_progress"]);
    assert_eq!(wait_timer.elapsed().as_secs(), 1, "the duplicate gives up after the `wait` setting");
    gate.open();
    join(running).await;
}
