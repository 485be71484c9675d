//! SIGKILL at each step of an execution. Every key is then retried on a new process
//! until its response is final.
//!
//! Each round kills one gateway while it handles a batch of keys.

use std::net::SocketAddr;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use oncekey_testkit::{Http2Client, by_tier};

use super::fixture::{Fixture, Gateway, Records};
use super::history::{SCOPE, Stats, assert_caught};

/// Returns the rounds per kill point on SQLite. `2 * KEYS` rounds interrupt each key with both
/// sequential and concurrent requests. `by_tier` picks the larger number under
/// `cargo xtask test --full`.
fn round_count() -> usize {
    by_tier(2 * KEYS, 48)
}

/// Rounds that run concurrently. Each spends most of its time waiting for a lease to expire.
const CONCURRENT_ROUNDS: usize = 12;

/// Keys per round. Each is sent twice concurrently.
const KEYS: usize = 4;

/// When the gateway is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KillPoint {
    /// At the named fault point.
    At(&'static str),
    /// While the upstream is processing the request.
    AfterSend,
}

impl KillPoint {
    /// Returns the interrupted operation's state and execution count after all retries.
    fn expected_outcome(self) -> (&'static str, u32) {
        match self {
            Self::At("before_claim" | "before_reply") => ("completed", 1),
            Self::At("after_claim") => ("unknown", 0),
            Self::At(_) | Self::AfterSend => ("unknown", 1),
        }
    }
}

/// One batch of requests interrupted by a kill.
struct Round {
    point: KillPoint,
    keys: Vec<String>,
    /// Index of the interrupted operation, in arrival order.
    interrupted: usize,
    /// Sends keys one at a time, so that the interrupted key is known.
    sequential: bool,
    /// Sends all requests before the kill over one HTTP/2 connection.
    http2: bool,
    fixture: Fixture,
}

impl Round {
    /// The round's `number` selects the variation: rounds 0 and 1 interrupt the first key, 2 and 3 the
    /// second, and so on. Odd rounds are sequential.
    fn new(point: KillPoint, number: usize, fixture: Fixture) -> Self {
        Self {
            point,
            keys: (0..KEYS).map(|key| format!("{number}-{key}")).collect(),
            interrupted: number / 2 % KEYS,
            sequential: number % 2 == 1,
            http2: false,
            fixture,
        }
    }

    /// Kills the gateway during requests, retries them on a new process and checks the history.
    /// `on_unknown` is the setting of the new process.
    async fn run(self, on_unknown: &str) -> Result<Stats, String> {
        let mut builder = self.fixture.gateway();
        if let KillPoint::At(name) = self.point {
            builder = builder.fault(&format!("{name}@{}=kill", self.interrupted + 1));
        }
        let mut gateway = builder.start().await;
        tokio::join!(self.send_requests(gateway.address), self.kill(&mut gateway));
        drop(gateway);

        // The long lease keeps the new gateway's own claims from expiring on a busy machine.
        let successor = self.fixture.gateway().set("node_lease", "1m").set("on_unknown", on_unknown).start().await;
        // The first retry may execute the operation, or the second one if `on_unknown` allows it. The checker
        // needs the last to see its replay.
        for _ in 0..3 {
            join_all(self.keys.iter().map(|key| self.fixture.send(successor.address, key, &[]))).await;
        }
        let records = successor.records().await;
        let stats = self.fixture.check(&records)?;
        if self.sequential {
            self.check_states(&records)?;
        }
        Ok(stats)
    }

    /// Sends each key twice.
    async fn send_requests(&self, address: SocketAddr) {
        let client = if self.http2 { Some(Http2Client::connect(address).await.expect("connect")) } else { None };
        let send = async |key, script| match &client {
            Some(client) => self.fixture.history.send_on_stream(client, key, script).await,
            None => self.fixture.send(address, key, script).await,
        };
        let send = &send;
        let send_twice = |index: usize| {
            let key = &self.keys[index];
            // The gate is never opened, so the upstream still holds the request at the kill.
            let script: &[_] = match self.point {
                KillPoint::AfterSend if index == self.interrupted || !self.sequential => &[("x-test-gate", "never")],
                KillPoint::AfterSend | KillPoint::At(_) => &[],
            };
            async move { tokio::join!(send(key, script), send(key, script)) }
        };
        if self.sequential {
            for index in 0..self.keys.len() {
                send_twice(index).await;
            }
        } else {
            join_all((0..self.keys.len()).map(send_twice)).await;
        }
    }

    async fn kill(&self, gateway: &mut Gateway) {
        let arrival = u32::try_from(self.interrupted + 1).expect("value should fit");
        match self.point {
            KillPoint::At(_) => return gateway.wait_for_kill().await,
            KillPoint::AfterSend => self.fixture.upstream.wait_for_requests(arrival).await,
        }
        gateway.process.kill9().await.expect("SIGKILL");
    }

    /// Checks each key's state. Requires a sequential round.
    fn check_states(&self, records: &Records) -> Result<(), String> {
        for (index, key) in self.keys.iter().enumerate() {
            let expected = if index == self.interrupted { self.point.expected_outcome() } else { ("completed", 1) };
            let actual = (records.state(key), self.fixture.upstream.executions(SCOPE, key));
            if actual != expected {
                return Err(format!(
                    "{key}: expected {expected:?}, got {actual:?}; interrupted index: {}",
                    self.interrupted
                ));
            }
        }
        Ok(())
    }
}

async fn run_round(point: KillPoint, number: usize, on_unknown: &str) -> Result<Stats, String> {
    Round::new(point, number, Fixture::new().await).run(on_unknown).await
}

/// Runs a round with HTTP/2 on both sides.
async fn run_http2_round(point: KillPoint, number: usize, on_unknown: &str) -> Result<Stats, String> {
    let round = Round::new(point, number, Fixture::http2().await);
    Round { http2: true, ..round }.run(on_unknown).await
}

/// Runs `count` rounds per kill point, several at a time. Panics on a violation.
async fn run_rounds(
    points: &[KillPoint],
    count: usize,
    round: impl AsyncFn(KillPoint, usize, &'static str) -> Result<Stats, String>,
) -> Vec<Stats> {
    // Rounds 0 and 1 interrupt the first key. Short runs start later, so that a key completes before the kill.
    let first = by_tier(2, 0);
    let numbers = first..first + count;
    let cases = points.iter().flat_map(|point| numbers.clone().map(|number| (*point, number)));
    let run = async |(point, number)| {
        round(point, number, "hold").await.unwrap_or_else(|error| panic!("{point:?}, round {number}: {error}"))
    };
    stream::iter(cases).map(&run).buffer_unordered(CONCURRENT_ROUNDS).collect().await
}

/// Runs the rounds for one kill point on SQLite.
async fn run_sqlite_rounds(point: KillPoint) -> Vec<Stats> {
    let rounds = run_rounds(&[point], round_count(), run_round).await;
    for stats in &rounds {
        assert_eq!(stats.completed + stats.unknown, stats.keys, "{stats:?}");
        assert_eq!((stats.unavailable, stats.not_executed), (0, 0), "{stats:?}");
    }
    rounds
}

fn total(rounds: &[Stats], count: fn(&Stats) -> usize) -> usize {
    rounds.iter().map(count).sum()
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_before_claim_lets_retry_execute() {
    let rounds = run_sqlite_rounds(KillPoint::At("before_claim")).await;
    assert!(total(&rounds, |stats| stats.completed) >= round_count(), "{rounds:?}");
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_after_claim_leaves_outcome_unknown() {
    let rounds = run_sqlite_rounds(KillPoint::At("after_claim")).await;
    assert!(total(&rounds, |stats| stats.unknown) >= round_count(), "{rounds:?}");
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_after_send_leaves_outcome_unknown() {
    let rounds = run_sqlite_rounds(KillPoint::AfterSend).await;
    assert!(total(&rounds, |stats| stats.unknown) >= round_count(), "{rounds:?}");
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_before_record_leaves_outcome_unknown() {
    let rounds = run_sqlite_rounds(KillPoint::At("before_record")).await;
    assert!(total(&rounds, |stats| stats.unknown) >= round_count(), "{rounds:?}");
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_before_reply_lets_retry_replay() {
    let rounds = run_sqlite_rounds(KillPoint::At("before_reply")).await;
    assert!(total(&rounds, |stats| stats.completed) >= round_count(), "{rounds:?}");
    assert!(total(&rounds, |stats| stats.no_response) >= round_count(), "{rounds:?}");
}

/// Concurrent requests share one connection to the upstream here.
#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_over_http2_causes_no_duplicates() {
    run_rounds(&[KillPoint::AfterSend, KillPoint::At("before_record")], by_tier(4, 6), run_http2_round).await;
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn control_executing_expired_claim_over_http2() {
    assert_caught(run_http2_round(KillPoint::AfterSend, 0, "retry").await, "executed 2 times");
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn control_executing_expired_claim() {
    let cases = [(KillPoint::AfterSend, 0), (KillPoint::AfterSend, 1), (KillPoint::At("before_record"), 0)];
    for result in join_all(cases.map(|(point, number)| run_round(point, number, "retry"))).await {
        assert_caught(result, "executed 2 times");
    }
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn kill_on_postgres_causes_no_duplicates() {
    assert_survives_kills(by_tier(2, 4), Fixture::on_postgres).await;
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn control_executing_expired_claim_on_postgres() {
    assert_reexecution_caught(Fixture::on_postgres().await).await;
}

/// Runs every kill point, calling `fixture` for a fresh store in each round.
pub(super) async fn assert_survives_kills(rounds: usize, fixture: impl AsyncFn() -> Fixture) {
    let names = ["before_claim", "after_claim", "before_record", "before_reply"];
    let points: Vec<_> = names.map(KillPoint::At).into_iter().chain([KillPoint::AfterSend]).collect();
    let round = async |point, number, on_unknown| Round::new(point, number, fixture().await).run(on_unknown).await;
    for stats in run_rounds(&points, rounds, round).await {
        assert_eq!((stats.completed + stats.unknown, stats.unavailable), (stats.keys, 0), "{stats:?}");
    }
}

/// Runs a negative control in which the killed gateway's successor executes expired claims.
pub(super) async fn assert_reexecution_caught(fixture: Fixture) {
    let result = Round::new(KillPoint::AfterSend, 0, fixture).run("retry").await;
    assert_caught(result, "executed 2 times");
}

/// Kills the owner during execution while a duplicate waits on another gateway.
async fn kill_while_peer_waits() -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let mut owner = fixture.gateway().start().await;
    let peer = fixture.gateway().start().await;
    let key = "waited-for";
    let address = owner.address;
    let wait_and_kill = async {
        fixture.upstream.wait_for_requests(1).await;
        let (waiter, ()) = tokio::join!(fixture.send(peer.address, key, &[]), async {
            // A round trip with another key gives the waiter time to arrive.
            fixture.send(peer.address, "other", &[]).await;
            owner.process.kill9().await.expect("SIGKILL");
        });
        waiter
    };
    tokio::join!(fixture.send(address, key, &[("x-test-gate", "never")]), wait_and_kill);
    for key in [key, "other"] {
        fixture.send(peer.address, key, &[]).await;
    }
    fixture.check(&peer.records().await)
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn remote_waiter_gets_unknown_after_owner_is_killed() {
    let stats = kill_while_peer_waits().await.expect("history should be consistent");
    // Both keys executed once. The waiter and the later retry each got `outcome-unknown`.
    assert_eq!(stats.executions, 2, "{stats:?}");
    assert_eq!(stats.unknown, 1, "{stats:?}");
    assert_eq!(stats.unknown_responses, 2, "{stats:?}");
}

/// Kills the gateway while it is blocked just before recording an outcome.
async fn kill_before_recording() -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let mut gateway = fixture.gateway().fault("before_record=hang").start().await;
    let address = gateway.address;
    let request = fixture.send(address, "early", &[]);
    let kill = async {
        fixture.upstream.wait_for_bodies(1).await;
        // Round trips with another key give a premature response time to arrive.
        fixture.send(address, "later", &[]).await;
        fixture.send(address, "later", &[]).await;
        gateway.process.kill9().await.expect("SIGKILL");
    };
    // The gateway must not respond, so only the kill ends the request.
    tokio::join!(request, kill);
    let successor = fixture.gateway().start().await;
    for key in ["early", "early", "later"] {
        fixture.send(successor.address, key, &[]).await;
    }
    fixture.check(&successor.records().await)
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn outcome_is_recorded_before_response() {
    let stats = kill_before_recording().await.expect("history should be consistent");
    assert_eq!(stats.unknown, 1, "{stats:?}");
    assert_eq!(stats.completed, 1, "{stats:?}");
    assert_eq!(stats.no_response, 1, "{stats:?}");
}
