//! `on_unknown = "probe"` with a non-idempotent upstream that reports its side effects.
//!
//! A *probe* asks the upstream whether an operation took effect. The gateway trusts a 404 only once
//! `probe_settle` has passed since the claim, because the request may still be running before that.
//!
//! A `control_*` test makes the scenario unsafe on purpose, to show that the violation is detected.
//! `broken_rules` selects deliberate bugs from `oncekey_store::fault`.

use futures_util::future::join_all;

use super::{CrashLoop, KEY};
use crate::faults::fixture::{Fixture, GatewayBuilder, NO_BROKEN_RULES};
use crate::faults::history::{SCOPE, Stats, assert_caught};

/// A `probe_settle` longer than any test takes.
const LONG_SETTLE: &str = "1h";

/// A `probe_settle` slightly longer than the lease.
const SHORT_SETTLE: &str = "1500ms";

fn configure(fixture: &Fixture, settle: &str) -> GatewayBuilder {
    fixture
        .gateway()
        .set("on_unknown", "probe")
        .set("probe_url", &format!("{}/effects/{{scope}}/{{key}}", fixture.upstream.url()))
        .set("probe_settle", settle)
}

/// Sequences of kill points. Each point kills one gateway, and the next gateway continues. `@2` means
/// the second time that the point is reached, which is just before sending.
const KILL_SEQUENCES: [&[&str]; 6] = [
    // The request took effect, so retries probe and do not execute.
    &["before_record", "before_probe", "after_probe", "before_reply"],
    // The request was not sent, so it executes after `probe_settle`.
    &["after_claim", "before_probe", "after_probe"],
    &["after_check@2", "before_probe", "before_record", "after_probe"],
    &["before_send@2", "after_claim", "after_check@2"],
    &["before_claim", "before_record", "before_reply"],
    &["before_reply"],
];

#[tokio::test]
async fn operation_executes_once_despite_kills() {
    let scenarios = KILL_SEQUENCES.map(|points| async move {
        let scenario = CrashLoop::new(Fixture::new().await);
        let builder = configure(&scenario.fixture, SHORT_SETTLE);
        scenario.kill_at(&builder, points).await;
        let (result, _) = scenario.finish(&builder).await;
        let stats = result.and_then(Stats::all_completed).unwrap_or_else(|error| panic!("{points:?}: {error}"));
        assert_eq!((stats.executions, scenario.fixture.upstream.effects(SCOPE, KEY)), (1, 1), "{points:?}");
    });
    join_all(scenarios).await;
}

/// Kills the gateway during execution. Retries on a successor before and after the upstream applies
/// the effect.
async fn probe_during_execution(broken_rules: &str) -> Result<Stats, String> {
    // The upstream accepts the request but applies its effect only when the gate `work` opens. Until
    // then, probes get 404 although the request is running.
    let scenario = CrashLoop { script: &[("x-test-effect-gate", "work")], ..CrashLoop::new(Fixture::new().await) };
    let upstream = &scenario.fixture.upstream;
    let builder = configure(&scenario.fixture, LONG_SETTLE);
    let mut victim = builder.start().await;
    tokio::join!(scenario.fixture.send(victim.address, KEY, scenario.script), async {
        upstream.wait_for_bodies(1).await;
        victim.process.kill9().await.expect("SIGKILL");
    });

    let successor = builder.clone().break_rules(broken_rules).start().await;
    let early_retries = async {
        for _ in 0..3 {
            let response = scenario.fixture.send(successor.address, KEY, scenario.script).await.expect("response");
            if !broken_rules.is_empty() {
                continue;
            }
            assert_eq!(response.problem(), Some("outcome-unknown"), "{response:?}");
            assert_eq!(response.header("retry-after"), Some("2"), "{response:?}");
        }
    };
    let release = async {
        if broken_rules.is_empty() {
            return;
        }
        upstream.wait_for_bodies(2).await; // The duplicate arrived before the first effect.
        upstream.open_gate("work");
    };
    tokio::join!(early_retries, release);
    upstream.open_gate("work");
    upstream.wait_for_effects(1).await;
    let (result, records) = scenario.finish(&builder).await;
    assert_eq!(records.state(KEY), "completed");
    result
}

#[tokio::test]
async fn early_404_does_not_trigger_execution() {
    let stats = probe_during_execution(NO_BROKEN_RULES).await.expect("history should be consistent");
    assert_eq!(stats.executions, 1, "{stats:?}");
    assert_eq!(stats.completed, 1, "{stats:?}");
    assert_eq!(stats.unknown_responses, 3, "{stats:?}");
}

#[tokio::test]
async fn control_trusting_early_404() {
    assert_caught(probe_during_execution("probe_early").await, "took effect 2 times");
}

#[tokio::test]
async fn unsent_request_executes_only_after_probe_settle() {
    let scenario = CrashLoop::new(Fixture::new().await);
    // The probe count below assumes that the first retry finds a valid claim and so does not probe. The
    // longer lease leaves time to start the next gateway before the claim expires.
    let builder = configure(&scenario.fixture, LONG_SETTLE).set("lease", "5s");
    scenario.kill_at(&builder, &["after_check@2"]).await;
    let gateway = builder.start().await;
    for _ in 0..3 {
        let response = scenario.fixture.send(gateway.address, KEY, &[]).await.expect("response");
        assert_eq!(response.problem(), Some("outcome-unknown"));
    }
    assert_eq!(scenario.fixture.upstream.total(), 0, "the first retry should wait for lease expiry without probing");
    assert_eq!(scenario.fixture.upstream.probes(), 2, "the first retry should wait for lease expiry without probing");
    drop(gateway);
    let (result, _) = scenario.finish(&configure(&scenario.fixture, "0s")).await;
    assert_eq!(result.expect("history should be consistent").completed, 1);
    assert_eq!(scenario.fixture.upstream.total(), 1);
}
