//! The reasons for an unknown outcome (protocol rule E14).

use std::fmt;

/// The reason why an attempt's outcome is unknown.
///
/// The [`Display`](fmt::Display) form is stored, logged and shown to operators. It contains no
/// request data, so it is never encrypted.
///
/// ```
/// # use oncekey_store::Cause;
/// assert_eq!(Cause::Status(502).to_string(), "upstream status 502");
/// assert_eq!(Cause::from_stored("upstream status 502"), Cause::Status(502));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The execution exceeded `upstream_timeout`.
    Timeout,
    /// The connection or inner service failed after the request was sent, or the response was truncated.
    ConnectionLost,
    /// The upstream responded with this error status.
    Status(u16),
    /// The upstream reported an unknown outcome in a response without an HTTP error status, for
    /// example in `grpc-status`.
    Reported,
    /// The owner's lease or claim expired before it recorded an outcome.
    OwnerLost,
    /// The execution was still running at the end of a graceful shutdown.
    Shutdown,
    /// The handler panicked.
    HandlerFailed,
    /// The application responded with success but did not commit the record in its transaction.
    NotCommitted,
    /// The record has no cause that this version recognizes.
    Unspecified,
}

impl Cause {
    /// Parses the [`Display`](fmt::Display) form. Any other text is [`Cause::Unspecified`], because a
    /// description must not make its record unreadable.
    pub fn from_stored(text: &str) -> Self {
        match text {
            "timeout" => Self::Timeout,
            "connection lost" => Self::ConnectionLost,
            "reported by upstream" => Self::Reported,
            "owner lost" => Self::OwnerLost,
            "shutdown" => Self::Shutdown,
            "handler failed" => Self::HandlerFailed,
            "success response without a commit" => Self::NotCommitted,
            _ => {
                let status = text.strip_prefix("upstream status ").and_then(|status| status.parse().ok());
                status.map_or(Self::Unspecified, Self::Status)
            }
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Timeout => "timeout",
            Self::ConnectionLost => "connection lost",
            Self::Status(status) => return write!(f, "upstream status {status}"),
            Self::Reported => "reported by upstream",
            Self::OwnerLost => "owner lost",
            Self::Shutdown => "shutdown",
            Self::HandlerFailed => "handler failed",
            Self::NotCommitted => "success response without a commit",
            Self::Unspecified => "unspecified",
        })
    }
}
