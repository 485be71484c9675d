//! Starts the shared test servers and runs a command with their addresses in its environment.
//!
//! The servers stop when this program exits, even if it is killed. If the command fails, their logs
//! are saved first.

use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};

use oncekey_testkit::shared;

/// The exit code for invalid arguments, from `sysexits.h`.
const EX_USAGE: u8 = 64;

fn main() -> io::Result<ExitCode> {
    let mut args = std::env::args_os().skip(1).peekable();
    let start = if args.next_if_eq("--postgres-only").is_some() { shared::start_postgres } else { shared::start_all };
    let args: Vec<_> = args.collect();
    let [log_dir, program, args @ ..] = args.as_slice() else {
        eprintln!("usage: with-servers [--postgres-only] LOG_DIR PROGRAM [ARGS]");
        return Ok(ExitCode::from(EX_USAGE));
    };
    if Command::new(program).args(args).envs(start()).status()?.success() {
        return Ok(ExitCode::SUCCESS);
    }
    shared::save_logs(Path::new(log_dir))?;
    eprintln!("The logs of the shared servers are in {}", log_dir.display());
    Ok(ExitCode::FAILURE)
}
