//! HTTP/1.1 request handling for the counting upstream.
//!
//! An execution is counted when a request arrives. Its effect, which stands for a database write, is
//! counted after the body is read.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::header::{CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue, TRAILER, UPGRADE};
use http::{HeaderMap, Request, Response, StatusCode};
use http_body::Frame;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Incoming;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;

use super::content::Content;
use super::script::{BodyKind, Framing, Script};
use super::state::{RecordedRequest, State};
use super::{Connection, raw, script};

type Body = UnsyncBoxBody<Bytes, Infallible>;

/// Counts a request and runs its script. An error makes hyper close the connection without writing more.
pub(super) async fn handle(connection: Arc<Connection>, mut request: Request<Incoming>) -> io::Result<Response<Body>> {
    let Connection { socket, state, upgrade } = &*connection;
    if request.headers().contains_key(UPGRADE) {
        *upgrade.lock() = Some(hyper::upgrade::on(&mut request));
    }
    let (head, body) = request.into_parts();
    let recorded = state.record(&head);
    if upgrade.lock().is_some() {
        return Ok(switch_protocols());
    }
    let script = match Script::parse(&head.method, &head.headers) {
        Ok(script) => script,
        Err(message) => return Ok(script_error(message)),
    };
    let received = receive(body, &script, state).await?;
    let recorded = state.take_effect(recorded);
    let content = Content::new(script.kind, &recorded, received);
    if let Some(gate) = &script.gates.response {
        state.wait_for_gate(gate).await;
    }
    tokio::time::sleep(script.delay).await;
    if let Some(status) = script.informational {
        socket.write_raw(format!("HTTP/1.1 {status} Interim\r\nX-Interim: yes\r\n\r\n").as_bytes()).await?;
    }
    let response = response_head(&script, &recorded, &content);
    if script.cut.is_some() || script.framing == Framing::Close {
        raw::write(socket, state, &script, &response, &content).await?;
        return Err(io::Error::other("connection closed by script"));
    }
    Ok(response.map(|()| response_body(script, content, Arc::clone(state))))
}

/// Reads the full request body. Returns it only if the script echoes it.
async fn receive(mut body: Incoming, script: &Script, state: &State) -> io::Result<Bytes> {
    let mut echoed = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(io::Error::other)?;
        if script.kind == BodyKind::Echo
            && let Ok(data) = frame.into_data()
        {
            echoed.extend_from_slice(&data);
        }
    }
    state.body_received();
    Ok(echoed.into())
}

/// Builds the response head. `raw` adds the framing for close-delimited and truncated responses.
pub(super) fn response_head(script: &Script, recorded: &RecordedRequest, content: &Content) -> Response<()> {
    let mut response = Response::new(());
    *response.status_mut() = script.status;
    let headers = response.headers_mut();
    headers.insert("x-serial", recorded.serial.into());
    if let Some(media_type) = content.media_type()
        && script.headers.iter().all(|(name, _)| name != CONTENT_TYPE)
    {
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    }
    if script.framing == Framing::Length && !script::is_bodyless(script.status) {
        headers.insert(CONTENT_LENGTH, content.length().into());
    }
    for (name, _) in &script.trailers {
        headers.append(TRAILER, name.clone().into());
    }
    for (name, value) in &script.headers {
        headers.append(name, value.clone());
    }
    response
}

/// Streams the chunks, respecting the body gate, and then the trailers.
fn response_body(script: Script, content: Content, state: Arc<State>) -> Body {
    let gate = script.gates.body;
    let chunks = stream::unfold((content, 0), move |(content, index)| {
        let (gate, state) = (gate.clone(), Arc::clone(&state));
        async move {
            if index == 1
                && let Some(gate) = gate
            {
                state.wait_for_gate(&gate).await;
            }
            let chunk = content.chunk(index)?;
            Some((Ok(Frame::data(chunk)), (content, index + 1)))
        }
    });
    let trailers = HeaderMap::from_iter(script.trailers);
    let trailer_frame = (!trailers.is_empty()).then(|| Ok(Frame::trailers(trailers)));
    StreamBody::new(chunks.chain(stream::iter(trailer_frame))).boxed_unsync()
}

fn script_error(message: String) -> Response<Body> {
    let mut response = Response::new(Full::from(message).boxed_unsync());
    *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
    response
}

fn switch_protocols() -> Response<Body> {
    let mut response = Response::new(Full::default().boxed_unsync());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("upgrade"));
    response.headers_mut().insert(UPGRADE, HeaderValue::from_static("echo"));
    response
}

/// Echoes an upgraded connection until EOF.
pub(super) async fn echo(upgrade: OnUpgrade) -> io::Result<()> {
    let upgraded = upgrade.await.map_err(io::Error::other)?;
    let (mut from, mut to) = tokio::io::split(TokioIo::new(upgraded));
    tokio::io::copy(&mut from, &mut to).await?;
    Ok(())
}
