//! Metrics and sweeps.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, Key, KeyName, LocalRecorderGuard, Metadata, Recorder, SharedString, Unit};
use metrics_util::registry::{AtomicStorage, Registry};
use oncekey_testkit::{BACKLOG_ON_SLOW_DISK, wait_until};

use crate::fixture::Shop;
use crate::steps::send;

/// What this thread has reported since `Metrics::capture`.
pub(crate) struct Metrics {
    recorder: &'static Series,
    _guard: LocalRecorderGuard<'static>,
}

struct Series(Registry<Key, AtomicStorage>);

impl Recorder for Series {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        self.0.get_or_create_counter(key, |counter| Arc::clone(counter).into())
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        self.0.get_or_create_gauge(key, |gauge| Arc::clone(gauge).into())
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        self.0.get_or_create_histogram(key, |histogram| Arc::clone(histogram).into())
    }
}

impl Metrics {
    pub(crate) fn capture() -> Self {
        let recorder = Box::leak(Box::new(Series(Registry::atomic())));
        Self { recorder, _guard: metrics::set_default_local_recorder(recorder) }
    }

    /// Returns the value of a series, or a histogram's count, or NaN if it does not exist. `series` is the name,
    /// followed by the values of the labels.
    #[expect(clippy::cast_precision_loss, reason = "the counts are small")]
    pub(crate) fn get(&self, series: &str) -> f64 {
        let is_wanted =
            |key: &Key| series.split(' ').eq([key.name()].into_iter().chain(key.labels().map(metrics::Label::value)));
        let (registry, mut found) = (&self.recorder.0, f64::NAN);
        let mut visit = |key: &Key, value: f64| found = if is_wanted(key) { value } else { found };
        registry.visit_counters(|key, counter| visit(key, counter.load(Ordering::Relaxed) as f64));
        registry.visit_gauges(|key, gauge| visit(key, f64::from_bits(gauge.load(Ordering::Relaxed))));
        registry.visit_histograms(|key, histogram| visit(key, histogram.data().len() as f64));
        found
    }

    pub(crate) async fn wait_for(&self, series: &str, value: f64) {
        wait_until(&format!("{series} to be {value}"), async || (self.get(series) == value).then_some(())).await;
    }
}

#[tokio::test]
async fn each_request_counts_once() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await.require_key(false);
    for (key, steps) in [
        ("a", "insert a"),
        ("a", "insert a"),
        ("a", "insert b"),
        ("b", "raise 404"),
        ("c", "raise 500"),
        ("d", "crash"),
        ("", "insert a"),
        ("a b", "insert a"),
    ] {
        send(&once, key, steps).await;
    }
    for (series, expected) in [
        ("oncekey_requests_total * executed", 2.0),
        ("oncekey_requests_total * replayed", 1.0),
        ("oncekey_requests_total * key_reused", 1.0),
        ("oncekey_requests_total * failed", 2.0),
        ("oncekey_requests_total * no_key", 1.0),
        ("oncekey_requests_total * rejected", 1.0),
        ("oncekey_requests_total * waited", 0.0),
        ("oncekey_requests_total * in_progress", 0.0),
        ("oncekey_requests_total * accepted", 0.0),
        ("oncekey_problems_total * key-reused", 1.0),
        ("oncekey_problems_total * in-progress", 0.0),
        ("oncekey_store_errors_total", 0.0),
        ("oncekey_executions_in_flight", 0.0),
        ("oncekey_execution_duration_seconds *", 4.0),
        ("oncekey_overhead_duration_seconds *", 3.0),
        ("oncekey_store_duration_seconds complete", 2.0),
        (concat!("oncekey_build_info ", env!("CARGO_PKG_VERSION")), 1.0),
    ] {
        assert_eq!(metrics.get(series), expected, "{series}");
    }
}

#[tokio::test]
async fn expired_records_are_deleted_in_small_batches() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    shop.execute(BACKLOG_ON_SLOW_DISK).await;
    send(&shop.once().await, "k", "insert a").await;
    metrics.wait_for("oncekey_store_up", 1.0).await;
    assert_eq!(metrics.get("oncekey_records_deleted_total"), 1500.0);
    assert_eq!(shop.count("oncekey.idempotency_keys").await, 1);
}

#[tokio::test]
async fn gauge_follows_a_stuck_transaction_without_further_requests() {
    const AGE: &str = "oncekey_processing_oldest_age_seconds";
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let (once, gate) = (shop.once().await.sweep_interval(Duration::from_millis(50)), shop.close_gate().await);
    tokio::join!(send(&once, "k", "wait"), async {
        wait_until("the claim to age", async || (metrics.get(AGE) > 1.0).then_some(())).await;
        assert_eq!(
            (metrics.get("oncekey_records processing"), metrics.get("oncekey_executions_in_flight")),
            (1.0, 1.0)
        );
        drop(gate);
    });
    metrics.wait_for(AGE, 0.0).await;
}

#[tokio::test]
async fn gauge_follows_an_unknown_outcome_without_further_requests() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await.sweep_interval(Duration::from_millis(10));
    send(&once, "k", "sql ROLLBACK").await;
    metrics.wait_for("oncekey_records unknown", 1.0).await;
    shop.execute("DELETE FROM oncekey.idempotency_keys").await;
    metrics.wait_for("oncekey_records unknown", 0.0).await;
}

#[tokio::test]
async fn sweeps_outlast_an_outage_and_stop_when_idle() {
    let (shop, metrics) = (Shop::without_schema().await, Metrics::capture());
    let once = shop.once().await.sweep_interval(Duration::from_millis(10));
    let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let pools_own_tasks = tasks();
    once.install().await.unwrap();

    shop.execute("ALTER FUNCTION oncekey.sweep RENAME TO hidden").await;
    send(&once, "a", "insert a").await;
    metrics.wait_for("oncekey_store_up", 0.0).await;
    shop.execute("ALTER FUNCTION oncekey.hidden RENAME TO sweep").await;
    metrics.wait_for("oncekey_store_up", 1.0).await;
    wait_until("the sweeps to stop", async || (tasks() <= pools_own_tasks).then_some(())).await;

    send(&once, "b", "insert a").await;
    metrics.wait_for("oncekey_records completed", 2.0).await;
}

#[tokio::test]
async fn lag_follows_an_overdue_record_without_further_requests() {
    const LAG: &str = "oncekey_sweep_lag_seconds";
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await.sweep_interval(Duration::from_millis(10));
    // In turn, the trigger makes the sweep fail, and makes it skip the record as if another process had locked that.
    for action in ["RAISE query_canceled", "RETURN NULL"] {
        shop.execute(&format!(
            "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {action}; END';
             CREATE TRIGGER keep BEFORE DELETE ON oncekey.idempotency_keys FOR EACH ROW EXECUTE FUNCTION keep();
             SELECT oncekey.complete_text(claim, 200, '{{}}', '') FROM oncekey.claim('old', 'old', sha256(''));
             UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour' WHERE scope = 'old'"
        ))
        .await;
        send(&once, "k", "insert a").await;
        // Wait for many sweeps, after which the task would have stopped if it had nothing to watch.
        wait_until("the lag to rise", async || (metrics.get(LAG) > 3601.0).then_some(())).await;
        shop.execute("DROP FUNCTION keep CASCADE").await;
        metrics.wait_for(LAG, 0.0).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn slow_sweep_reports_its_lag_and_continues_without_a_pause() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    shop.execute(BACKLOG_ON_SLOW_DISK).await;
    shop.execute(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NULL; END';
         CREATE TRIGGER wait AFTER DELETE ON oncekey.idempotency_keys EXECUTE FUNCTION wait();
         UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 hour'",
    )
    .await;
    let once = shop.once().await.sweep_interval(Duration::from_hours(1));
    send(&once, "k", "insert a").await;
    wait_until("the lag", async || (metrics.get("oncekey_sweep_lag_seconds") > 3600.0).then_some(())).await;
    shop.execute("DROP FUNCTION wait CASCADE").await;
    metrics.wait_for("oncekey_sweep_lag_seconds", 0.0).await;
    assert_eq!(metrics.get("oncekey_records_deleted_total"), 1500.0);
}

#[tokio::test]
async fn sweep_that_hangs_reports_the_store_as_down() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let (once, gate) = (shop.once().await, shop.close_gate().await);
    shop.execute(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
             'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';
         CREATE TRIGGER wait AFTER DELETE ON oncekey.idempotency_keys EXECUTE FUNCTION wait()",
    )
    .await;
    send(&once, "k", "insert a").await;
    metrics.wait_for("oncekey_store_up", 0.0).await;
    drop(gate);
    metrics.wait_for("oncekey_store_up", 1.0).await;
}
