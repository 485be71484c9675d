//! The record of a step lasts as long as that of its resumable operation. A retry would otherwise repeat the step.

use crate::calls::{complete, operation_id};
use crate::fixture::{Shop, SqlClient, Target, test_each_target};
use crate::records::{Effect, State, is_time_of_call};

fn bind_call(step: &str, operation: &str) -> String {
    format!("oncekey._bind_step({}, {}, '240 hours')", operation_id(step), operation_id(operation))
}

impl SqlClient {
    /// Commits a step whose record does not expire by itself.
    async fn commit_step(&self, step: &str, operation: &str) {
        self.execute("BEGIN").await;
        let claim = self.granted(&format!("oncekey.claim('acc-1', '{step}', sha256('order'), '100 years')")).await;
        self.assert(&bind_call(step, operation)).await;
        self.execute(&format!("{}; COMMIT", complete(&claim))).await;
    }

    /// Brings the next check of every step closer, as if `time` had passed.
    async fn age_steps(&self, time: &str) {
        self.execute(&format!("UPDATE oncekey.idempotency_steps SET check_at = check_at - interval '{time}'")).await;
    }

    async fn assert_next_check(&self, step: &str, hours: u32) {
        let (hours_left, id) = ("round(date_part('epoch', check_at - now()) / 3600)", operation_id(step));
        self.assert(&format!("{hours_left} = {hours} FROM oncekey.idempotency_steps WHERE id = {id}")).await;
    }
}

test_each_target!(step_is_deleted_only_after_its_own_operation);
async fn step_is_deleted_only_after_its_own_operation(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    for operation in ["open", "ended"] {
        db.make(operation, State::Resumable).await;
        db.commit_step(&format!("{operation}-step"), operation).await;
    }
    db.age_steps("48 hours").await;
    db.assert("oncekey.sweep() = 0").await;

    for (operation, records_left) in [("ended", 2), ("open", 0)] {
        assert_eq!(db.claim(&format!("{operation}-step")).await, "completed");
        db.expire(operation).await;
        db.age_steps("48 hours").await;
        db.assert("oncekey.sweep() = 2").await;
        db.assert_rows(0, records_left).await;
    }
    db.assert("count(*) = 0 FROM oncekey.idempotency_steps").await;
}

#[tokio::test]
async fn step_of_an_operation_in_another_database_lasts_for_the_fallback_ttl() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.commit_order("unrelated").await;
    db.commit_step("step", "elsewhere").await;
    db.age_steps("239 hours").await;
    assert_eq!(db.effect("oncekey.sweep()").await.changes, "");
    db.age_steps("1 hour").await;
    assert_eq!(db.effect("oncekey.sweep()").await.changes, "step deleted");
}

#[tokio::test]
async fn step_is_checked_again_when_its_operation_could_first_have_expired() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (operation, state) in [("running", State::Resumed), ("open", State::Resumable), ("done", State::Completed)] {
        db.make(operation, state).await;
        db.commit_step(&format!("{operation}-step"), operation).await;
    }
    db.age_steps("40 hours").await;
    db.commit_step("recent-step", "open").await;
    db.age_steps("8 hours").await;
    db.pass("done", "45 hours").await;
    db.assert("oncekey.sweep() = 0").await;
    for (step, hours) in [("running-step", 48), ("open-step", 48), ("done-step", 3), ("recent-step", 40)] {
        db.assert_next_check(step, hours).await;
    }
}

#[tokio::test]
async fn step_that_runs_again_after_a_purge_gets_a_new_lifetime() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, sweeper) = (shop.connect().await, shop.connect().await);
    db.commit_step("step", "elsewhere").await;
    db.age_steps("240 hours").await;
    db.execute("DELETE FROM oncekey.idempotency_keys").await;

    db.execute("BEGIN").await;
    let claim = db.place_order("step").await;
    db.assert(&bind_call("step", "elsewhere")).await;
    assert_eq!(sweeper.effect("oncekey.sweep()").await.answer, "0", "the sweep skips the step without waiting");
    db.execute(&format!("{}; COMMIT", complete(&claim))).await;
    db.assert_next_check("step", 240).await;
}

/// A sweep deletes a bound record before its own expiry, so nobody else may bind it.
#[tokio::test]
async fn only_the_transaction_that_claimed_a_step_can_bind_it() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.commit_order("completed").await;
    db.lease("leased").await;
    db.execute("BEGIN").await;
    db.place_order("own").await;
    for step in ["completed", "leased", "absent"] {
        db.assert(&format!("NOT {}", bind_call(step, "operation"))).await;
    }
    db.assert("count(*) = 0 FROM oncekey.idempotency_steps").await;
}

#[tokio::test]
async fn steps_share_the_batch_of_a_sweep() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("expired", State::Expired).await;
    for step in ["c", "b", "a"] {
        db.commit_step(step, "elsewhere").await;
    }
    db.age_steps("240 hours").await;
    let Effect { answer, changes } = db.effect("oncekey.sweep(2)").await;
    assert_eq!((&*answer, &*changes), ("2", "c deleted, expired deleted"));
}

#[tokio::test]
async fn slow_transaction_does_not_shorten_the_fallback_ttl() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    db.place_order("step").await;
    db.assert(&bind_call("step", "elsewhere")).await;
    db.assert(&format!("{} FROM oncekey.idempotency_steps", is_time_of_call("check_at - interval '240 hours'"))).await;
}
