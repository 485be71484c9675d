//! The SQLite disk is full while claiming an operation or recording its outcome.
//!
//! `RLIMIT_FSIZE` makes the gateway's writes fail for exactly as long as a test needs, without a
//! dedicated file system.
//!
//! Each scenario frees the disk and retries.

use oncekey_testkit::{Client, TestResponse, wait_until};
use rustix::process::{Pid, Resource, Rlimit, prlimit};

use super::fixture::{Fixture, Gateway};
use super::history::{Stats, assert_caught, request};
use crate::gateway::harness::assert_problem;

const KEY: &str = "full";

impl Gateway {
    fn limit_file_size(&self, bytes: Option<u64>) {
        let pid = Pid::from_raw(self.process.id());
        let limit = Rlimit { current: bytes, maximum: None };
        prlimit(pid, Resource::Fsize, limit).expect("set file size limit");
    }

    fn fill_disk(&self) {
        self.limit_file_size(Some(0));
    }

    fn free_disk(&self) {
        self.limit_file_size(None);
    }
}

/// Starts a gateway that ignores SIGXFSZ, so a write past the limit fails instead of killing it.
async fn start_gateway(fixture: &Fixture, fail_open: bool) -> Gateway {
    // The gateway responds without having recorded the outcome once `record_timeout` has passed.
    let builder = fixture.gateway().set("record_timeout", "300ms").set("duplicate_wait", "5s");
    builder.set("fail_open", &fail_open.to_string()).shell_setup("trap '' XFSZ").start().await
}

/// Fills the disk before the claim and frees it before the retries.
async fn fill_disk_before_claim(fail_open: bool) -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let gateway = start_gateway(&fixture, fail_open).await;
    gateway.fill_disk();
    let rejected = fixture.send(gateway.address, KEY, &[]).await.expect("response");
    if fixture.upstream.total() > 0 {
        return Err("executed without a claim".to_owned());
    }
    gateway.free_disk();
    // The rejected request's claim may still be written now that there is space. It blocks the key
    // until the gateway cleans it up, so a fixed number of retries might not reach a replay.
    let retry = async || fixture.send(gateway.address, KEY, &[]).await.filter(TestResponse::is_replay);
    wait_until("a replay", retry).await;
    let stats = fixture.check(&gateway.records().await)?;
    assert_problem(&rejected, 503, "store-unavailable");
    assert!(rejected.header("retry-after").is_some());
    Ok(stats)
}

#[tokio::test]
async fn failed_claim_prevents_execution() {
    let stats = fill_disk_before_claim(false).await.expect("history should be consistent");
    assert_eq!(stats.executions, 1);
    assert_eq!(stats.completed, 1);
    assert_eq!(stats.unavailable, 1);
}

#[tokio::test]
async fn control_failing_open() {
    assert_caught(fill_disk_before_claim(true).await, "executed without a claim");
}

/// Fills the disk before the upstream responds. It stays full until the client has its response and
/// a peer sees the owner's lease expire, since heartbeats fail too.
async fn fill_disk_before_recording() -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let owner = start_gateway(&fixture, false).await;
    let peer = fixture.gateway().start().await;
    // `x-test-gate` holds the upstream's response until the disk is full.
    let fill = async {
        fixture.upstream.wait_for_requests(1).await;
        owner.fill_disk();
        fixture.upstream.open_gate("response");
    };
    let (first, ()) = tokio::join!(fixture.send(owner.address, KEY, &[("x-test-gate", "response")]), fill);
    let first = first.expect("response should be sent despite the full disk");
    assert_eq!(first.status, 201, "{first:?}");
    // The peer cannot know the outcome while the disk is full. Keep its response out of the history,
    // because the checker treats `outcome-unknown` after a 201 as a violation.
    let client = Client::new(peer.address);
    let unknown = client.call(&request(KEY, &[])).await.expect("peer response");
    assert_eq!(unknown.problem(), Some("outcome-unknown"), "{unknown:?}");
    // Mark the record unknown, to show that the owner's late outcome still replaces that state.
    peer.sweep().await;
    let retry = fixture.send(owner.address, KEY, &[]);
    tokio::join!(retry, async { owner.free_disk() });
    for address in [owner.address, peer.address, owner.address] {
        fixture.send(address, KEY, &[]).await;
    }
    fixture.check(&peer.records().await)
}

#[tokio::test]
async fn outcome_is_recorded_once_disk_has_space() {
    let stats = fill_disk_before_recording().await.expect("history should be consistent");
    assert_eq!(stats.executions, 1);
    assert_eq!(stats.completed, 1);
    assert_eq!(stats.replays, 4);
}
