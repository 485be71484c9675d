//! Copies a request's body while the application's extractor reads it.
//!
//! In actix-web, each extractor has its own size limit, error handler and decompression. Reading the body before it
//! would override those.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use actix_web::dev::Payload;
use actix_web::error::PayloadError;
use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, Fuse, StreamExt as _};

pub(super) struct BodyCopy(Rc<RefCell<State>>);

struct State {
    source: Fuse<Payload>,
    /// What has been read from the source. It is `None` once oncekey has taken it.
    copy: Option<BytesMut>,
    /// What oncekey has read ahead of the extractor.
    unread: Bytes,
    has_failed: bool,
}

impl BodyCopy {
    pub(super) fn new(source: Payload) -> Self {
        let state =
            State { source: source.fuse(), copy: Some(BytesMut::new()), unread: Bytes::new(), has_failed: false };
        Self(Rc::new(RefCell::new(state)))
    }

    /// Returns the body for the application's extractor.
    pub(super) fn payload(&self) -> Payload {
        let state = Rc::clone(&self.0);
        let chunks = stream::poll_fn(move |context| {
            let mut state = state.borrow_mut();
            if state.unread.is_empty() {
                state.poll_source(context)
            } else {
                Poll::Ready(Some(Ok(std::mem::take(&mut state.unread))))
            }
        });
        Payload::Stream { payload: Box::pin(chunks) }
    }

    /// Reads what the extractor has left unread, and returns the whole body. It stops early once it has more than
    /// `limit` bytes. Returns `None` if the body is incomplete.
    pub(super) async fn finish(self, limit: u64) -> Option<Bytes> {
        let already_read = self.0.borrow().copy.as_ref()?.len();
        poll_fn(|context| {
            let mut state = self.0.borrow_mut();
            while state.copy.as_ref().is_some_and(|copy| copy.len() as u64 <= limit) {
                let Some(Ok(_)) = ready!(state.poll_source(context)) else { break };
            }
            Poll::Ready(())
        })
        .await;
        let mut state = self.0.borrow_mut();
        let body = state.copy.take()?.freeze();
        // Keep the bytes that the extractor has not seen. One such as `web::Payload` reads only inside the handler, and
        // would otherwise miss them.
        state.unread = body.slice(already_read..);
        (!state.has_failed).then_some(body)
    }
}

impl State {
    fn poll_source(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Bytes, PayloadError>>> {
        let item = ready!(self.source.poll_next_unpin(context));
        match (&item, &mut self.copy) {
            (Some(Ok(chunk)), Some(copy)) => copy.extend_from_slice(chunk),
            (Some(Err(_)), _) => self.has_failed = true,
            _ => {}
        }
        Poll::Ready(item)
    }
}
