//! What oncekey needs to know of a handler's response, and how it gets that from a framework.

use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::{recorded_lines, strip_reserved};

use crate::error::Error;
use crate::settings::KEY_HEADER;
use crate::sql::NewRecord;

/// The limit of the SQL functions on the header lines, in bytes.
const MAX_HEADERS_SIZE: usize = 64 * 1024;

/// A framework's type of response.
pub(crate) trait FrameworkResponse: Sized {
    /// Returns the response together with its [`Reply`], which has the body if that is known to have at most `limit`
    /// bytes. The headers may move to the reply.
    async fn read(self, is_ok: bool, limit: u64) -> Result<(Self, Reply), Error>;

    /// Replaces all headers.
    fn with_headers(self, headers: HeaderMap) -> Self;
}

/// The parts of a handler's response that oncekey decides on and records.
pub(crate) struct Reply {
    /// Whether the handler returned it as `Ok`.
    pub(crate) is_ok: bool,
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    /// `None` if the body is a stream, or exceeds `max_response_size`. It is then delivered, but not stored.
    pub(crate) body: Option<Bytes>,
}

impl Reply {
    /// Returns what to record. That is only the status if the headers are too large.
    pub(crate) fn to_record(&self, policy: &RecordingPolicy) -> NewRecord<'_> {
        let mut headers = self.headers.clone();
        strip_reserved(&mut headers, &KEY_HEADER);
        let header_lines = recorded_lines(&headers, policy);
        if header_lines.len() <= MAX_HEADERS_SIZE {
            NewRecord { status: self.status, header_lines, body: self.body.as_deref() }
        } else {
            NewRecord { status: self.status, header_lines: String::new(), body: None }
        }
    }
}
