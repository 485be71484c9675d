//! Checks that another spelling of the path cannot execute an operation again.

use super::{Outcome, unexpected};
use crate::evidence::ExecutionMatch;
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let (request, original) = session.execute().await?;
    let spellings = spellings(&request.path);
    let mut executed = Vec::new();
    let mut doubt = None;
    for path in &spellings {
        let retry = match session.send(&Request { path: path.clone(), ..request.clone() }).await {
            Ok(retry) if Session::is_refusal(&retry.response) => continue,
            Ok(retry) => retry,
            Err(verdict) => {
                doubt = Some(verdict);
                break;
            }
        };
        match session.is_result(&retry.response).then(|| session.evidence.compare(&original, &retry)) {
            Some(ExecutionMatch::Same) => {}
            Some(ExecutionMatch::Different) => executed.push(path.as_str()),
            _ => doubt = Some(unexpected(&format!("A retry to {path}"), &retry.response)),
        }
    }
    if !executed.is_empty() {
        return Err(Verdict::fail(
            format!(
                "A retry to {} was executed again, with {}.",
                executed.join(" or "),
                session.evidence.describe_difference()
            ),
            "The router accepts spellings that the idempotency layer treats as another endpoint. A client or proxy \
             that rewrites the path repeats the operation.",
            "Look keys up without the path and compare the path afterwards, or normalize it as the router does.",
        ));
    }
    doubt.map_or_else(|| Ok(format!("No retry was executed: {}", spellings.join(" "))), Err)
}

/// Returns paths that common routers treat like `path`.
fn spellings(path: &str) -> Vec<String> {
    let trailing_slash = path.strip_suffix('/').map_or_else(|| format!("{path}/"), str::to_owned);
    // Later segments keep their case, because they may be case-sensitive IDs of other resources.
    let (first_segment, rest) = path.split_at(path[1..].find('/').map_or(path.len(), |index| index + 1));
    let mut spellings = vec![
        trailing_slash,
        format!("{}{rest}", first_segment.to_ascii_uppercase()),
        format!("/{path}"),
        format!("/.{path}"),
    ];
    if let Some(letter) = path.as_bytes().get(1).filter(|byte| byte.is_ascii_alphanumeric()) {
        spellings.push(format!("/%{letter:02X}{}", &path[2..]));
    }
    spellings.retain(|spelling| !spelling.is_empty() && spelling != path);
    spellings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_differ_from_the_path_and_keep_ids() {
        assert_eq!(spellings("/a/xY/"), ["/a/xY", "/A/xY/", "//a/xY/", "/./a/xY/", "/%61/xY/"]);
        assert_eq!(spellings("/"), ["//", "/./"]);
    }
}
