//! Forwards keyed requests without a claim while the store is unavailable
//! (`on_store_error = "open"`, protocol rule D1).

use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use http_body::Body;
use oncekey_core::policy::Timing;
use oncekey_core::problem::{Code, Problem};
use oncekey_core::response::{retain, strip_hop_by_hop, strip_reserved};
use oncekey_engine::{FailOpenResult, NotExecuted};
use tower::Service;

use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::execute::{Executor, error_chain, wait_ready};
use crate::key::SentKey;
use crate::request::KeyedRequest;
use crate::responses;
use crate::trailers;

/// Marks the response to a request that failed open. The value gives the reason.
const UNGUARDED: HeaderName = HeaderName::from_static("oncekey-unguarded");

impl<S> Executor<S> {
    /// Sends the request once and streams the response.
    pub(crate) async fn forward<R>(
        self: Arc<Self>,
        request: Arc<KeyedRequest>,
        timing: Timing,
    ) -> FailOpenResult<Response<ResponseBody>>
    where
        S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + 'static,
        S::Future: Send,
        S::Error: Into<BodyError>,
        R: Body<Data = Bytes> + Send + 'static,
        R::Error: Into<BodyError>,
    {
        let mut service = self.service.lock().clone();
        if let Err(proof) = wait_ready(&mut service, &timing).await {
            return FailOpenResult::NotExecuted(proof);
        }
        let response = match service.call(request.build_fail_open()).await {
            Ok(response) => response,
            Err(error) => {
                let error = error.into();
                return match NotExecuted::find(&*error) {
                    Some(proof) => FailOpenResult::NotExecuted(proof.clone()),
                    None => FailOpenResult::Ambiguous(error_chain(&*error)),
                };
            }
        };
        let (mut head, body) = response.into_parts();
        strip_hop_by_hop(&mut head.headers);
        strip_reserved(&mut head.headers, &self.key_header);
        let body = trailers::filter_body(body, self.key_header.clone());
        FailOpenResult::Responded(responses::original(head, ResponseBody::streaming(body)))
    }
}

/// Returns the problem for a request that got no response. It has no operation ID because there is no record.
pub(crate) fn problem(may_have_run: bool) -> Problem {
    if may_have_run {
        let detail = "The request may have taken effect but was not recorded because the store is unavailable; check \
             whether it did before retrying.";
        Problem::with_detail(Code::OutcomeUnknown, detail)
    } else {
        Problem::new(Code::UpstreamUnreachable)
    }
}

/// Removes `Oncekey-Unguarded` from an upstream response. Only oncekey may set it.
pub(crate) fn remove_marker(headers: &mut HeaderMap) {
    if headers.contains_key(UNGUARDED) {
        retain(headers, |name| name != UNGUARDED);
    }
}

/// Adds `Oncekey-Unguarded` and echoes the key.
pub(crate) fn add_marker(headers: &mut HeaderMap, sent: &SentKey) {
    headers.insert(sent.header.clone(), sent.value.clone());
    headers.insert(UNGUARDED, HeaderValue::from_static("store-unavailable"));
}
