//! Sends request bodies with HTTP/2 flow control.

use std::future::poll_fn;
use std::sync::Arc;

use bytes::Bytes;
use h2::{Reason, SendStream};
use http_body::Body;
use http_body_util::BodyExt;
use oncekey_tower::RequestBody;

use super::connection::StreamPermit;

/// Sends the body and its trailers. Stops if the peer resets the stream, which the response future reports.
///
/// A body error resets the stream, as does dropping both this future and the response.
pub(super) async fn send(mut stream: SendStream<Bytes>, mut body: RequestBody, permit: Arc<StreamPermit>) {
    let _ = send_frames(&mut stream, &mut body).await;
    // The stream counts against the limit until the upload ends.
    drop(permit);
}

async fn send_frames(stream: &mut SendStream<Bytes>, body: &mut RequestBody) -> Result<(), h2::Error> {
    loop {
        let frame = tokio::select! {
            biased;
            reset = poll_fn(|cx| stream.poll_reset(cx)) => return reset.map(drop),
            frame = body.frame() => frame,
        };
        let frame = match frame {
            None => return stream.send_data(Bytes::new(), true),
            Some(Ok(frame)) => frame,
            Some(Err(_)) => {
                stream.send_reset(Reason::CANCEL);
                return Ok(());
            }
        };
        match frame.into_data() {
            Ok(data) if body.is_end_stream() => return send_chunk(stream, data, true).await,
            Ok(data) => send_chunk(stream, data, false).await?,
            Err(frame) => {
                let Ok(trailers) = frame.into_trailers() else { continue };
                return stream.send_trailers(trailers);
            }
        }
    }
}

/// Sends `data` as the peer's window allows.
async fn send_chunk(stream: &mut SendStream<Bytes>, mut data: Bytes, last: bool) -> Result<(), h2::Error> {
    if data.is_empty() && last {
        return stream.send_data(data, true);
    }
    while !data.is_empty() {
        stream.reserve_capacity(data.len());
        while stream.capacity() == 0 {
            match poll_fn(|cx| stream.poll_capacity(cx)).await {
                Some(Ok(_)) => {}
                Some(Err(error)) => return Err(error),
                // The send side is closed. The response future reports the cause.
                None => return Ok(()),
            }
        }
        let chunk = data.split_to(data.len().min(stream.capacity()));
        let end = last && data.is_empty();
        stream.send_data(chunk, end)?;
    }
    Ok(())
}
