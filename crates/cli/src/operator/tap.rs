//! The `oncekey tap` command, which shows requests as a gateway handles them.
//!
//! The gateway streams one line of JSON per request from `GET /api/tap` on its admin listener.

use std::time::Duration;

use oncekey_admin::tap::{KEEPALIVE_INTERVAL, TapEvent, TapLine};
use oncekey_config::Secret;
use reqwest::{Response, StatusCode, Url};
use serde::Deserialize;

use super::admin_client::{client_builder, root_cause};
use crate::console::{Console, escape};
use crate::exit::CliError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The gateway counts as unresponsive after this many keepalive intervals without data.
const MAX_MISSED_KEEPALIVES: u32 = 3;

const MAX_LINE_BYTES: usize = 1024 * 1024;

/// Prints request events from an admin listener until stdout is closed or the gateway disconnects.
pub(crate) async fn tap(
    listener: &Url,
    token: Option<Secret>,
    query: &[(&str, String)],
    console: &mut Console<'_>,
) -> Result<(), CliError> {
    let mut response = connect(listener, token, query).await?;
    console.note(&format!("Streaming requests from {listener}; press Ctrl-C to stop."));
    let mut buffer = Vec::new();
    loop {
        match response.chunk().await {
            Ok(Some(chunk)) => buffer.extend_from_slice(&chunk),
            Ok(None) => return Err(CliError::unavailable(format_args!("the gateway at {listener} has shut down"))),
            Err(error) if error.is_timeout() => {
                return Err(CliError::unavailable(format_args!("the gateway at {listener} stopped responding")));
            }
            Err(error) => {
                let reason = error.without_url();
                return Err(CliError::unavailable(format_args!(
                    "lost the connection to the gateway at {listener}: {reason}"
                )));
            }
        }
        while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
            let line: Vec<_> = buffer.drain(..=end).collect();
            if !print_line(&line, console)? {
                return Ok(());
            }
        }
        if buffer.len() > MAX_LINE_BYTES {
            return Err(CliError::failed(format_args!("{listener} sent an oversized tap event")));
        }
    }
}

async fn connect(listener: &Url, token: Option<Secret>, query: &[(&str, String)]) -> Result<Response, CliError> {
    let mut url = listener.join("/api/tap").map_err(CliError::usage)?;
    if !query.is_empty() {
        url.query_pairs_mut().extend_pairs(query);
    }
    let client = client_builder(&url)?
        .connect_timeout(CONNECT_TIMEOUT)
        .read_timeout(KEEPALIVE_INTERVAL * MAX_MISSED_KEEPALIVES)
        .build()
        .map_err(CliError::failed)?;
    let mut request = client.get(url);
    if let Some(token) = token {
        request = request.bearer_auth(token.expose());
    }
    let response = request.send().await.map_err(|error| {
        let error = error.without_url();
        CliError::unavailable(format_args!("cannot connect to the gateway at {listener}: {}", root_cause(&error)))
    })?;
    if response.status() == StatusCode::OK { Ok(response) } else { Err(response_error(response, listener).await) }
}

#[derive(Deserialize)]
struct ErrorBody {
    detail: String,
}

/// Converts an error response into an error with a suitable exit status.
async fn response_error(response: Response, listener: &Url) -> CliError {
    let status = response.status();
    let detail = response.bytes().await.ok().and_then(|body| serde_json::from_slice::<ErrorBody>(&body).ok());
    let detail = detail.map_or_else(|| format!("HTTP {}", status.as_u16()), |error| escape(&error.detail));
    let message = format!("{listener}: {detail}");
    match status {
        StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => CliError::usage(message),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => CliError::unavailable(message),
        _ => CliError::failed(message),
    }
}

/// Prints one line of the stream. Returns `false` if stdout is closed. JSON is passed through
/// verbatim to preserve fields added by newer gateways.
fn print_line(line: &[u8], console: &mut Console<'_>) -> Result<bool, CliError> {
    let parsed: TapLine = serde_json::from_slice(line)
        .map_err(|error| CliError::failed(format_args!("the gateway sent an invalid tap event: {error}")))?;
    match parsed {
        // An idle stream sends this line as a keepalive.
        TapLine::Skipped { skipped: 0 } => Ok(true),
        _ if console.json => console.print(&String::from_utf8_lossy(line)),
        TapLine::Skipped { skipped } => {
            console.print(&format!("… {skipped} events dropped because the reader is too slow\n"))
        }
        TapLine::Event(event) => console.print(&format_event(&event)),
    }
}

/// Formats an event as one line. Client-controlled values come last so that they cannot misalign the others.
fn format_event(event: &TapEvent) -> String {
    let TapEvent { time, request, identity, execution, durations, node: _ } = event;
    let status = request.status.map_or_else(|| "-".to_owned(), |status| status.to_string());
    let mut notes = vec![format!("{:.1} ms", durations.total_ms)];
    if durations.waited_ms > 0.0 {
        notes.push(format!("waited {:.1} ms", durations.waited_ms));
    }
    if durations.executed_ms > 0.0 {
        notes.push(format!("executed {:.1} ms", durations.executed_ms));
    }
    if let (Some(attempt), Some(previous)) = (execution.attempt, &execution.previous_state) {
        notes.push(format!("attempt {attempt} after {previous}"));
    }
    notes.extend(request.problem.clone());
    let target = identity.as_ref().map_or_else(
        || escape(&request.path),
        |identity| {
            let [path, scope, key] = [&request.path, &identity.scope, &identity.key].map(|text| escape(text));
            format!("{path}  {}  {scope}  {key}", identity.id)
        },
    );
    let [time, outcome, method] = [time, &request.outcome, &request.method].map(|text| escape(text));
    format!("{time}  {outcome:<11} {status:>3}  {}  {method} {target}\n", notes.join(", "))
}
