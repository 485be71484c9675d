//! Stops a server when the test process exits, even after SIGKILL.
//!
//! A shell in a separate process group reads from a pipe held by this process. When the pipe closes, the
//! shell kills the server and removes its files.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// Stops a server when this value is dropped or the process exits.
#[derive(Debug)]
pub(crate) struct Watchdog {
    shell: Child,
    directory: PathBuf,
}

/// `$1` is the directory to remove and `$2` is the PID file. QUIT stops PostgreSQL immediately.
/// Other servers need TERM, because background jobs ignore QUIT. CONT wakes a paused server.
/// The status of `read` is ignored, because Pgpool-II's file has no final newline.
///
/// The work is done in the background, because the server may be a child that this process has yet to reap.
/// A background job's stdin is `/dev/null`, so it gets the pipe as descriptor 3.
const SCRIPT: &str = r#"
trap '' HUP
exec 3<&0
{
    read -r _ <&3
    pid=
    read -r pid < "$2"
    kill -QUIT "$pid" && kill -TERM "$pid" && kill -CONT "$pid"
    while kill -0 "$pid" 2> /dev/null; do sleep 0.25; done
    rm -rf "$1"
} &
"#;

impl Watchdog {
    /// Watches the process named by `pid_file` in `directory`. The process may start later.
    pub(crate) fn new(directory: TempDir, pid_file: &str) -> io::Result<Self> {
        let path = directory.keep();
        let pid_file = path.join(pid_file);
        let mut command = Command::new("sh");
        command.args(["-c", SCRIPT, "watch"]).arg(&path).arg(pid_file).current_dir("/");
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

impl Drop for Watchdog {
    fn drop(&mut self) {
        if crate::tier::captures_output() {
            self.print_log();
        }
        drop(self.shell.stdin.take());
        let _ = self.shell.wait();
    }
}
