//! Runs the checks in order.
//!
//! Each check returns `Ok` with a description of its evidence if it passes, and `Err` with any other
//! verdict. Each uses its own keys, so that a fault found by one check does not affect another.

mod concurrent;
mod credentials;
mod disconnect;
mod key_reused;
mod paths;
mod replay;
mod scope;

use http::HeaderName;
use tokio::time::{Instant, timeout_at};

use crate::client::Response;
use crate::report::{Check, Finding, Status, Verdict};
use crate::session::{MAX_DURATION, Session};

type Outcome = Result<String, Verdict>;

pub(crate) async fn run(session: &mut Session<'_>) -> Vec<Finding> {
    let deadline = Instant::now() + MAX_DURATION;
    let controls = until(deadline, async { Ok([session.execute().await?, session.execute().await?]) }).await;
    let controls = match controls {
        Ok(controls) => controls,
        Err(verdict) => {
            let not_run = Verdict::not_run("it needs a request that succeeds");
            let verdict = |check| if check == Check::Replay { verdict.clone() } else { not_run.clone() };
            return Check::ALL.map(|check| Finding::new(check, verdict(check))).into();
        }
    };
    let mut findings: Vec<Finding> = Vec::new();
    for check in Check::ALL {
        let status = |check| findings.iter().find(|finding| finding.check == check).map(|finding| finding.status);
        let replays = status(Check::Replay) == Some(Status::Pass);
        let has_race = status(Check::Concurrent) == Some(Status::Fail);
        let outcome = until(deadline, async {
            match check {
                Check::KeyReused | Check::ScopeIsolation | Check::Credentials | Check::PathSpellings
                    if session.template.is_webhook() =>
                {
                    Err(Verdict::Skipped(
                        "A webhook route identifies a delivery only by its ID and its exact URL.".to_owned(),
                    ))
                }
                Check::Replay => replay::check(session, &controls).await,
                Check::KeyReused => key_reused::check(session).await,
                Check::Concurrent if !session.evidence.is_empty() => concurrent::check(session, replays).await,
                Check::Disconnect if replays && has_race => Err(Verdict::not_run(
                    "a retry after a disconnect is a concurrent duplicate, and the server executes concurrent \
                     duplicates again",
                )),
                // A server that replays nothing would pass most of the other checks.
                Check::ScopeIsolation if replays => scope::check(session).await,
                Check::Disconnect if replays => disconnect::check(session).await,
                Check::PathSpellings if replays => paths::check(session).await,
                Check::Credentials if replays => credentials::check(session).await,
                _ => Err(Verdict::not_run("it needs the replay check to pass")),
            }
        });
        findings.push(Finding::new(check, outcome.await.map_or_else(|verdict| verdict, Verdict::Pass)));
    }
    findings
}

/// Runs a step unless the run is out of time.
async fn until<T>(deadline: Instant, step: impl Future<Output = Result<T, Verdict>>) -> Result<T, Verdict> {
    if Instant::now() < deadline
        && let Ok(result) = timeout_at(deadline, Box::pin(step)).await
    {
        return result;
    }
    Err(Verdict::inconclusive("The run reached its time limit.", "Use a request that the API handles faster."))
}

/// Returns the advice for a second execution, which is `general` unless the request is a webhook.
fn second_execution_fix(session: &Session<'_>, general: &'static str) -> &'static str {
    const WEBHOOK: &str = "With oncekey, the handler must add `Oncekey-Outcome: completed` to its 2xx, after it has \
        verified the sender. Also check that a route matches the URL, is not in shadow mode, and reads its key from \
        the header that --key-header names. Without oncekey, claim the event's ID atomically before handling it.";
    if session.template.is_webhook() { WEBHOOK } else { general }
}

/// The verdict for a response that is evidence neither for nor against the server.
fn unexpected(request: &str, response: &Response) -> Verdict {
    Verdict::inconclusive(
        format!("{request} got {response}, which does not show whether it was executed."),
        "Look for that request in the server's log, and run verify again.",
    )
}

fn list_names<'a>(names: impl IntoIterator<Item = &'a HeaderName>) -> String {
    names.into_iter().map(HeaderName::as_str).collect::<Vec<_>>().join(", ")
}
