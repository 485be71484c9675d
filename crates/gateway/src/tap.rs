//! Adapts the layer's request events to the admin API's tap stream.

use futures_util::StreamExt as _;
use futures_util::stream::unfold;
use oncekey_admin::tap::{
    AttemptSummary, Durations, RequestSummary, TapError, TapEvent, TapFilter, TapLine, TapSource,
};
use oncekey_admin::view::IdentityView;
use oncekey_core::{OwnerId, State};
use oncekey_tower::tap::{self, RequestEvent, TapMessage, Taps};

/// Returns a tap source that labels its events with `node`.
pub(crate) fn source(taps: Taps, node: OwnerId) -> TapSource {
    let open = move |filter: TapFilter| {
        let tap = taps.open(move |event| matches_filter(&filter, event)).map_err(to_admin_error)?;
        let messages = unfold(tap, async |mut tap| Some((tap.next().await?, tap)));
        Ok(messages.map(move |message| to_line(message, node)).boxed())
    };
    TapSource { outcomes: oncekey_tower::outcomes().collect(), open: Box::new(open) }
}

fn to_admin_error(error: tap::TapError) -> TapError {
    match error {
        tap::TapError::TooMany(max) => TapError::TooMany(max),
        tap::TapError::ShuttingDown => TapError::ShuttingDown,
    }
}

fn matches_filter(filter: &TapFilter, event: &RequestEvent) -> bool {
    let TapFilter { route, outcomes, method, scope, key, id } = filter;
    let identity = event.identity.as_ref();
    let matches = |expected: &Option<String>, actual: Option<&str>| {
        expected.as_deref().is_none_or(|expected| actual == Some(expected))
    };
    (outcomes.is_empty() || outcomes.contains(&event.outcome))
        && matches(route, Some(&event.route))
        && matches(method, Some(event.method.as_str()))
        && matches(scope, identity.map(|identity| identity.scope().value()))
        && matches(key, identity.map(|identity| identity.key().as_str()))
        && id.is_none_or(|id| identity.is_some_and(|identity| identity.id() == id))
}

fn to_line(message: TapMessage, node: OwnerId) -> TapLine {
    let event = match message {
        TapMessage::Skipped(skipped) => return TapLine::Skipped { skipped },
        TapMessage::Event(event) => *event,
    };
    let RequestEvent { at, route, outcome, method, path, identity, response, execution: attempt, timings: times } =
        event;
    TapLine::Event(Box::new(TapEvent {
        time: at.to_string(),
        node: node.to_string(),
        request: RequestSummary {
            route,
            outcome: outcome.to_owned(),
            method: method.to_string(),
            path,
            status: response.status.map(|status| status.as_u16()),
            problem: response.problem.map(|code| code.as_str().to_owned()),
        },
        identity: identity.as_ref().map(IdentityView::new),
        execution: AttemptSummary {
            attempt: attempt.map(|attempt| attempt.attempt),
            previous_state: attempt.and_then(|attempt| attempt.previous_state).map(State::name).map(str::to_owned),
        },
        durations: Durations::new(times.total, times.waited, times.executed),
    }))
}
