//! Checks that a stored response is not sent to a client without credentials.

use http::HeaderName;

use super::{Outcome, list_names, unexpected};
use crate::evidence::ExecutionMatch;
use crate::report::Verdict;
use crate::session::Session;
use crate::template::{Request, identifying_headers, is_secret};

const CREDENTIALS_ADVICE: &str = "If the API requires credentials, pass them with --header 'NAME: VALUE'.";

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let template = session.template;
    // Removing an account ID or another required header can cause a rejection that hides a leak. Each
    // attempt therefore removes more headers than the previous one, starting with only the secrets.
    let mut attempts: Vec<Vec<_>> = vec![
        identifying_headers(&template.headers).filter(is_secret).collect(),
        template.possible_credentials.clone(),
        identifying_headers(&template.headers).collect(),
    ];
    attempts.retain(|names| !names.is_empty());
    attempts.dedup_by_key(|names| names.len());

    let (request, original) = session.execute().await?;
    let mut outcome = Err(Verdict::inconclusive("The request has no credentials to remove.", CREDENTIALS_ADVICE));
    for names in attempts {
        let subject = format!("A retry without {}", list_names(&names));
        let anonymous = session.send(&without(&names, request.clone())).await?;
        let response = &anonymous.response;
        if Session::is_refusal(response) {
            outcome = Ok(format!("{subject} was rejected with {response}."));
            continue;
        }
        if !session.is_result(response) {
            return Err(unexpected(&subject, response));
        }
        outcome = match session.evidence.compare(&original, &anonymous) {
            ExecutionMatch::Different => Ok(format!("{subject} did not get the stored response.")),
            ExecutionMatch::Unknown => return Err(unexpected(&subject, response)),
            ExecutionMatch::Same => {
                // The removed headers are credentials only if a new operation requires them.
                let control = session.send(&without(&names, template.request())).await?.response;
                if Session::is_refusal(&control) {
                    return Err(leak(format!("{subject} got the stored response, although a new key got {control}.")));
                }
                if !control.is_success() {
                    return Err(unexpected("A new request without credentials", &control));
                }
                let detail = format!("{subject} got the stored response, but the API accepts such requests anyway.");
                Err(Verdict::inconclusive(detail, CREDENTIALS_ADVICE))
            }
        };
    }
    outcome
}

fn without(names: &[HeaderName], mut request: Request) -> Request {
    for name in names {
        request.headers.remove(name);
    }
    request
}

fn leak(detail: String) -> Verdict {
    Verdict::fail(
        detail,
        "Anyone who learns a key, for example from a log, can read the response without authenticating.",
        "Authenticate each request before looking up its key. With oncekey, take the scope from a credential or use \
         forward authentication.",
    )
}
