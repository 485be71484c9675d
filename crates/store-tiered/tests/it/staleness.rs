//! No copy outlives what it says, however calls and their answers cross; and what a copy that can't be told leaves.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{State, Timestamp};
use oncekey_store::{Claimed, Found, Outcome, Purged, Recorded, Resolution, Resolved, Store as _};
use oncekey_store_redis::Kind;
use oncekey_store_test::{Fault, LEASE, Op, granted, held, samples};
use oncekey_store_tiered::Patience;
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::{FaultProxy, RedisRelease, RedisServer, until};
use tokio::task::JoinSet;

use crate::nodes::{Nodes, duplicate};
use crate::place::PATIENT;

#[tokio::test]
async fn a_storm_of_duplicates_is_answered_by_redis() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    let first = held(nodes.b.claim(duplicate(&claim)).await);
    let calls = nodes.durable.calls(Op::Claim);
    for node in [&nodes.a, &nodes.b] {
        for _ in 0..20 {
            let replay = held(node.claim(duplicate(&claim)).await);
            assert_eq!((&replay.record, &replay.response), (&first.record, &first.response));
        }
    }
    assert_eq!(nodes.durable.calls(Op::Claim), calls);
}

#[tokio::test]
async fn duplicates_of_what_runs_are_turned_away_by_redis_until_it_ends() {
    let nodes = Nodes::new().await;
    let claim = nodes.claimed("k").await;
    let id = claim.identity.id();
    held(nodes.b.claim(duplicate(&claim)).await);
    for node in [&nodes.a, &nodes.b] {
        let (asked, found) = nodes.asks(node.claim(duplicate(&claim))).await;
        assert!(!asked && held(found).record.state == State::Processing);
        let (asked, found) = nodes.asks(node.peek(&[id])).await;
        assert!(!asked && found.expect("peeked")[0].owner_alive);
    }
    nodes.complete(&claim).await;
    let found = nodes.b.peek(&[id]).await.expect("peeked");
    assert_eq!(found[0].record.state, State::Completed);
}

/// What is said of a running record is asked for anew each second, should its end not be told.
#[tokio::test]
async fn what_runs_is_believed_for_a_second() {
    let nodes = Nodes::new().await;
    let claim = nodes.claimed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    // The end is written past Redis, as by a node that doesn't reach it.
    nodes.durable.record(claim.identity.id(), claim.token, samples::failed()).await.expect("recorded");
    nodes.clock.advance(Duration::from_millis(900));
    assert_eq!(held(nodes.b.claim(duplicate(&claim)).await).record.state, State::Processing);
    nodes.clock.advance(Duration::from_millis(100));
    assert_eq!(held(nodes.b.claim(duplicate(&claim)).await).record.state, State::Failed);
}

#[tokio::test]
async fn a_completed_record_is_believed_for_ten_seconds_and_never_past_its_expiry() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    nodes.clock.advance(Duration::from_secs(9));
    assert!(!nodes.asks(nodes.b.claim(duplicate(&claim))).await.0);
    nodes.clock.advance(Duration::from_secs(1));
    assert!(nodes.asks(nodes.b.claim(duplicate(&claim))).await.0);

    let mut short = duplicate(&claim);
    short.identity = samples::identity("acc-1", "short");
    short.lifetimes.ttl = Duration::from_secs(3);
    granted(&nodes.a.claim(short.clone()).await);
    nodes.complete(&short).await;
    held(nodes.b.claim(duplicate(&short)).await);
    nodes.clock.advance(Duration::from_secs(3).saturating_sub(Duration::from_micros(1)));
    assert!(!nodes.asks(nodes.b.claim(duplicate(&short))).await.0);
    nodes.clock.advance(Duration::from_micros(1));
    assert!(nodes.asks(nodes.b.claim(duplicate(&short))).await.0);
}

/// The reading before the purge, the copy after it: it is refused.
#[tokio::test]
async fn a_copy_of_what_was_read_before_a_purge_is_not_put_after_it() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    let gate = nodes.durable.hold_after(Op::Claim);
    let mut reading = JoinSet::new();
    let (node, asking) = (Arc::clone(&nodes.b), duplicate(&claim));
    reading.spawn(async move { held(node.claim(asking).await) });
    gate.reached().await;
    assert_eq!(nodes.a.purge(claim.identity.id()).await.expect("purged"), Purged::Done);
    gate.open();
    let old: Found = reading.join_next().await.expect("a reader").expect("it read");
    assert_eq!(old.record.state, State::Completed, "it was read before");
    assert_eq!(granted(&nodes.b.claim(duplicate(&claim)).await), 1);
}

/// The copy between the first bar, which is lost, and the change: the second takes it away.
#[tokio::test]
async fn a_copy_that_is_put_while_a_purge_is_under_way_goes_with_it() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    let id = claim.identity.id();
    let gate = nodes.durable.hold_before(Op::Purge);
    let mut purging = JoinSet::new();
    let node = Arc::clone(&nodes.a);
    purging.spawn(async move { node.purge(id).await.expect("purged") });
    gate.reached().await;
    held(nodes.b.claim(duplicate(&claim)).await);
    assert_eq!(nodes.kind(id).await, None, "nothing is put past a bar");
    nodes.meddle("redis.call('DEL', key)");
    held(nodes.b.claim(duplicate(&claim)).await);
    assert_eq!(nodes.kind(id).await, Some(Kind::Completed));
    gate.open();
    assert_eq!(purging.join_next().await.expect("a purge").expect("it ended"), Purged::Done);
    assert_eq!(nodes.kind(id).await, None);
    assert_eq!(granted(&nodes.b.claim(duplicate(&claim)).await), 1);
}

/// Whether it was applied nobody can tell: copies are barred all the same.
#[tokio::test]
async fn a_purge_whose_answer_is_lost_takes_the_copy_away() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    nodes.durable.fail_next(Op::Purge, Fault::ReplyLost);
    nodes.a.purge(claim.identity.id()).await.expect_err("its answer is lost");
    assert_eq!(granted(&nodes.b.claim(duplicate(&claim)).await), 1);
}

/// The negative control of those above: a purge past Redis leaves the copy, and a retry is answered from it.
#[tokio::test]
async fn a_purge_that_redis_does_not_hear_of_leaves_the_copy_for_its_life() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    assert_eq!(nodes.durable.purge(claim.identity.id()).await.expect("purged"), Purged::Done);
    held(nodes.b.claim(duplicate(&claim)).await);
    nodes.clock.advance(Duration::from_secs(10));
    assert_eq!(granted(&nodes.b.claim(duplicate(&claim)).await), 1);
}

/// An operator who doesn't reach Redis changes the record all the same, and Redis hears of it once it is reached.
#[tokio::test]
async fn a_purge_without_redis_is_made_and_told_later() {
    let proxy = FaultProxy::start(REDIS_7.address()).await;
    // Only `b` is meant to time out. `a` must get its reply from Redis, however long that takes.
    let timeouts = [PATIENT, Patience::default()];
    let nodes = Nodes::in_space(&key_prefix(), timeouts, &REDIS_7.url(), &format!("redis://{}", proxy.address())).await;
    let claim = nodes.completed("k").await;
    held(nodes.a.claim(duplicate(&claim)).await);
    proxy.hold();
    assert_eq!(nodes.b.purge(claim.identity.id()).await.expect("purged"), Purged::Done);
    held(nodes.a.claim(duplicate(&claim)).await);
    proxy.release();
    nodes.until_redis(claim.identity.id(), |copy| copy.is_none()).await;
    assert_eq!(granted(&nodes.a.claim(duplicate(&claim)).await), 1);
}

/// The reading before the end, the copy after it.
#[tokio::test]
async fn nobody_is_told_that_a_record_runs_which_has_ended() {
    let nodes = Nodes::new().await;
    let claim = nodes.claimed("k").await;
    let id = claim.identity.id();
    let gate = nodes.durable.hold_after(Op::Claim);
    let mut reading = JoinSet::new();
    let (node, asking) = (Arc::clone(&nodes.b), duplicate(&claim));
    reading.spawn(async move { held(node.claim(asking).await) });
    gate.reached().await;
    let recorded = nodes.a.record(id, claim.token, samples::completed("answer")).await.expect("recorded");
    assert!(matches!(recorded, Recorded::Written { .. }));
    nodes.until_told().await;
    gate.open();
    let old = reading.join_next().await.expect("a reader").expect("it read");
    assert_eq!(old.record.state, State::Processing, "it was read before");
    assert_eq!(nodes.kind(id).await, None);
    assert_eq!(held(nodes.b.claim(duplicate(&claim)).await).record.state, State::Completed);
}

/// A note of the end that comes late leaves the copy of what the record has become.
#[tokio::test]
async fn an_end_that_is_told_late_leaves_the_answer() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    nodes.copies.ended(claim.identity.id(), claim.token).await.expect("told");
    assert_eq!(nodes.kind(claim.identity.id()).await, Some(Kind::Completed));
    nodes.copies.ended(claim.identity.id(), samples::token()).await.expect("told");
    assert_eq!(nodes.kind(claim.identity.id()).await, None, "another claim's end is news");
}

/// What comes more than two seconds after the look that preceded its reading may be from before any change.
#[tokio::test]
async fn a_copy_that_comes_too_late_is_refused() {
    let nodes = Nodes::new().await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    let id = claim.identity.id();
    let looked = nodes.copies.look(id).await.expect("Redis answers");
    let copy = looked.copy.expect("a copy");
    nodes.meddle("redis.call('DEL', key)");
    let now = looked.at.as_micros();
    let put = async |at| {
        nodes.copies.put(id, Timestamp::from_micros(at), copy.clone(), Duration::from_mins(1)).await.expect("answered")
    };
    assert!(!put(now - 2_000_001).await, "two seconds old at least");
    assert!(!put(now + 3_600_000_000).await, "from a server's time to come");
    assert!(put(nodes.copies.look(id).await.expect("Redis answers").at.as_micros()).await);
}

/// The claim's own token in a copy says nothing about whether the claim stands (D2).
#[tokio::test]
async fn a_lost_acknowledgement_is_found_again_behind_a_copy() {
    let nodes = Nodes::new().await;
    let owner = samples::owner();
    nodes.a.heartbeat(owner, LEASE).await.expect("a heartbeat");
    let claim = samples::claim(&samples::identity("acc-1", "k"), owner);
    nodes.durable.fail_next(Op::Claim, Fault::ReplyLost);
    nodes.a.claim(claim.clone()).await.expect_err("its answer is lost");
    held(nodes.b.claim(duplicate(&claim)).await);
    assert_eq!(nodes.kind(claim.identity.id()).await, Some(Kind::Running));
    assert_eq!(granted(&nodes.a.claim(claim).await), 1);
}

/// A byte that changed, a copy in another record's place, and nonsense are no answers.
#[tokio::test]
async fn what_is_damaged_or_misplaced_is_no_answer() {
    for meddling in [
        "redis.call('SETRANGE', key, redis.call('STRLEN', key) - 20, 'x')",
        "redis.call('SETRANGE', key, 3, 'x')",
        "redis.call('SET', key, 'C' .. string.rep('x', 15))",
        "redis.call('SET', key, 'R' .. string.rep('x', 200))",
        "redis.call('SET', key, string.sub(redis.call('GET', key), 1, -2))",
        "redis.call('SET', key, 'R' .. string.sub(redis.call('GET', key), 2))",
    ] {
        let nodes = Nodes::new().await;
        let claim = nodes.completed("k").await;
        held(nodes.b.claim(duplicate(&claim)).await);
        nodes.meddle(meddling);
        let (asked, found) = nodes.asks(nodes.b.claim(duplicate(&claim))).await;
        assert!(asked, "{meddling}");
        assert_eq!(held(found).response, Some(samples::response("answer")), "{meddling}");
    }
    let nodes = Nodes::new().await;
    let (one, other) = (nodes.completed("one").await, nodes.completed("other").await);
    held(nodes.b.claim(duplicate(&one)).await);
    let looked = nodes.copies.look(one.identity.id()).await.expect("Redis answers");
    let copy = looked.copy.expect("a copy");
    assert!(nodes.copies.put(other.identity.id(), looked.at, copy, Duration::from_mins(1)).await.expect("put"));
    assert!(nodes.asks(nodes.b.claim(duplicate(&other))).await.0);
}

/// Of what may run again, and of what nobody can tell, there are no copies.
#[tokio::test]
async fn only_what_runs_and_what_is_completed_is_copied() {
    let nodes = Nodes::new().await;
    for outcome in [samples::failed(), samples::written_off()] {
        let claim = nodes.claimed(&format!("{:?}", outcome.event)).await;
        let outcome: Outcome = outcome;
        nodes.a.record(claim.identity.id(), claim.token, outcome).await.expect("recorded");
        held(nodes.b.claim(duplicate(&claim)).await);
        assert_eq!(nodes.kind(claim.identity.id()).await, None);
    }
    let lapsed = nodes.claimed("lapsed").await;
    nodes.a.retire(lapsed.owner).await.expect("retired");
    held(nodes.b.claim(duplicate(&lapsed)).await);
    assert_eq!(nodes.kind(lapsed.identity.id()).await, None);
}

/// A resolution is seen at once, on every node that reaches Redis.
#[tokio::test]
async fn a_resolved_record_is_answered_as_resolved() {
    let nodes = Nodes::new().await;
    let claim = nodes.claimed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    nodes.durable.retire(claim.owner).await.expect("retired");
    let resolution = Resolution::Completed { response: samples::response("by hand"), token: samples::token() };
    assert_eq!(nodes.a.resolve(claim.identity.id(), resolution).await.expect("resolved"), Resolved::Done);
    assert_eq!(held(nodes.b.claim(duplicate(&claim)).await).response, Some(samples::response("by hand")));
}

/// FLUSHALL while operations run: the durable store is asked, and grants nothing twice.
#[tokio::test]
async fn a_flush_costs_a_question() {
    let server = RedisServer::start(RedisRelease::Redis7).expect("Redis 7 starts");
    let nodes = Nodes::at(&server.url(), &server.url()).await;
    let (running, completed) = (nodes.claimed("running").await, nodes.completed("completed").await);
    for claim in [&running, &completed] {
        held(nodes.b.claim(duplicate(claim)).await);
        server.command(&["FLUSHALL"]).expect("flushed");
        let (asked, found) = nodes.asks(nodes.b.claim(duplicate(claim))).await;
        held(found);
        assert!(asked);
    }
}

/// A full server keeps nothing, and a purge still takes away what it has.
#[tokio::test]
async fn a_full_redis_costs_questions() {
    let server = RedisServer::start(RedisRelease::Redis7).expect("Redis 7 starts");
    let nodes = Nodes::at(&server.url(), &server.url()).await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    server.command(&["CONFIG", "SET", "maxmemory", "1"]).expect("set");
    let other = nodes.completed("other").await;
    held(nodes.b.claim(duplicate(&other)).await);
    assert_eq!(nodes.kind(other.identity.id()).await, None);
    assert!(!nodes.asks(nodes.b.claim(duplicate(&claim))).await.0, "it answers what it has");
    assert_eq!(nodes.a.purge(claim.identity.id()).await.expect("purged"), Purged::Done);
    assert_eq!(granted(&nodes.b.claim(duplicate(&claim)).await), 1);
}

/// A Redis that hangs: calls go on without it, and with it once it answers again.
#[tokio::test]
async fn a_redis_that_hangs_is_left_alone() {
    let server = RedisServer::start(RedisRelease::Redis7).expect("Redis 7 starts");
    let nodes = Nodes::in_space(&key_prefix(), [Patience::default(); 2], &server.url(), &server.url()).await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    server.pause(true).expect("paused");
    for _ in 0..100 {
        held(nodes.b.claim(duplicate(&claim)).await);
    }
    assert!(matches!(nodes.a.claim(duplicate(&claim)).await, Ok(Claimed::Held(_))));
    server.pause(false).expect("goes on");
    until("Redis to answer again", async || {
        let (asked, _) = nodes.asks(nodes.b.claim(duplicate(&claim))).await;
        (!asked).then_some(())
    })
    .await;
}

/// Two durable stores on one Redis, each in a space of its own.
#[tokio::test]
async fn spaces_never_meet() {
    let nodes = Nodes::new().await;
    let other = Nodes::in_space(&format!("{}:more", nodes.space), [PATIENT; 2], &REDIS_7.url(), &REDIS_7.url()).await;
    let claim = nodes.completed("k").await;
    held(nodes.b.claim(duplicate(&claim)).await);
    assert_eq!(granted(&other.b.claim(duplicate(&claim)).await), 1);
}
