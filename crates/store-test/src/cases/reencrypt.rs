//! Reencryption changes only the fingerprint and response, and never undoes a concurrent write.
//!
//! Key rotation uses it to rewrite these two encrypted parts. A store does not interpret them, so the
//! cases use plain values.
//!
//! `fixture` is an empty store with a manual clock (see `fixture.rs`). `fixture.store` and
//! `fixture.other` are two handles to it, which stand for two nodes. `fixture.claimed(scope, key)`
//! makes a claim whose owner has a lease, and `fixture.finished` also records an outcome.

use oncekey_core::{Fingerprint, Recipe, Record, RecordId, State};
use oncekey_store::{Claim, Reencryption};
use tokio::task::JoinSet;

use crate::{Fixture, samples, written};

const NEW_DIGEST: [u8; 32] = [9; 32];

/// Builds an update that applies only if the record has the token of `claim` and is in `state`.
fn reencryption(claim: &Claim, state: State, body: Option<&'static str>) -> Reencryption {
    let recipe: Recipe = "v2 ignore=/at".parse().expect("recipe should be valid");
    let fingerprint = Fingerprint::from_parts(NEW_DIGEST, recipe);
    Reencryption { token: claim.token, state, fingerprint, response: body.map(samples::response) }
}

async fn completed(fixture: &Fixture, key: &str) -> (Claim, RecordId) {
    let claim = fixture.finished("acc-1", key, samples::completed("old")).await;
    let id = claim.identity.id();
    (claim, id)
}

/// Other handles see the new fingerprint and response, and no other change.
pub async fn reencrypt_replaces_only_fingerprint_and_response(fixture: Fixture) {
    let (claim, id) = completed(&fixture, "k").await;
    fixture.store.add_replays(&[(id, 3)]).await.expect("count");
    let before = fixture.snapshot(&claim.identity).await;
    fixture.clock.advance(crate::LEASE);
    let update = reencryption(&claim, State::Completed, Some("new"));
    assert!(fixture.admin().reencrypt(id, update.clone()).await.expect("reencrypt"));
    let after = fixture.other.get(id).await.expect("read").expect("record exists");
    assert_eq!(after.record, Record { fingerprint: update.fingerprint, ..before.record });
    assert_eq!(after.response, Some(samples::response("new")));
}

/// An update without a response neither removes nor adds one.
pub async fn omitted_response_is_unchanged(fixture: Fixture) {
    let (claim, id) = completed(&fixture, "k").await;
    assert!(fixture.admin().reencrypt(id, reencryption(&claim, State::Completed, None)).await.expect("reencrypt"));
    assert_eq!(fixture.snapshot(&claim.identity).await.response, Some(samples::response("old")));
    let without_response = fixture.finished("acc-1", "bare", samples::failed()).await;
    assert!(
        fixture
            .admin()
            .reencrypt(without_response.identity.id(), reencryption(&without_response, State::Failed, None))
            .await
            .expect("reencrypt")
    );
    let found = fixture.snapshot(&without_response.identity).await;
    assert_eq!(found.record.fingerprint.digest(), &NEW_DIGEST);
    assert!(found.response.is_none() && found.record.response_status.is_none());
}

/// The update is skipped if the token or state differs, or the record is missing.
pub async fn changed_record_is_not_reencrypted(fixture: Fixture) {
    let (claim, id) = completed(&fixture, "k").await;
    let before = fixture.snapshot(&claim.identity).await;
    let another = Claim { token: samples::token(), ..claim.clone() };
    for stale in [reencryption(&another, State::Completed, Some("new")), reencryption(&claim, State::Processing, None)]
    {
        assert!(!fixture.admin().reencrypt(id, stale).await.expect("store call"));
    }
    let after = fixture.snapshot(&claim.identity).await;
    assert_eq!((after.record, after.response), (before.record, before.response));
    let absent = samples::identity("acc-1", "absent").id();
    assert!(
        !fixture.admin().reencrypt(absent, reencryption(&claim, State::Completed, None)).await.expect("store call")
    );
}

/// The owner can still record its outcome.
pub async fn running_record_completes_after_reencrypt(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let id = claim.identity.id();
    assert!(fixture.admin().reencrypt(id, reencryption(&claim, State::Processing, None)).await.expect("reencrypt"));
    fixture.finish(&claim, samples::completed("done")).await;
    assert_eq!(fixture.snapshot(&claim.identity).await.response, Some(samples::response("done")));
}

/// The outcome is stored regardless of which write comes first.
pub async fn concurrent_reencrypt_preserves_outcome(fixture: Fixture) {
    let mut tasks = JoinSet::new();
    let mut claims = Vec::new();
    for number in 0..32 {
        let claim = fixture.claimed("acc-1", &format!("k-{number}")).await;
        let id = claim.identity.id();
        let token = claim.token;
        let store = fixture.store.clone();
        let other = fixture.other.admin().expect("store capability").clone();
        let update = reencryption(&claim, State::Processing, None);
        tasks.spawn(async move { _ = written(&store.record_outcome(id, token, samples::completed("done")).await) });
        tasks.spawn(async move { _ = other.reencrypt(id, update).await.expect("store call") });
        claims.push(claim);
    }
    tasks.join_all().await;
    for claim in claims {
        let found = fixture.snapshot(&claim.identity).await;
        assert_eq!((found.record.state, found.response), (State::Completed, Some(samples::response("done"))));
    }
}
