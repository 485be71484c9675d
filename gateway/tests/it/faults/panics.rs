//! A panic during execution updates the record immediately and does not stop the process.

use super::fixture::Fixture;
use super::history::Stats;

const KEY: &str = "panicked";

/// Panics at a fault point, then sends retries and another operation to the same process.
async fn panic_at(point: &str) -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    // The lease outlasts the test, so expiry cannot be the cause of an unknown outcome.
    let builder = fixture.gateway().set("node_lease", "1h").set("duplicate_wait", "100ms");
    let gateway = builder.fault(&format!("{point}=panic")).start().await;
    for key in [KEY, KEY, KEY, "other", "other"] {
        fixture.send(gateway.address, key, &[]).await;
    }
    gateway.wait_for_status("/readyz", 200).await;
    fixture.check(&gateway.records().await)
}

#[tokio::test]
async fn panic_marks_operation_unknown() {
    // The counts include the execution of the key `other`. `before_send` is reached before connecting,
    // and again (`@2`) before sending.
    for (point, executions) in [("after_claim", 1), ("before_send", 1), ("before_send@2", 1), ("before_record", 2)] {
        let stats = panic_at(point).await.unwrap_or_else(|error| panic!("{point}: {error}"));
        assert_eq!(stats.executions, executions, "{point}: {stats:?}");
        assert_eq!(stats.unknown, 1, "{point}: {stats:?}");
        assert_eq!(stats.completed, 1, "{point}: {stats:?}");
        assert_eq!((stats.unknown_responses, stats.no_response), (3, 0), "{point}: {stats:?}");
    }
}

#[tokio::test]
async fn panic_after_recording_preserves_outcome() {
    let stats = panic_at("before_reply").await.expect("history should be consistent");
    assert_eq!(stats.executions, 2, "{stats:?}");
    assert_eq!(stats.completed, 2, "{stats:?}");
    assert_eq!(stats.unknown_responses, 1, "{stats:?}");
}
