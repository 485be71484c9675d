//! Plaintext HTTP/2 request handling for the counting upstream.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use h2::server::{Connection, SendResponse};
use h2::{Reason, RecvStream, SendStream};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use tokio::task::JoinSet;

use super::content::Content;
use super::handler::response_head;
use super::script::{BodyKind, Refusal, Script, StreamFault};
use super::socket::SharedSocket;
use super::state::State;
use crate::CloseMode;
use crate::frames::{encode_frame, kind};

/// The action to apply to the connection after a stream finishes.
enum ConnectionAction {
    KeepOpen,
    Close(CloseMode),
}

/// Serves one connection. Tests observe errors on the client side.
pub(super) async fn serve(socket: SharedSocket, state: Arc<State>) {
    let Ok(mut connection) = h2::server::handshake(socket.clone()).await else { return };
    let mut streams = JoinSet::new();
    loop {
        let action = tokio::select! {
            // Poll the connection first to flush a stream's output before closing.
            biased;
            accepted = connection.accept() => {
                let Some(Ok((request, respond))) = accepted else { return };
                streams.spawn(handle(socket.clone(), Arc::clone(&state), request, respond));
                continue;
            }
            Some(action) = streams.join_next() => action,
        };
        // A stream error means that the client cancelled it.
        if let Ok(Ok(ConnectionAction::Close(mode))) = action {
            return close(connection, &socket, mode);
        }
    }
}

fn close(connection: Connection<SharedSocket, Bytes>, socket: &SharedSocket, mode: CloseMode) {
    if mode == CloseMode::Rst {
        // This fails if the peer has already reset the connection.
        let _ = socket.reset_on_close();
    }
    drop(connection);
}

/// Runs a request's script and counts it unless it is refused.
async fn handle(
    socket: SharedSocket,
    state: Arc<State>,
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
) -> io::Result<ConnectionAction> {
    let (head, mut body) = request.into_parts();
    let script = match Script::parse(&head.method, &head.headers) {
        Ok(script) => script,
        Err(message) => {
            state.record(&head);
            return script_error(&mut respond, message);
        }
    };
    if let Some(refusal) = script.http2.refusal
        && state.refuse_once(&head)
    {
        if let Some(gate) = &script.gates.response {
            state.wait_for_gate(gate).await;
        }
        return refuse(&socket, refusal, &mut respond).await;
    }
    let recorded = state.record(&head);
    let received = receive(&mut body, &script, &state).await?;
    let recorded = state.take_effect(recorded);
    let content = Content::new(script.kind, &recorded, received);
    if let Some(gate) = &script.gates.response {
        state.wait_for_gate(gate).await;
    }
    tokio::time::sleep(script.delay).await;
    if let Some(status) = script.informational {
        let mut interim = Response::new(());
        *interim.status_mut() = StatusCode::from_u16(status).map_err(io::Error::other)?;
        respond.send_informational(interim).map_err(io::Error::other)?;
    }
    if script.http2.fault.is_some() && script.http2.after.is_none() {
        return inject_fault(&socket, &script, &mut respond).await;
    }
    let response = response_head(&script, &recorded, &content);
    let nothing_to_send = content.length() == 0 && script.trailers.is_empty() && script.http2.fault.is_none();
    let end_stream = nothing_to_send || head.method == Method::HEAD;
    let mut stream = respond.send_response(response, end_stream).map_err(io::Error::other)?;
    if end_stream {
        return Ok(ConnectionAction::KeepOpen);
    }
    write_body(&mut stream, &state, &script, &content).await.map_err(io::Error::other)?;
    if script.http2.fault.is_some() {
        return inject_fault(&socket, &script, &mut respond).await;
    }
    let trailers = HeaderMap::from_iter(script.trailers);
    let result =
        if trailers.is_empty() { stream.send_data(Bytes::new(), true) } else { stream.send_trailers(trailers) };
    result.map(|()| ConnectionAction::KeepOpen).map_err(io::Error::other)
}

fn script_error(respond: &mut SendResponse<Bytes>, message: String) -> io::Result<ConnectionAction> {
    let mut response = Response::new(());
    *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
    let mut stream = respond.send_response(response, false).map_err(io::Error::other)?;
    stream.send_data(message.into(), true).map(|()| ConnectionAction::KeepOpen).map_err(io::Error::other)
}

/// Tells the client that the request was not executed.
async fn refuse(
    socket: &SharedSocket,
    refusal: Refusal,
    respond: &mut SendResponse<Bytes>,
) -> io::Result<ConnectionAction> {
    match refusal {
        Refusal::Stream => {
            respond.send_reset(Reason::REFUSED_STREAM);
            Ok(ConnectionAction::KeepOpen)
        }
        Refusal::GoAway => {
            // Client stream IDs increase by 2. Naming the previous one as the last excludes this
            // stream.
            let previous = respond.stream_id().as_u32().saturating_sub(2);
            socket.write_raw(&go_away(previous)).await?;
            Ok(ConnectionAction::Close(CloseMode::Fin))
        }
    }
}

/// Aborts the response to a request that was executed.
async fn inject_fault(
    socket: &SharedSocket,
    script: &Script,
    respond: &mut SendResponse<Bytes>,
) -> io::Result<ConnectionAction> {
    match script.http2.fault {
        Some(StreamFault::Reset(code)) => {
            respond.send_reset(code);
            Ok(ConnectionAction::KeepOpen)
        }
        Some(StreamFault::GoAway) => {
            socket.write_raw(&go_away(respond.stream_id().as_u32())).await?;
            Ok(ConnectionAction::Close(CloseMode::Fin))
        }
        Some(StreamFault::Cut(mode)) => Ok(ConnectionAction::Close(mode)),
        None => Ok(ConnectionAction::KeepOpen),
    }
}

/// Encodes a graceful GOAWAY with the given last stream ID.
fn go_away(last_stream: u32) -> Vec<u8> {
    let error_code = u32::from(Reason::NO_ERROR);
    encode_frame(kind::GOAWAY, 0, 0, &[last_stream.to_be_bytes(), error_code.to_be_bytes()].concat())
}

/// Reads the full request body and returns it if the script echoes it.
async fn receive(body: &mut RecvStream, script: &Script, state: &State) -> io::Result<Bytes> {
    let mut echoed = Vec::new();
    while let Some(data) = body.data().await {
        let data = data.map_err(io::Error::other)?;
        body.flow_control().release_capacity(data.len()).map_err(io::Error::other)?;
        if script.kind == BodyKind::Echo {
            echoed.extend_from_slice(&data);
        }
    }
    state.body_received();
    Ok(echoed.into())
}

/// Writes the body with flow control, up to the script's byte limit.
async fn write_body(
    stream: &mut SendStream<Bytes>,
    state: &State,
    script: &Script,
    content: &Content,
) -> Result<(), h2::Error> {
    let mut limit = script.http2.after.unwrap_or(u64::MAX);
    let mut index = 0;
    while let Some(mut chunk) = content.chunk(index).filter(|_| limit > 0) {
        if index == 1
            && let Some(gate) = &script.gates.body
        {
            state.wait_for_gate(gate).await;
        }
        chunk.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
        limit -= chunk.len() as u64;
        index += 1;
        while !chunk.is_empty() {
            stream.reserve_capacity(chunk.len());
            let granted = std::future::poll_fn(|cx| stream.poll_capacity(cx)).await;
            let Some(granted) = granted.transpose()? else { return Ok(()) };
            stream.send_data(chunk.split_to(granted.min(chunk.len())), false)?;
        }
    }
    Ok(())
}
