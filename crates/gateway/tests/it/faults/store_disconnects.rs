//! Store connections are cut repeatedly under load. The gateway uses the claim token to learn
//! whether a write was applied, so no operation runs twice.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CloseMode, Direction, FaultProxy};

use super::fixture::Fixture;
use super::history::Stats;

/// Number of keys. Each is sent to both gateways concurrently.
const KEYS: usize = 60;

/// Number of cuts. One follows every `BYTES_PER_CUT` bytes from the store, which interrupts
/// responses to claims, outcome writes and reads.
const CUTS: u64 = 12;
const BYTES_PER_CUT: u64 = 2_500;

async fn cut_repeatedly() -> Result<Stats, String> {
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    let fixture = Fixture::on_postgres_at(proxy.address()).await;
    let gateway_a = fixture.gateway().start().await;
    let gateway_b = fixture.gateway().start().await;
    let keys: Vec<_> = (0..KEYS).map(|key| format!("key-{key}")).collect();
    let start = proxy.bytes(Direction::Down);
    let script: &[_] = &[("x-test-delay-ms", "5")];
    let requests =
        join_all(keys.iter().flat_map(|key| {
            [fixture.send(gateway_a.address, key, script), fixture.send(gateway_b.address, key, script)]
        }));
    let cuts = async {
        for cut in 1..=CUTS {
            proxy.wait_for_bytes(Direction::Down, start + cut * BYTES_PER_CUT).await;
            proxy.cut(if cut % 2 == 0 { CloseMode::Rst } else { CloseMode::Fin });
        }
    };
    tokio::join!(requests, cuts);
    for _ in 0..2 {
        join_all(keys.iter().map(|key| fixture.send(gateway_b.address, key, &[]))).await;
    }
    fixture.check(&gateway_b.records().await)
}

#[tokio::test]
async fn store_disconnects_cause_no_duplicates() {
    let stats = cut_repeatedly().await.expect("history should be consistent");
    assert_eq!(stats.keys, KEYS);
    assert_eq!(stats.completed + stats.unknown, KEYS, "{stats:?}");
}
