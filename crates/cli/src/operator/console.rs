//! Console I/O for commands: data on stdout, messages on stderr, confirmations from stdin.

use std::io::{BufRead, ErrorKind, Write};

use serde::Serialize;

use crate::exit::CliError;

/// A command's standard streams and output format.
pub(crate) struct Console<'a> {
    /// Receives data only.
    pub(crate) stdout: &'a mut dyn Write,
    /// Receives messages and prompts.
    pub(crate) stderr: &'a mut dyn Write,
    /// `None` unless stdin is a terminal.
    pub(crate) stdin: Option<&'a mut dyn BufRead>,
    /// Whether data is printed as JSON.
    pub(crate) json: bool,
}

impl Console<'_> {
    /// Writes data to stdout. Returns `false` if the pipe is closed (`| head`), which is not an error.
    pub(crate) fn print(&mut self, data: &str) -> Result<bool, CliError> {
        match self.stdout.write_all(data.as_bytes()).and_then(|()| self.stdout.flush()) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
            Err(error) => Err(CliError::failed(format_args!("cannot write to stdout: {error}"))),
        }
    }

    /// Writes one line of JSON.
    pub(crate) fn print_json<T: Serialize>(&mut self, value: &T) -> Result<bool, CliError> {
        let mut text = serde_json::to_string(value).map_err(CliError::failed)?;
        text.push('\n');
        self.print(&text)
    }

    /// Writes a line to stderr. Write errors are ignored so that the command can continue.
    pub(crate) fn note(&mut self, line: &str) {
        let _ = writeln!(self.stderr, "{line}");
    }

    /// Asks a yes/no question that defaults to no. Without a terminal this is a usage error:
    /// scripts must pass `--yes`.
    pub(crate) fn confirm(&mut self, question: &str) -> Result<bool, CliError> {
        let Some(stdin) = self.stdin.as_mut() else {
            return Err(CliError::usage(format_args!(
                "{question} Cannot prompt without a terminal; pass --yes or --dry-run."
            )));
        };
        let _ = write!(self.stderr, "{question} [y/N] ");
        let _ = self.stderr.flush();
        let mut reply = String::new();
        stdin
            .read_line(&mut reply)
            .map_err(|error| CliError::failed(format_args!("cannot read from stdin: {error}")))?;
        Ok(matches!(reply.trim().to_ascii_lowercase().as_str(), "y" | "yes"))
    }
}
