//! Maps a handler's result to outcomes for the record, the caller and the waiters.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId, RecordedResponse};
use oncekey_store::Outcome;

use crate::single_flight::SharedOutcome;
use crate::{CallOutcome, ExecutionResult};

pub(crate) struct Completion<A> {
    pub(crate) outcome: Outcome,
    /// For the leader's caller.
    pub(crate) first: CallOutcome<A>,
    /// Reads the rest of a streamed response.
    pub(crate) rest: Option<BoxFuture<'static, ()>>,
    /// For the waiters.
    pub(crate) shared: SharedOutcome,
}

impl<A> Completion<A> {
    /// `recoverable` is whether the policy lets a retry resolve an unknown outcome.
    pub(crate) fn new(result: ExecutionResult<A>, id: RecordId, recoverable: bool) -> Self {
        let unknown = SharedOutcome::Unknown { recoverable };
        match result {
            ExecutionResult::Responded { first, response, class } => {
                Self::from_response((first, None), response, class, unknown)
            }
            ExecutionResult::Streaming { first, response, class, rest } => {
                Self::from_response((first, Some(rest)), response, class, unknown)
            }
            ExecutionResult::NotExecuted(proof) => {
                tracing::warn!(operation = %id, reason = %proof, "nothing was executed");
                let outcome = Outcome { event: Event::Fail, response: None };
                Self { outcome, first: CallOutcome::NotExecuted, rest: None, shared: SharedOutcome::NotExecuted }
            }
            ExecutionResult::Continuing { .. } => Self::new(
                ExecutionResult::Ambiguous("the handler returned `Continuing` twice".to_owned()),
                id,
                recoverable,
            ),
            ExecutionResult::Deferred(_) => {
                let reason = "the handler deferred its response outside a transaction";
                Self::new(ExecutionResult::Ambiguous(reason.to_owned()), id, recoverable)
            }
            ExecutionResult::Ambiguous(reason) => {
                tracing::error!(operation = %id, reason, "the outcome is unknown");
                let outcome = Outcome { event: Event::MarkUnknown, response: None };
                Self { outcome, first: unknown.clone().into(), rest: None, shared: unknown }
            }
        }
    }

    fn from_response(
        (first, rest): (A, Option<BoxFuture<'static, ()>>),
        response: RecordedResponse,
        class: ResponseClass,
        unknown: SharedOutcome,
    ) -> Self {
        let response = Arc::new(response);
        let retryable = class == ResponseClass::Failed;
        let recorded = SharedOutcome::Recorded { response: Arc::clone(&response), waited: true, retryable };
        let (event, stored, shared) = match class {
            ResponseClass::Completed | ResponseClass::Declined => (Event::Complete, Some(response), recorded),
            ResponseClass::Failed => (Event::Fail, Some(response), recorded),
            ResponseClass::Unknown => (Event::MarkUnknown, None, unknown),
        };
        let outcome = Outcome { event, response: stored };
        Self { outcome, first: CallOutcome::Executed { first, class }, rest, shared }
    }
}
