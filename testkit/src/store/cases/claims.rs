//! Claims are exclusive, idempotent and isolated by identity.

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_core::{Identity, Key, Namespace, Scope};
use oncekey_store::record::Times;
use oncekey_store::{ClaimRequest, ClaimResult, Record, State};
use tokio::sync::Barrier;
use tokio::task::JoinSet;

use crate::store::{Fixture, START, existing_record, fenced, granted, samples};

/// The first claim is attempt 1 and creates a matching record.
pub async fn first_claim_is_granted(fixture: Fixture) {
    let claim = samples::claim(&samples::identity("acc-1", "k"), fixture.owner().await);
    let Ok(ClaimResult::Granted { attempt: 1, now: START }) = fixture.store.claim(claim.clone()).await else {
        panic!("expected a granted claim at the clock's time")
    };
    let found = fixture.snapshot(&claim.identity).await;
    let expected = Record {
        identity: claim.identity,
        state: State::Processing,
        token: claim.token,
        owner: claim.owner,
        fingerprint: claim.fingerprint,
        origin: claim.origin,
        lifetimes: claim.lifetimes,
        times: Times {
            created: START,
            started: START,
            ended: None,
            deadline: START.after(claim.lifetimes.run),
            expires: None,
        },
        response_status: None,
        attempts: 1,
        replays: 0,
        cause: None,
        transactional: false,
    };
    assert_eq!(found.record, expected);
    assert!(found.owner_alive && found.response.is_none() && found.now == START);
}

/// A second claim returns the first claim's record on either handle.
pub async fn second_claim_finds_record(fixture: Fixture) {
    let first = fixture.claimed("acc-1", "k").await;
    let stored = fixture.snapshot(&first.identity).await;
    for store in [&fixture.store, &fixture.other] {
        let second = samples::claim(&first.identity, fixture.owner().await);
        let found = existing_record(store.claim(second).await);
        assert_eq!(found.record, stored.record);
        assert!(found.owner_alive && found.response.is_none());
    }
}

/// A retry after a lost reply is granted as the same attempt.
pub async fn claim_is_idempotent(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let stored = fixture.snapshot(&claim.identity).await.record;
    for store in [&fixture.store, &fixture.other] {
        assert_eq!(granted(&store.claim(claim.clone()).await), 1);
    }
    assert_eq!(fixture.snapshot(&claim.identity).await.record, stored);
}

/// A delayed retry of a finished claim returns the record.
pub async fn finished_claim_is_not_granted_again(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.store.finish(claim.identity.id(), claim.token, samples::completed("done")).await.expect("record outcome");
    let found = existing_record(fixture.store.claim(claim).await);
    assert_eq!(found.record.state, State::Completed);
    assert!(found.response.is_some());
}

/// Many claims race across both handles, and all losers get the winner's record.
pub async fn only_one_concurrent_claim_is_granted(fixture: Fixture) {
    const CLAIMANTS: usize = 64;
    for round in 0..8 {
        let identity = samples::identity("acc-1", &format!("race-{round}"));
        let owner = fixture.owner().await;
        let barrier = Arc::new(Barrier::new(CLAIMANTS));
        let mut tasks = JoinSet::new();
        for number in 0..CLAIMANTS {
            let store = if number % 2 == 0 { fixture.store.clone() } else { fixture.other.clone() };
            let barrier = barrier.clone();
            let claim = samples::claim(&identity, owner);
            tasks.spawn(async move {
                barrier.wait().await;
                (claim.token, store.claim(claim).await.expect("claim"))
            });
        }
        let (mut winners, mut tokens_seen_by_losers) = (Vec::new(), Vec::new());
        for (token, claimed) in tasks.join_all().await {
            match claimed {
                ClaimResult::Granted { attempt, .. } => {
                    assert_eq!(attempt, 1);
                    winners.push(token);
                }
                ClaimResult::Exists(found) => tokens_seen_by_losers.push(found.record.token),
            }
        }
        assert_eq!(winners.len(), 1, "one claim is granted");
        assert!(tokens_seen_by_losers.iter().all(|token| *token == winners[0]), "all others find the winner's record");
    }
}

/// A thousand concurrent claims on different keys each create a record.
pub async fn claims_on_distinct_keys_are_all_granted(fixture: Fixture) {
    let owner = fixture.owner().await;
    let claims: Vec<ClaimRequest> =
        (0..1000).map(|n| samples::claim(&samples::identity("acc-1", &format!("key-{n}")), owner)).collect();
    let results = join_all(claims.iter().map(|claim| fixture.store.claim(claim.clone()))).await;
    assert!(results.iter().all(|result| granted(result) == 1));
    for claim in &claims {
        assert_eq!(fixture.snapshot(&claim.identity).await.record.token, claim.token);
    }
}

/// Namespace, scope source, scope and key are separate, case-sensitive parts of the identity.
pub async fn identities_do_not_collide(fixture: Fixture) {
    let new_identity = |namespace: &str, source: &str, scope: &str, key: &str| {
        let namespace = namespace.parse::<Namespace>().expect("namespace should be valid");
        Identity::new(
            namespace,
            Scope::new(source, scope).expect("scope should be valid"),
            Key::from_decoded(key).expect("key should be valid"),
        )
    };
    let identities = [
        new_identity("default", "header:X-Account-Id", "a:b", "c"),
        new_identity("default", "header:X-Account-Id", "a", "b:c"),
        new_identity("default", "header:X-Account-Id", "a", "c"),
        new_identity("default", "header:X-Merchant", "a", "c"),
        new_identity("default", "static", "a", "c"),
        new_identity("default", "header:X-Account-Id", "A", "c"),
        new_identity("default", "header:X-Account-Id", "a", "C"),
    ];
    let owner = fixture.owner().await;
    for identity in &identities {
        assert_eq!(granted(&fixture.store.claim(samples::claim(identity, owner)).await), 1);
    }
    for identity in &identities {
        assert_eq!(fixture.snapshot(identity).await.record.identity, *identity);
    }
}

/// Quotes, wildcards and Unicode would break a store that interpolates them into queries.
pub async fn special_characters_round_trip(fixture: Fixture) {
    let owner = fixture.owner().await;
    let long_key = "k".repeat(255);
    let long_scope = "\u{1f980}".repeat(255);
    let cases = [
        ("it's", "';DROP/**/TABLE/**/records;--"),
        ("100%_\\", "%"),
        ("\"quoted\" {brace}", "?1:$2@x"),
        ("\u{e9} \u{2028} \u{202e}", "_"),
        (" inner  space", "\\x00"),
        (long_scope.as_str(), long_key.as_str()),
    ];
    for (scope, key) in cases {
        let mut claim = samples::claim(&samples::identity(scope, key), owner);
        claim.origin.path = format!("/orders/{scope}'\"").into();
        assert_eq!(granted(&fixture.store.claim(claim.clone()).await), 1);
        let record = fixture.snapshot(&claim.identity).await.record;
        assert_eq!((record.identity, record.origin), (claim.identity, claim.origin));
    }
}

/// Reads and writes find no record for an unclaimed identity.
pub async fn unclaimed_record_is_absent(fixture: Fixture) {
    fixture.claimed("acc-1", "k").await;
    assert!(fixture.get(&samples::identity("acc-1", "other")).await.is_none());
    let absent = samples::identity("acc-2", "k").id();
    assert!(fixture.store.get_many(&[absent]).await.expect("get metadata").is_empty());
    assert!(fenced(fixture.store.finish(absent, samples::token(), samples::failed()).await).is_none());
}
