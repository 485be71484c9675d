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
    let args: Vec<_> = std::env::args_os().skip(1).collect();
    let [servers, log_dir, program, args @ ..] = args.as_slice() else {
        eprintln!("usage: with-servers all|SERVER[,SERVER] LOG_DIR PROGRAM [ARGS]");
        return Ok(ExitCode::from(EX_USAGE));
    };
    if Command::new(program).args(args).envs(shared::start(&servers.to_string_lossy())).status()?.success() {
        return Ok(ExitCode::SUCCESS);
    }
    shared::save_logs(Path::new(log_dir))?;
    eprintln!("The logs of the shared servers are in {}", log_dir.display());
    Ok(ExitCode::FAILURE)
}
