//! Operations that were accepted to be executed later, on two gateways of which one is killed again and again (L2, L4, L5):
//! none is lost, none runs twice, and retries and polls agree.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Answer, Call, Client, answered};
use tokio::time::{sleep, timeout};

use super::history::{SCOPE, request};
use super::site::{Gateway, Plan, Site};
use crate::server::{Variant, database, redis, tiers};

/// Operations of one scenario. A thousand take some minutes: `ONCEKEYTEST_ACCEPTED=1000`.
fn operations() -> usize {
    #[expect(clippy::disallowed_methods, reason = "a switch of this test's own")]
    let stated = std::env::var("ONCEKEYTEST_ACCEPTED");
    stated.ok().and_then(|count| count.parse().ok()).unwrap_or(120)
}

/// Between two kills.
const PAUSE: Duration = Duration::from_millis(900);

/// How operations ended.
#[derive(Debug, Default)]
struct Tally {
    completed: usize,
    unknown: usize,
    kills: usize,
}

/// Asks either gateway until one answers.
async fn ask(fronts: [SocketAddr; 2], call: &Call) -> Result<Answer, String> {
    let mut turns = fronts.into_iter().cycle();
    let ask = || {
        let client = turns.next().map(Client::new);
        async move {
            let answer = timeout(Duration::from_secs(10), client?.call(call)).await.ok()?.ok()?;
            (answer.status.as_u16() != 503).then_some(answer)
        }
    };
    answered(ask).await.ok_or_else(|| format!("nobody answers {call:?}"))
}

/// Accepts operations while one of two gateways is killed again and again, and follows each to its end.
async fn run(site: &Site, on_unknown: &str, breaking: &str) -> Result<Tally, String> {
    let plan = site.gateway().set("async", "allowed").set("on_unknown", on_unknown).breaking(breaking);
    // What is gone is noticed by sweeping, too.
    let plan = plan.set("sweep_every", "1s").set("async_workers", "8").set("max_attempts", "100");
    let gateways = [plan.start().await, plan.start().await];
    let fronts = [gateways[0].front, gateways[1].front];
    let keys: Vec<_> = (0..operations()).map(|number| format!("k-{number}")).collect();
    let done = AtomicBool::new(false);
    let (kills, ids) = tokio::join!(kill_again_and_again(&plan, gateways, &done), async {
        let ids = stream::iter(&keys).map(|key| accept(fronts, key)).buffer_unordered(16).collect::<Vec<_>>().await;
        done.store(true, Ordering::Release);
        ids.into_iter().collect::<Result<BTreeMap<_, _>, _>>()
    });
    let (kills, _gateways) = kills;
    let mut tally = Tally { kills, ..Tally::default() };
    let ends = join_all(ids?.iter().map(|(key, id)| follow(site, fronts, (key, id), on_unknown))).await;
    for completed in ends {
        if completed? { tally.completed += 1 } else { tally.unknown += 1 }
    }
    Ok(tally)
}

/// Kills one of them and starts it again, until it is done and three times more.
async fn kill_again_and_again(plan: &Plan, mut gateways: [Gateway; 2], done: &AtomicBool) -> (usize, [Gateway; 2]) {
    let (mut kills, mut left) = (0, 3);
    while left > 0 {
        sleep(PAUSE).await;
        left -= usize::from(done.load(Ordering::Acquire));
        // Neither is spared, and nobody knows when it is hit.
        let victim = &mut gateways[kills % 2];
        victim.process.kill9().await.expect("killed");
        *victim = plan.start_again(victim).await;
        kills += 1;
    }
    (kills, gateways)
}

/// Has an operation accepted, however often its client has to ask; gives its id.
async fn accept(fronts: [SocketAddr; 2], key: &str) -> Result<(String, String), String> {
    let call = request(key, &[("prefer", "respond-async"), ("x-test-delay-ms", "60")]);
    let answer = ask(fronts, &call).await?;
    let id = answer.header("oncekey-operation-id").ok_or_else(|| format!("{key}: no id in {answer:?}"))?;
    match answer.status.as_u16() {
        202 | 201 | 504 => Ok((key.to_owned(), id.to_owned())),
        other => Err(format!("{key} was answered {other}")),
    }
}

/// Follows an operation to its end, by polls and by retries: true if it is completed, false if nobody can tell.
async fn follow(
    site: &Site,
    fronts: [SocketAddr; 2],
    (key, id): (&str, &str),
    on_unknown: &str,
) -> Result<bool, String> {
    let look = Call::get(format!("/oncekey/operations/{id}")).scope(SCOPE);
    let ended = async || match ask(fronts, &look).await {
        Err(why) => Some(Err(why)),
        Ok(state) if state.status.as_u16() != 200 => {
            Some(Err(format!("{key} was accepted and is lost: {}", state.status)))
        }
        Ok(state) => {
            let status = state.json()["status"].as_str().unwrap_or_default().to_owned();
            // Under `retry` it is unknown only until somebody takes it over.
            (status != "processing" && (status != "unknown" || on_unknown == "hold")).then_some(Ok(status))
        }
    };
    let mut was_silent = false;
    loop {
        let state = answered(ended).await.ok_or_else(|| format!("{key} was accepted and never ends"))??;
        let (runs, effects) = (site.upstream.executions(SCOPE, key), site.upstream.effects(SCOPE, key));
        let retried = ask(fronts, &request(key, &[("prefer", "respond-async")])).await?;
        match (state.as_str(), retried.status.as_u16()) {
            ("completed", 201) if effects == 1 && retried.is_replay() => return Ok(true),
            ("unknown", 504) if runs <= 1 => return Ok(false),
            // A gateway that a busy machine kept silent counted as dead, and then told the outcome (E4).
            ("unknown", 201) if !was_silent => was_silent = true,
            (state, status) => {
                let told = format!("{key} is {state}, its retry got {status}");
                return Err(format!("{told}; executed {runs} times, {effects} effects"));
            }
        }
    }
}

/// Under `hold` every operation is executed at most once; what was executing when its gateway died is unknown.
async fn held(site: Site) {
    let tally = run(&site, "hold", "").await.unwrap_or_else(|why| panic!("{why}"));
    assert_eq!(tally.completed + tally.unknown, operations(), "{tally:?}");
    assert_eq!(site.upstream.total() as usize, site.upstream.arrivals().len());
    assert!(tally.kills >= 3 && tally.completed > operations() / 2, "{tally:?}");
}

#[tokio::test]
async fn accepted_work_survives_kills_on_sqlite() {
    held(Site::new().await).await;
}

#[tokio::test]
async fn accepted_work_survives_kills_on_postgres() {
    held(Site::on_store(POSTGRES_15.url(&database().await)).await).await;
}

#[tokio::test]
async fn accepted_work_survives_kills_on_redis() {
    held(Site::on_store(redis(Variant::Redis).await).await).await;
}

#[tokio::test]
async fn accepted_work_survives_kills_behind_redis() {
    held(Site::on_store(tiers(Variant::Valkey).await).await).await;
}

/// An upstream that is idempotent itself may be asked again, and then nothing stays unknown.
#[tokio::test]
async fn under_retry_all_accepted_work_completes() {
    let site = Site::idempotent().await;
    let tally = run(&site, "retry", "").await.unwrap_or_else(|why| panic!("{why}"));
    assert_eq!((tally.completed, tally.unknown), (operations(), 0), "{tally:?}");
}

#[tokio::test]
async fn control_work_that_is_accepted_before_it_is_kept_is_caught() {
    let why = run(&Site::new().await, "hold", "accept_unkept").await.expect_err("it is caught");
    assert!(why.contains("was accepted and is lost"), "caught, but of something else: {why}");
}
