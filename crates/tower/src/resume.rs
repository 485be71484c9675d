//! Rebuilds engine calls from queued requests.

use std::sync::Arc;

use bytes::Bytes;
use http::{Request, Response};
use http_body::Body;
use oncekey_engine::{Call, ResumeFn};
use oncekey_store::ReservedOperation;
use tower::Service;

use crate::async_mode::decode_request;
use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::context::RequestContext;
use crate::layer::{Idempotency, Shared};
use crate::request::{KeyedRequest, forwarded_key_headers};
use crate::request_body::BufferedBody;
use crate::spans::RequestSpan;

impl<S, R> Idempotency<S>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    /// Returns the callback for [`Engine::spawn_workers`](oncekey_engine::Engine::spawn_workers).
    /// It runs queued operations on the inner service with this layer's routes.
    pub fn resume(&self) -> ResumeFn<Response<ResponseBody>> {
        let (shared, inner) = (Arc::clone(&self.shared), self.inner.clone());
        Arc::new(move |reserved| resume(&shared, inner.clone(), reserved))
    }
}

fn resume<S, R>(
    shared: &Arc<Shared>,
    inner: S,
    reserved: &ReservedOperation,
) -> Result<Call<Response<ResponseBody>>, String>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    let record = &reserved.snapshot.record;
    if *record.identity.namespace() != shared.namespace {
        return Err(format!("the operation belongs to namespace `{}`", record.identity.namespace().as_str()));
    }
    let (head, body) = decode_request(&reserved.request).ok_or("the queued request has an unsupported format")?;
    let route_index =
        shared.routes.find(&head.method, head.uri.path()).ok_or("the queued request no longer matches a route")?;
    let rules = &shared.routes.get(route_index).rules;
    let forwarded = forwarded_key_headers(&rules.forward_key_as, &record.identity);
    let body = BufferedBody { bytes: body, permit: None };
    let request = Arc::new(KeyedRequest { head, body, max_decoded: rules.max_request, forwarded });
    let context = RequestContext { shared: Arc::clone(shared), route_index, is_grpc: false, span: RequestSpan::none() };
    let (waited, execution_timer) = context.metrics().stopwatches();
    let call =
        context.build_call(inner, request, record.identity.clone(), record.fingerprint.clone(), &execution_timer);
    Ok(Call { wait_timer: waited, ..call })
}
