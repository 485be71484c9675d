//! `oncekey verify`: checks from the outside that an API honors `Idempotency-Key`.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use http::HeaderName;
use oncekey_verify::{Profile, Status, Verifier};

use crate::cli::console::Console;
use crate::cli::explain::file;
use crate::error::Error;

/// Arguments of `verify`.
#[derive(Clone, Debug, Args)]
pub(crate) struct VerifyArguments {
    #[arg(help = "The endpoint to check, such as http://127.0.0.1:8080/orders")]
    url: String,
    /// File containing the request to send, as for `explain`, or `-` for stdin [default: a POST of a JSON order]
    #[arg(long, value_name = "FILE")]
    request: Option<PathBuf>,
    /// Header to send; give the same name twice for a second caller [default: a random X-Account-Id per caller]
    // The verifier parses the value, because clap would print an invalid one and it may be a credential.
    #[arg(short = 'H', long = "header", value_name = "NAME: VALUE")]
    headers: Vec<String>,
    /// Header in which the API expects the key [default: the profile's, usually Idempotency-Key]
    #[arg(long, value_name = "NAME")]
    key_header: Option<HeaderName>,
    /// Convention that the API must follow [default: accept any]
    #[arg(long, value_name = "NAME", value_parser = profile_parser())]
    profile: Option<Profile>,
    /// Also write the results to this file as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Also exit with status 1 if a check is inconclusive, for example because of a wrong path or an expired token
    #[arg(long)]
    strict: bool,
    /// Allow real writes to a host that is not a loopback address
    #[arg(long)]
    yes: bool,
}

fn profile_parser() -> impl TypedValueParser<Value = Profile> {
    // The checks read problems from the HTTP status, which JSON-RPC does not use.
    PossibleValuesParser::new(
        Profile::ALL.into_iter().filter(|profile| *profile != Profile::JsonRpc).map(Profile::name),
    )
    .try_map(|name| Profile::ALL.into_iter().find(|profile| profile.name() == name).ok_or("unknown profile"))
}

/// Runs the checks. Fails with status 1 if a check fails, or else with 69 if the server is unreachable.
pub(crate) async fn run(arguments: VerifyArguments, console: &mut Console<'_>) -> Result<(), Error> {
    let mut builder = Verifier::builder(arguments.url).allow_remote(arguments.yes);
    if let Some(path) = &arguments.request {
        builder = builder.request(read_request(path).await?);
    }
    if let Some(name) = arguments.key_header {
        builder = builder.key_header(name);
    }
    if let Some(profile) = arguments.profile {
        builder = builder.profile(profile);
    }
    let verifier = arguments.headers.into_iter().fold(builder, oncekey_verify::Builder::header).build();
    let verifier = verifier.map_err(Error::usage)?;
    // Create the file first, so that a wrong path is reported before any write is sent.
    let junit = arguments.junit.map(|path| {
        File::create(&path)
            .map_err(|error| Error::usage(format_args!("{}: cannot create file: {error}", path.display())))
    });
    let junit = junit.transpose()?;

    console.note(&format!("{}\n", verifier.plan()));
    let report = verifier.run().await;
    if console.json {
        console.print_json(&report)?;
    } else if report.error.is_none() || report.requests > 1 {
        console.print(&report.to_string())?;
    }
    if let Some(mut file) = junit {
        file.write_all(report.to_junit().as_bytes())
            .map_err(|error| Error::failed(format_args!("cannot write the JUnit report: {error}")))?;
    }
    let inconclusive = report.count(Status::Inconclusive);
    match (report.count(Status::Fail), &report.error) {
        (0, None) if arguments.strict && inconclusive > 0 => {
            Err(Error::failed(format_args!("{inconclusive} of {} checks were inconclusive", report.checks.len())))
        }
        (0, None) => Ok(()),
        (0, Some(error)) => Err(Error::unavailable(error)),
        (failed, _) => Err(Error::failed(format_args!("{failed} of {} checks failed", report.checks.len()))),
    }
}

async fn read_request(path: &Path) -> Result<http::Request<Bytes>, Error> {
    let invalid = |reason| Error::usage(format_args!("{}: {reason}", path.display()));
    let request = file::read(path).await?;
    if let Some(reason) = request.rejection {
        return Err(invalid(reason));
    }
    let incomplete = || invalid("the body does not match its framing headers; omit them to use the rest of the file");
    Ok(http::Request::from_parts(request.head, request.body.ok_or_else(incomplete)?))
}
