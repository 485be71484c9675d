//! Checks that a client which disconnects during an execution can retry safely.
//!
//! The interrupted request has no response, so the evidence is indirect. It was executed once if the
//! retry is recognizably a replay. It was executed twice if sequential IDs skip a number.
//!
//! Even a faulty server sends a replay if the disconnect comes just after the handler has finished. The
//! check therefore passes only when the safe rounds outnumber the suspicious ones.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};

use super::{Outcome, unexpected};
use crate::evidence::Observation;
use crate::fields::quote;
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

const MAX_ROUNDS: usize = 6;
/// Other clients also consume IDs, so a failure needs the same gap this many times.
const REQUIRED_GAPS: usize = 3;
/// If executions take at least this long, a response in a quarter of the time is a replay.
const SLOW_EXECUTION: Duration = Duration::from_millis(100);
/// After this long, the server has presumably started to handle a request.
const START_TIME: Duration = Duration::from_millis(10);

const SLOWER_REQUEST_ADVICE: &str = "Use a request that takes longer, or add a delay to the handler.";
const FINISH_ADVICE: &str = "Finish the handler after a disconnect, store its response, and mark the replay with a header \
    such as `Idempotent-Replayed`. With oncekey on axum, add the middleware `finish_after_disconnect` to the route.";

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let mut counter = Counter::start(session).await?;
    let mut delay = session.fastest_execution / 2;
    let mut was_interrupted = false;
    let (mut safe_rounds, mut suspicious_rounds, mut gaps) = (0, 0, 0);
    for _ in 0..MAX_ROUNDS {
        let request = session.template.request();
        if let Some(response) = send_and_disconnect(session, &request, delay).await? {
            counter.record(&response);
            delay /= 2;
            continue;
        }
        was_interrupted = true;
        let retry = retry(session, &request).await?;
        let is_instant = !session.is_async
            && session.fastest_execution >= SLOW_EXECUTION
            && retry.response.server_time < session.fastest_execution / 4;
        let is_replay = session.evidence.is_marked(&retry) || (is_instant && !session.evidence.marks_replays);
        let had_started = retry.was_in_progress || delay >= START_TIME;
        let executions = if is_replay {
            counter.record(&retry);
            Some(1)
        } else {
            counter.count_executions(session, &retry).await?
        };
        match executions {
            Some(1) if is_replay || (had_started && !session.evidence.marks_replays) => safe_rounds += 1,
            Some(2) => {
                gaps += 1;
                suspicious_rounds += 1;
            }
            None if had_started => suspicious_rounds += 1,
            // The server may have dropped the request before it started, so disconnect later.
            _ => delay = (delay + session.fastest_execution) / 2,
        }
        if safe_rounds > suspicious_rounds {
            return Ok(if is_replay {
                "The client disconnected before the response, and its retry got a replay.".to_owned()
            } else {
                format!(
                    "The client disconnected before the response and retried, and {} advanced only once.",
                    counter.name()
                )
            });
        }
        if gaps == REQUIRED_GAPS {
            return judge_gap(session, &counter, &retry).await;
        }
    }
    Err(if !was_interrupted {
        Verdict::inconclusive("The server always responded before verify could disconnect.", SLOWER_REQUEST_ADVICE)
    } else if session.fastest_execution < SLOW_EXECUTION {
        Verdict::inconclusive(
            "The retry after a disconnect succeeded, but nothing shows whether the first request was also executed.",
            "Use a request that takes longer, and finish the handler after a disconnect. With oncekey on axum, add the \
             middleware `finish_after_disconnect` to the route.",
        )
    } else {
        Verdict::inconclusive(
            "The retry after a disconnect succeeded, but was not recognizable as a replay. That is safe only if \
             the server finished and stored the first execution, or rolled it back.",
            FINISH_ADVICE,
        )
    })
}

/// Sends a request and disconnects after `delay`. Returns the response if it arrived first.
async fn send_and_disconnect(
    session: &mut Session<'_>,
    request: &Request,
    delay: Duration,
) -> Result<Option<Observation>, Verdict> {
    let connection = session.connect().await?;
    let mut exchange = session.start(connection, request);
    if delay < Duration::from_millis(2) {
        // Tokio's timer rounds up to whole milliseconds, which is longer than a fast execution.
        std::thread::sleep(delay);
    } else {
        tokio::time::sleep(delay).await;
    }
    if !exchange.has_responded().await {
        return Ok(None);
    }
    let result = exchange.finish().await;
    session.observe(request, result).map(Some)
}

/// Retries the interrupted request and requires a result.
async fn retry(session: &mut Session<'_>, request: &Request) -> Result<Observation, Verdict> {
    let retry = session.retry(request).await?;
    let response = &retry.response;
    if session.is_result(response) {
        Ok(retry)
    } else if session.is_in_progress(response) && !session.is_async {
        Err(Verdict::fail(
            format!(
                "After a disconnect, retries still got {response} {:.0?} later, long after the request should have \
                 finished.",
                session.retry_limit()
            ),
            "A client that times out cannot learn the result. If it gives up and uses a new key, it may repeat the \
             operation.",
            "Finish the handler and store its response even if the client has disconnected.",
        ))
    } else {
        Err(unexpected("The retry after a disconnect", response))
    }
}

/// Reports a second execution, unless the API shows that the skipped ID was rolled back.
async fn judge_gap(session: &mut Session<'_>, counter: &Counter, retry: &Observation) -> Outcome {
    let id = counter.position.as_ref().and_then(|position| retry.value(position)?.parse::<u64>().ok());
    if let Some(id) = id
        && read(session, id).await?.is_success()
        && read(session, id - 1).await? == StatusCode::NOT_FOUND
    {
        return Ok("The server rolled the interrupted request back, and executed the retry.".to_owned());
    }
    Err(Verdict::fail(
        format!(
            "The handler ran for both an interrupted request and its retry: {} skipped a number in {REQUIRED_GAPS} \
             attempts.",
            counter.name()
        ),
        "A client that times out and retries repeats every effect that the server did not roll back.",
        FINISH_ADVICE,
    ))
}

/// Returns the status of `GET PATH/ID`.
async fn read(session: &mut Session<'_>, id: u64) -> Result<StatusCode, Verdict> {
    let request = session.template.request();
    let path = format!("{}/{id}", request.path.trim_end_matches('/'));
    Ok(session.send(&Request { method: Method::GET, path, body: Bytes::new(), ..request }).await?.response.status)
}

/// Counts executions by watching a sequential ID.
struct Counter {
    /// `None` if the API has no such ID, or if it has advanced unpredictably.
    position: Option<String>,
    latest: Option<u64>,
}

impl Counter {
    async fn start(session: &mut Session<'_>) -> Result<Self, Verdict> {
        let mut counter = Self { position: session.evidence.counter.clone(), latest: None };
        if counter.position.is_some() {
            counter.record(&session.execute().await?.1);
        }
        Ok(counter)
    }

    fn name(&self) -> String {
        quote(self.position.as_deref().unwrap_or_default())
    }

    fn number(&self, observation: &Observation) -> Option<u64> {
        observation.number(self.position.as_ref()?)
    }

    fn record(&mut self, observation: &Observation) {
        self.latest = self.number(observation);
    }

    /// Executes another operation, and returns how many executions preceded it since the last recorded one.
    async fn count_executions(
        &mut self,
        session: &mut Session<'_>,
        retry: &Observation,
    ) -> Result<Option<u64>, Verdict> {
        let (Some(before), Some(retried)) = (self.latest, self.number(retry)) else { return Ok(None) };
        self.record(&session.execute().await?.1);
        let executions = retried.checked_sub(before).filter(|count| matches!(count, 1 | 2));
        if executions.is_none() || self.latest != retried.checked_add(1) {
            self.position = None;
            return Ok(None);
        }
        Ok(executions)
    }
}
