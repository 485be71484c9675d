//! Classifies HTTP/2 errors as "not executed" or "outcome unknown" (protocol rules E6 and E7).

use h2::{Error, Reason};
use oncekey_engine::{NotExecuted, fault};

/// Returns `Some` if `error` proves that the upstream did not process the request.
///
/// That requires REFUSED_STREAM, or a GOAWAY whose last stream ID is below this stream's. `h2`
/// reports a GOAWAY only to such streams; earlier streams continue and get an I/O error if the
/// connection closes. Local errors and other reset codes prove nothing.
///
/// After a 1xx response (`got_informational`), the upstream has started processing, so no error
/// counts as proof.
pub(super) fn not_executed(error: &Error, got_informational: bool) -> Option<NotExecuted> {
    if got_informational || !error.is_remote() || fault::broken("refused_is_ambiguous") {
        return None;
    }
    let reset = |reason| error.is_reset() && error.reason() == Some(reason);
    if reset(Reason::REFUSED_STREAM) || (reset(Reason::CANCEL) && fault::broken("cancel_is_proof")) {
        Some(NotExecuted::because("the upstream refused the stream"))
    } else if error.is_go_away() {
        Some(NotExecuted::because("the upstream sent GOAWAY before accepting the stream"))
    } else {
        None
    }
}
