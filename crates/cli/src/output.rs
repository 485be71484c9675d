//! Writes data to stdout. All other output goes to stderr.

use std::io::{ErrorKind, Write as _};

use crate::exit::CliError;

/// Writes data to stdout. A closed pipe (`| head`) is not an error.
pub(crate) fn print(data: &str) -> Result<(), CliError> {
    let mut stdout = std::io::stdout().lock();
    match stdout.write_all(data.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(CliError::failed(format_args!("cannot write to stdout: {error}")))
        }
        _ => Ok(()),
    }
}
