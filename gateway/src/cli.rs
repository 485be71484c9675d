//! The command line: parses arguments, sets up logging and tracing, and runs a command.

mod arguments;
mod check;
mod commands;
mod console;
mod demo;
mod explain;
mod logging;
mod manual;
mod operator;
#[cfg(test)]
mod tests;
mod verify;

use std::process::ExitCode;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue};
use oncekey_store::pasted::{HIDDEN, may_be_secret};

use crate::config::Environment;
use crate::error::{Error, ExitStatus};
use crate::traces::Traces;
use arguments::{Arguments, Command};

/// How long an abandoned blocking read may delay process exit.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs the command in the process's arguments.
pub fn main() -> ExitCode {
    let status = match Arguments::parse_args(std::env::args_os()).map(run) {
        Ok(Ok(())) => ExitStatus::Success,
        Ok(Err(error)) => {
            eprintln!("{error}");
            error.status
        }
        Err(error) => print_clap_error(&hide_secrets(error)),
    };
    ExitCode::from(status as u8)
}

/// Removes a misplaced secret from a usage error, such as a store's URL without `--store` before it.
fn hide_secrets(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand] {
        if matches!(error.get(kind), Some(ContextValue::String(text)) if may_be_secret(text)) {
            error.insert(kind, ContextValue::String(HIDDEN.to_owned()));
            // The tips repeat the argument.
            error.remove(ContextKind::Suggested);
        }
    }
    error
}

/// Prints a clap error. `--help` and `--version` succeed; anything else is a usage error.
fn print_clap_error(error: &clap::Error) -> ExitStatus {
    let is_usage_error = error.use_stderr();
    // There is nowhere to report a failure to print.
    let _ = error.print();
    if is_usage_error { ExitStatus::Usage } else { ExitStatus::Success }
}

fn run(mut arguments: Arguments) -> Result<(), Error> {
    arguments.sources.environment = Environment::from_process();
    let environment = &arguments.sources.environment;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| Error::failed(format_args!("cannot start the async runtime: {error}")))?;
    let traces = if matches!(arguments.command, Command::Serve | Command::Demo(_)) {
        Traces::start(environment, runtime.handle()).map_err(Error::usage)?
    } else {
        Traces::disabled()
    };
    logging::init(arguments.logging, environment, &traces)?;
    let result = runtime.block_on(commands::run(arguments));
    traces.shutdown();
    // Dropping the runtime would wait for every blocking task, so a stuck file read could keep the
    // process alive after the command has finished.
    runtime.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    result
}
