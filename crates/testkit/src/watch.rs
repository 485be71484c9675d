//! Ending a server with whoever started it, even when that is killed and can do nothing about it.
//!
//! A shell of its own session waits at a pipe whose other end this process holds. However this process ends, the pipe does too;
//! the shell then kills the server by its pid and removes its files.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// A server that is ended with this value or with this process.
#[derive(Debug)]
pub(crate) struct Watched {
    shell: Child,
    directory: PathBuf,
}

/// `$1` is the directory to remove, `$2` the file whose first line is the server's pid. It may be paused. PostgreSQL ends
/// at once by QUIT; others ignore that where a shell started the tests in its background, and end by TERM.
const WATCH: &str = r#"
read -r _
read -r pid < "$2" && kill -QUIT "$pid" && kill -TERM "$pid" && kill -CONT "$pid"
while kill -0 "$pid" 2> /dev/null; do sleep 0.25; done
rm -rf "$1"
"#;

impl Watched {
    /// Watches over the server whose cluster is in `directory/data`, which is removed with it.
    pub(crate) fn postgres(directory: TempDir) -> io::Result<Self> {
        Self::over(directory, "data/postmaster.pid")
    }

    /// Watches over a program that keeps its pid in a file of its directory. It need not run yet.
    pub(crate) fn over(directory: TempDir, pid_file: &str) -> io::Result<Self> {
        let path = directory.keep();
        let pid_file = path.join(pid_file);
        let mut command = Command::new("setsid");
        command.args(["sh", "-c", WATCH, "watch"]).arg(&path).arg(pid_file).current_dir("/");
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        Ok(Self { shell: command.spawn()?, directory: path })
    }

    /// The server's directory.
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the file that the server must write its log to.
    pub(crate) fn log_file(&self) -> PathBuf {
        self.directory.join("log")
    }

    /// Copies the end of the server's log to the test's output.
    fn print_log(&self) {
        const LINES: usize = 30;
        let log = std::fs::read(self.log_file()).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<_> = log.lines().collect();
        eprintln!("end of {}:\n{}", self.log_file().display(), lines[lines.len().saturating_sub(LINES)..].join("\n"));
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        if crate::tier::captures_output() {
            self.print_log();
        }
        drop(self.shell.stdin.take());
        let _ = self.shell.wait();
    }
}
