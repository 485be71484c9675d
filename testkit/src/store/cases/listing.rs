//! Listings: filters, order, pages.

use std::assert_matches;
use std::time::Duration;

use oncekey_store::{ClaimRequest, ExpectedRecord, Filter, Resolution, State};

use crate::store::{Actions as _, Fixture, LEASE, granted, samples};

/// Returns the keys of all matching records, fetched in pages of `limit`.
async fn keys(fixture: &Fixture, filter: &Filter, limit: u32) -> Vec<String> {
    let mut keys = Vec::new();
    let mut cursor = None;
    loop {
        let page = fixture.other.list(filter, cursor, limit).await.expect("list page");
        assert!(page.records.len() <= usize::try_from(limit).expect("small"), "a page stays within its limit");
        assert!(page.next.is_none() || !page.records.is_empty(), "only the last page may be empty");
        keys.extend(page.records.iter().map(|listed| listed.record.identity.key().as_str().to_owned()));
        match page.next {
            None => return keys,
            Some(next) => cursor = Some(next),
        }
    }
}

async fn claim_with(fixture: &Fixture, key: &str, modify: impl FnOnce(&mut ClaimRequest)) -> ClaimRequest {
    let mut claim = samples::claim(&samples::identity("acc-1", key), fixture.owner().await);
    modify(&mut claim);
    granted(&fixture.store.claim(claim.clone()).await);
    claim
}

/// An empty store has an empty page.
pub async fn empty_store_lists_nothing(fixture: Fixture) {
    let page = fixture.store.list(&Filter::default(), None, 10).await.expect("list page");
    assert!(page.records.is_empty() && page.next.is_none());
}

/// Records are ordered by their latest claim, including retries.
pub async fn newest_claim_comes_first(fixture: Fixture) {
    let first = fixture.claimed("acc-1", "first").await;
    fixture.claimed("acc-1", "second").await;
    fixture.clock.advance(Duration::from_secs(1));
    fixture.claimed("acc-1", "third").await;
    assert_eq!(keys(&fixture, &Filter::default(), 10).await, ["third", "second", "first"]);
    fixture.finish(&first, samples::failed()).await;
    assert_eq!(
        keys(&fixture, &Filter::default(), 10).await,
        ["third", "second", "first"],
        "an outcome should not change the order"
    );
    let replaces = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    granted(&fixture.store.claim(samples::retry(&first.identity, first.owner, replaces)).await);
    assert_eq!(keys(&fixture, &Filter::default(), 10).await, ["first", "third", "second"]);
    let page = fixture.store.list(&Filter::default(), None, 10).await.expect("list page");
    assert_eq!(page.records[0].record, fixture.snapshot(&first.identity).await.record);
    assert!(page.records[0].owner_alive && page.records[0].now == fixture.now());
}

/// A node can list its own running claims.
pub async fn owner_filter_lists_claims_of_one_node(fixture: Fixture) {
    let own = fixture.claimed("acc-1", "own").await;
    fixture.claimed("acc-1", "other").await;
    let finished = claim_with(&fixture, "finished", |claim| claim.owner = own.owner).await;
    fixture.finish(&finished, samples::failed()).await;
    let filter = Filter { state: Some(State::Processing), owner: Some(own.owner), ..Filter::default() };
    assert_eq!(keys(&fixture, &filter, 10).await, ["own"]);
}

/// Filters match exactly and can be combined.
pub async fn filters_apply(fixture: Fixture) {
    fixture.claimed("acc-1", "plain").await;
    claim_with(&fixture, "scope", |claim| claim.identity = samples::with_scope(&claim.identity, "static", "acc-2"))
        .await;
    claim_with(&fixture, "route", |claim| claim.origin.route = "/refunds/{id}".into()).await;
    // A store that compared with SQL's LIKE would treat this scope as a wildcard.
    claim_with(&fixture, "100%", |claim| claim.identity = samples::with_scope(&claim.identity, "static", "%")).await;
    fixture.clock.advance(Duration::from_mins(1));
    fixture.claimed("acc-1", "young").await;

    let some = |text: &str| Some(text.to_owned());
    let cases = [
        (Filter { scope: some("acc-2"), ..Filter::default() }, vec!["scope"]),
        (Filter { scope: some("%"), ..Filter::default() }, vec!["100%"]),
        (Filter { scope: some("acc"), ..Filter::default() }, vec![]),
        (Filter { key: some("plain"), ..Filter::default() }, vec!["plain"]),
        (Filter { key: some("PLAIN"), ..Filter::default() }, vec![]),
        (Filter { route: some("/refunds/{id}"), ..Filter::default() }, vec!["route"]),
        (
            Filter { older_than: Some(Duration::from_mins(1)), ..Filter::default() },
            vec!["100%", "route", "scope", "plain"],
        ),
        (Filter { older_than: Some(Duration::from_micros(60_000_001)), ..Filter::default() }, vec![]),
        (Filter { older_than: Some(Duration::MAX), ..Filter::default() }, vec![]),
        (Filter { scope: some("acc-1"), route: some("/orders"), ..Filter::default() }, vec!["young", "plain"]),
        (Filter { scope: some("acc-2"), key: some("plain"), ..Filter::default() }, vec![]),
    ];
    for (filter, expected) in cases {
        assert_eq!(keys(&fixture, &filter, 2).await, expected, "{filter:?}");
    }
}

/// A source matches its scopes at every endpoint, but not those of a source whose name is longer.
pub async fn source_filter_ignores_endpoints(fixture: Fixture) {
    for (key, source) in [("plain", "header:X-Id"), ("endpoint", "header:X-Id /carts/1"), ("longer", "header:X-Id-2")] {
        claim_with(&fixture, key, |claim| claim.identity = samples::with_scope(&claim.identity, source, "7")).await;
    }
    for (source, expected) in [
        ("header:X-Id", vec!["endpoint", "plain"]),
        ("header:X-Id /carts/1", vec!["endpoint"]),
        ("header:X-Id-2", vec!["longer"]),
        ("header:X", vec![]),
    ] {
        let filter = Filter { scope_source: Some(source.to_owned()), ..Filter::default() };
        assert_eq!(keys(&fixture, &filter, 1).await, expected, "{source}");
    }
    let digest = oncekey_core::Scope::digest(b"header:X-Id /a/long/path");
    claim_with(&fixture, "digest", |claim| claim.identity = samples::with_scope(&claim.identity, &digest, "7")).await;
    for (admits_digests, expected) in [(false, vec!["longer"]), (true, vec!["digest", "longer"])] {
        let filter = Filter { scope_source: Some("header:X-Id-2".to_owned()), admits_digests, ..Filter::default() };
        assert_eq!(keys(&fixture, &filter, 1).await, expected);
    }
}

/// An expired claim matches `unknown`, and an expired record matches no state.
pub async fn state_filter_uses_effective_state(fixture: Fixture) {
    let finish = |key, outcome| fixture.finished("acc-1", key, outcome);
    finish("expired", samples::completed("x")).await;
    finish("expired-failed", samples::failed()).await;
    fixture.clock.advance(samples::LIFETIMES.ttl);
    finish("completed", samples::completed("x")).await;
    finish("failed", samples::failed()).await;
    finish("unknown", samples::unknown()).await;
    fixture.claimed("acc-1", "abandoned").await;
    fixture.clock.advance(LEASE);
    fixture.claimed("acc-1", "processing").await;
    for (state, expected) in [
        (State::Processing, vec!["processing"]),
        (State::Completed, vec!["completed"]),
        (State::Failed, vec!["failed"]),
        (State::Unknown, vec!["abandoned", "unknown"]),
    ] {
        assert_eq!(keys(&fixture, &Filter { state: Some(state), ..Filter::default() }, 1).await, expected, "{state}");
    }
    assert_eq!(keys(&fixture, &Filter::default(), 3).await.len(), 7, "an unfiltered listing includes expired records");
}

/// Pages neither repeat nor miss a record while others are claimed and purged in between.
pub async fn pages_are_stable(fixture: Fixture) {
    let mut claims = Vec::new();
    for n in 0..20 {
        claims.push(fixture.claimed("acc-1", &format!("key-{n:02}")).await);
    }
    let first = fixture.store.list(&Filter::default(), None, 7).await.expect("list page");
    fixture.claimed("acc-1", "new").await;
    // The first page holds keys 19 to 13. Purge 13, where the cursor points, and 5, from a later
    // page. A live claim cannot be purged, so each is ended first.
    for n in [13, 5] {
        let claim: &ClaimRequest = &claims[n];
        fixture.store.release_lease(claim.owner).await.expect("release lease");
        fixture.store.resolve(claim.identity.id(), Resolution::Failed).await.expect("resolve");
        fixture.store.purge(claim.identity.id()).await.expect("purge");
    }
    let mut seen: Vec<String> =
        first.records.iter().map(|listed| listed.record.identity.key().as_str().to_owned()).collect();
    let mut cursor = first.next;
    while let Some(next) = cursor {
        let page = fixture.other.list(&Filter::default(), Some(next), 7).await.expect("list page");
        seen.extend(page.records.iter().map(|listed| listed.record.identity.key().as_str().to_owned()));
        cursor = page.next;
    }
    let expected: Vec<String> = (0..20).rev().filter(|n| *n != 5).map(|n| format!("key-{n:02}")).collect();
    assert_eq!(seen, expected);
}

/// The last page has no cursor, even if it is full.
pub async fn last_page_has_no_cursor(fixture: Fixture) {
    for n in 0..6 {
        fixture.claimed("acc-1", &format!("key-{n}")).await;
    }
    let first = fixture.store.list(&Filter::default(), None, 3).await.expect("list page");
    let second = fixture.store.list(&Filter::default(), first.next, 3).await.expect("list page");
    assert_eq!((second.records.len(), second.next), (3, None));
}

/// A malformed cursor fails with `NotApplied`.
pub async fn invalid_cursor_is_rejected(fixture: Fixture) {
    fixture.claimed("acc-1", "k").await;
    // In the last value, `+1` stands where a cursor may have a hex byte. Rust's integer parser
    // accepts the sign, so a careless decoder would too.
    for text in ["", "x", "-1", "9223372036854775808000", "1 OR 1=1", &format!("1-{}", "+1".repeat(16))] {
        let cursor = oncekey_store::Cursor(text.to_owned());
        let result = fixture.store.list(&Filter::default(), Some(cursor), 3).await;
        assert_matches!(result, Err(oncekey_store::StoreError::NotApplied(_)), "{text}");
    }
}
