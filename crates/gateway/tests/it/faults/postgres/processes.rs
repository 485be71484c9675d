//! Gateways are killed or paused while a peer shares their server. See `kills` for kills at each
//! step of an execution.
//!
//! Every key is retried after the fault.

use futures_util::future::join_all;
use oncekey_testkit::by_tier;

use super::load;
use crate::faults::fixture::Fixture;
use crate::faults::history::SCOPE;
use crate::faults::pauses::retry_during_pause_on;

/// Returns the kills or pauses per test. `by_tier` picks the larger number under
/// `cargo xtask test --full`.
fn fault_count() -> u32 {
    by_tier(2, 6)
}

const EXECUTIONS_PER_KILL: u32 = 30;

#[tokio::test]
async fn alternating_kills_cause_no_duplicates() {
    let fixture = Fixture::on_postgres().await;
    let builder = fixture.gateway();
    let mut gateways = [builder.start().await, builder.start().await];
    let addresses = gateways.each_ref().map(|gateway| gateway.address);
    let kills = async {
        for number in 0..fault_count() {
            fixture.upstream.wait_for_requests(fixture.upstream.total() + EXECUTIONS_PER_KILL).await;
            let victim = &mut gateways[number as usize % 2];
            victim.process.kill9().await.expect("SIGKILL");
            *victim = builder.restart(victim).await;
        }
    };
    let keys = load::run_during(&fixture, &addresses, kills).await;
    load::retry(&fixture, &gateways.each_ref(), &keys).await.expect("retries should get a final response");
    let stats = fixture.check(&fixture.records()).expect("history should be consistent");
    assert_eq!(stats.completed + stats.unknown, stats.keys, "{stats:?}");
}

/// Each gateway is paused during execution, under load, until its peer sees its claims expire.
#[tokio::test]
async fn pause_past_lease_preserves_outcomes() {
    let fixture = Fixture::on_postgres().await;
    // If `record_timeout` passed during a pause, the owner could respond before recording. The peer
    // could then report `outcome-unknown` after that response, which the checker rejects.
    let builder = fixture.gateway().set("record_timeout", "1m");
    let (mut gateway_a, mut gateway_b) = (builder.start().await, builder.start().await);
    let addresses = [gateway_a.address, gateway_b.address];
    let mut blocked_keys = Vec::new();
    let pauses = async {
        for number in 0..fault_count() {
            let (owner, peer) =
                if number % 2 == 0 { (&mut gateway_a, &gateway_b) } else { (&mut gateway_b, &gateway_a) };
            let key = format!("held-{number}");
            let address = owner.address;
            // The upstream holds this request until the gate opens, so the owner is paused with a
            // claim.
            let script = [("x-test-gate", key.as_str())];
            let paused = async {
                // The background load also reaches the upstream, so wait for this particular key.
                while fixture.upstream.executions(SCOPE, &key) == 0 {
                    fixture.upstream.wait_for_requests(fixture.upstream.total() + 1).await;
                }
                owner.process.pause().expect("SIGSTOP");
                let response = fixture.send(peer.address, &key, &[]).await.expect("peer response");
                assert_eq!(response.problem(), Some("outcome-unknown"), "{response:?}");
                fixture.upstream.open_gate(&key);
                owner.process.resume().expect("SIGCONT");
            };
            let (response, ()) = tokio::join!(fixture.send(address, &key, &script), paused);
            assert_eq!(response.map(|response| response.status.as_u16()), Some(201), "{key}");
            blocked_keys.push(key);
        }
    };
    let mut keys = load::run_during(&fixture, &addresses, pauses).await;
    keys.extend(blocked_keys);
    load::retry(&fixture, &[&gateway_a, &gateway_b], &keys).await.expect("retries should get a final response");
    let stats = fixture.check(&fixture.records()).expect("history should be consistent");
    assert!(stats.unknown_responses >= fault_count() as usize, "{stats:?}");
    stats.all_completed().expect("all operations should complete");
}

#[tokio::test]
async fn late_outcome_is_recorded_after_pause() {
    // Pause just before and just after the second (`@2`) and last check of the claim, and after the
    // upstream has responded.
    join_all(["before_send@2", "after_check@2", "before_record"].map(async |point| {
        let result = retry_during_pause_on(Fixture::on_postgres().await, point).await;
        let stats = result.unwrap_or_else(|error| panic!("{point}: {error}"));
        assert_eq!(stats.executions, 1, "{point}");
        assert_eq!(stats.completed, 1, "{point}");
        assert_eq!(stats.unknown_responses, 1, "{point}");
    }))
    .await;
}
