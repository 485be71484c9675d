//! Child processes with captured output, signals and resource usage.

mod lines;
pub(crate) mod usage;

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tokio::process::{Child, Command};
use tokio::task::JoinSet;

use crate::{Client, TEST_TIMEOUT, TestRequest};

pub use self::lines::Lines;
pub use self::usage::{MemoryUsage, children, memory};

/// Interval between readiness checks.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A running program. Dropping it sends SIGKILL, which also ends a paused process.
#[derive(Debug)]
pub struct Process {
    child: Child,
    pid: Pid,
    stdout: Lines,
    stderr: Lines,
    _readers: JoinSet<()>,
}

impl Process {
    /// Starts a program with no stdin and captures its output. This consumes the contents of
    /// `command`, so it cannot be reused.
    ///
    /// # Panics
    /// If called outside a Tokio runtime.
    pub fn start(command: &mut std::process::Command) -> io::Result<Self> {
        let program = std::mem::replace(command, std::process::Command::new(""));
        let name = Path::new(program.get_program()).file_name().unwrap_or_default().to_owned();
        let mut program = Command::from(program);
        program.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = program.spawn()?;
        let id = child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
        let pid = id.expect("a child that hasn't been waited for has a positive pid");
        let label = format!("{} {}", name.display(), pid.as_raw_nonzero());
        let mut readers = JoinSet::new();
        let stdout = Lines::capture(child.stdout.take().expect("stdout is piped"), label.clone(), &mut readers);
        let stderr = Lines::capture(child.stderr.take().expect("stderr is piped"), label, &mut readers);
        Ok(Self { child, pid, stdout, stderr, _readers: readers })
    }

    /// Returns the PID, which may be reused after the process exits.
    pub fn id(&self) -> i32 {
        self.pid.as_raw_nonzero().get()
    }

    /// Returns the captured stdout.
    pub fn stdout(&self) -> &Lines {
        &self.stdout
    }

    /// Returns the captured stderr.
    pub fn stderr(&self) -> &Lines {
        &self.stderr
    }

    /// Waits until `GET path` returns 200. Fails if the process exits or after [`TEST_TIMEOUT`].
    /// The error includes its stderr.
    pub async fn wait_until_ready(&mut self, address: SocketAddr, path: &str) -> io::Result<()> {
        let client = Client::new(address);
        let poll = async {
            loop {
                let response = client.call(&TestRequest::get(path)).await;
                if response.is_ok_and(|response| response.status == 200) {
                    return Ok(());
                }
                if let Some(status) = self.child.try_wait()? {
                    return Err(io::Error::other(format!("exited with {status} before it was ready")));
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let result = tokio::time::timeout(TEST_TIMEOUT, poll).await;
        let outcome = result.unwrap_or_else(|_| Err(io::Error::other(format!("not ready after {TEST_TIMEOUT:?}"))));
        outcome.map_err(|error| io::Error::other(format!("{error}; stderr:\n{}", self.stderr.all().join("\n"))))
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub async fn kill9(&mut self) -> io::Result<ExitStatus> {
        self.signal(Signal::KILL)?;
        self.wait_for_exit(TEST_TIMEOUT).await
    }

    /// Sends SIGKILL to the process's children, such as a server's workers, and returns their number.
    pub fn kill9_children(&mut self) -> io::Result<usize> {
        self.kill_children_then(Signal::CONT)
    }

    /// Sends SIGKILL to the process and its children, without waiting for them to exit.
    pub fn kill9_with_children(&mut self) -> io::Result<()> {
        self.kill_children_then(Signal::KILL).map(drop)
    }

    fn kill_children_then(&mut self, signal: Signal) -> io::Result<usize> {
        // A paused process can neither start a child nor reap one, whose PID could then be reused.
        self.pause()?;
        let children = children(self.id())?;
        children.iter().try_for_each(|&child| kill_process(child, Signal::KILL))?;
        self.signal(signal)?;
        Ok(children.len())
    }

    /// Sends SIGTERM. Use [`wait_for_exit`](Self::wait_for_exit) to get the exit status.
    pub fn terminate(&mut self) -> io::Result<()> {
        self.signal(Signal::TERM)
    }

    /// Sends SIGHUP.
    pub fn hang_up(&mut self) -> io::Result<()> {
        self.signal(Signal::HUP)
    }

    /// Sends SIGSTOP and blocks until all threads have stopped.
    pub fn pause(&mut self) -> io::Result<()> {
        self.signal(Signal::STOP)?;
        // SIGSTOP is asynchronous, so wait for it. NOWAIT preserves the status for `wait_for_exit`.
        waitid(WaitId::Pid(self.pid), WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT)?;
        Ok(())
    }

    /// Sends SIGCONT.
    pub fn resume(&mut self) -> io::Result<()> {
        self.signal(Signal::CONT)
    }

    /// Waits for the process to exit. Fails with `TimedOut` after `timeout`, and may then be called again.
    pub async fn wait_for_exit(&mut self, timeout: Duration) -> io::Result<ExitStatus> {
        match tokio::time::timeout(timeout, self.child.wait()).await {
            Ok(status) => status,
            Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, format!("still running after {timeout:?}"))),
        }
    }

    /// Returns the current memory usage.
    pub fn memory(&self) -> io::Result<MemoryUsage> {
        usage::memory(self.id())
    }

    /// Returns the user and system CPU time of all threads and child processes, with a resolution of 10 ms.
    pub fn cpu_time(&self) -> io::Result<Duration> {
        usage::cpu_time_with_children(self.id())
    }

    /// Sends a signal. Fails with `NotFound` if the process has exited.
    pub fn signal(&mut self, signal: Signal) -> io::Result<()> {
        // The PID of a reaped process may have been reused.
        if let Some(status) = self.child.try_wait()? {
            return Err(io::Error::new(io::ErrorKind::NotFound, format!("already exited with {status}")));
        }
        Ok(kill_process(self.pid, signal)?)
    }
}
