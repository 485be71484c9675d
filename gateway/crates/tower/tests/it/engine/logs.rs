//! Log redaction at every level.

use std::time::Duration;

use oncekey_store::Resolution;
use oncekey_testkit::store::{Actions as _, Fault, Log, Op, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::Settings;

use crate::engine::fixture::{PAST_DEADLINE, setup_with, start_gated};
use crate::engine::upstream::Behavior;

const KEY: &str = "key-canary";
const SCOPE: &str = "scope-canary";

#[tokio::test(start_paused = true)]
async fn logs_contain_no_keys_or_scopes() {
    let (log, _guard) = Log::capture();
    let (fixture, upstream, engine) =
        setup_with(with!(Settings::default(), record_retry_timeout = Duration::from_secs(1))).await;
    let call = |suffix: &str| {
        let mut call = upstream.call(&format!("{KEY}-{suffix}"));
        call.identity = samples::identity(SCOPE, &format!("{KEY}-{suffix}"));
        call
    };
    // Provoke each kind of failure that is logged: store errors, upstream errors and a fenced write.
    for fault in [Fault::NotApplied, Fault::ReplyLost, Fault::Corrupt] {
        fixture.store.fail_next(Op::Claim, fault.clone());
        engine.run(call(&format!("claim-{fault:?}"))).await;
        fixture.store.fail_next(Op::Finish, fault.clone());
        engine.run(call(&format!("record-{fault:?}"))).await;
    }
    for (behavior, suffix) in [(Behavior::Disconnect, "lost"), (Behavior::Refuse, "refused")] {
        upstream.push(behavior);
        engine.run(call(suffix)).await;
    }
    let (fenced, gate) = start_gated(&engine, &upstream, call("fenced"), Behavior::Disconnect).await;
    fixture.clock.advance(PAST_DEADLINE);
    let resolution = Resolution::Completed { response: samples::response("theirs"), token: samples::token() };
    fixture.store.resolve(call("fenced").identity.id(), resolution).await.expect("the store responds");
    gate.open();
    fenced.await.expect("the call finishes");
    engine.shutdown(Duration::ZERO).await;

    let lines = log.text();
    assert!(lines.contains(&call("lost").identity.id().to_string()), "records are named by their operation ids");
    assert!(!lines.contains(KEY) && !lines.contains(SCOPE), "{lines}");
}
