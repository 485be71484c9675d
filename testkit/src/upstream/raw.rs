//! Close-delimited and truncated responses, which hyper cannot produce.

use std::io;

use http::Response;

use super::content::Content;
use super::script::{Framing, Script};
use super::socket::SharedSocket;
use super::state::State;
use crate::CloseMode;

/// Writes the response directly to the socket, up to the script's limit. The caller must then drop
/// the connection.
pub(super) async fn write(
    socket: &SharedSocket,
    state: &State,
    script: &Script,
    response: &Response<()>,
    content: &Content,
) -> io::Result<()> {
    // A cut without `X-Test-Cut-After` sends nothing, not even the head.
    let body_limit = match script.cut {
        Some(cut) => cut.after,
        None => Some(u64::MAX),
    };
    if let Some(limit) = body_limit {
        socket.write_raw(&encode_head(script, response)).await?;
        write_body(socket, state, script, content, limit).await?;
    }
    if script.cut.is_some_and(|cut| cut.mode == CloseMode::Rst) {
        socket.reset_on_close()?;
    }
    Ok(())
}

fn encode_head(script: &Script, response: &Response<()>) -> Vec<u8> {
    let mut head = format!("HTTP/1.1 {}\r\n", response.status()).into_bytes();
    for (name, value) in response.headers() {
        head.extend_from_slice(name.as_str().as_bytes());
        head.extend_from_slice(b": ");
        head.extend_from_slice(value.as_bytes());
        head.extend_from_slice(b"\r\n");
    }
    head.extend_from_slice(match script.framing {
        Framing::Length => b"\r\n",
        Framing::Chunked => b"transfer-encoding: chunked\r\n\r\n",
        Framing::Close => b"connection: close\r\n\r\n",
    });
    head
}

/// Writes up to `limit` body bytes. Chunked bodies here are always truncated, so the terminating
/// chunk is omitted.
async fn write_body(
    socket: &SharedSocket,
    state: &State,
    script: &Script,
    content: &Content,
    mut limit: u64,
) -> io::Result<()> {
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
        if script.framing == Framing::Chunked {
            let framed = [format!("{:x}\r\n", chunk.len()).as_bytes(), &chunk, b"\r\n"].concat();
            socket.write_raw(&framed).await?;
        } else {
            socket.write_raw(&chunk).await?;
        }
    }
    Ok(())
}
