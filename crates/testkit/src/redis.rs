//! Real Redis and Valkey servers: single ones, masters with sentinels, clusters.
//!
//! [`RedisServer`] owns a server process. [`Redis`] only connects to one, so tests can share it.

mod client;
mod cluster;
mod sentinel;

use std::fs;
use std::io;
use std::net::TcpStream;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use rustix::process::{Pid, Signal, kill_process};

use crate::postgres::libfaketime;
use crate::process::usage;
use crate::watch::Watched;
use crate::{block_until, free_address, tools};

pub use client::Redis;
pub use cluster::RedisCluster;
pub use sentinel::RedisSentinels;

/// A release of Redis or Valkey.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedisRelease {
    /// Redis 7.0, the oldest supported release.
    Redis7,
    /// Valkey 9, the newest supported release.
    Valkey9,
}

impl RedisRelease {
    fn program(self) -> io::Result<PathBuf> {
        Ok(match self {
            Self::Redis7 => tools::directory("redis-7")?.join("bin/redis-server"),
            Self::Valkey9 => tools::directory("valkey-9")?.join("bin/valkey-server"),
        })
    }
}

/// A server on loopback that a test can stop, pause or reconfigure. It dereferences to [`Redis`].
///
/// The server stops when this value is dropped or the process exits.
#[derive(Debug)]
pub struct RedisServer {
    client: Redis,
    program: PathBuf,
    child: Mutex<Option<Child>>,
    watched: Watched,
    /// How far its clock is ahead of the machine's.
    ahead: Duration,
}

/// What makes a server fast. Nothing is written to disk unless a test says so.
const SETTINGS: &str = "save \"\"\nappendonly no\ndatabases 1\nbind 127.0.0.1\nprotected-mode no\nrepl-diskless-sync-delay 0\n\
    repl-ping-replica-period 1\n";

impl RedisServer {
    /// Starts one and waits until it answers. Blocks.
    pub fn start(release: RedisRelease) -> io::Result<Self> {
        Self::start_with(release, "", &[])
    }

    /// A Valkey whose clock is ahead of the machine's. Needs `faketime`. Blocks.
    pub fn start_ahead(ahead: Duration) -> io::Result<Self> {
        let mut server = Self::prepare(RedisRelease::Valkey9.program()?, "", "", &[])?;
        server.ahead = ahead;
        server.started()
    }

    /// The same with further settings (lines of `redis.conf`; `DIR` in them is the server's directory) and files in its
    /// directory. Of several lines about one setting the last counts.
    pub fn start_with(release: RedisRelease, settings: &str, files: &[(&str, &[u8])]) -> io::Result<Self> {
        Self::start_as(release.program()?, "", settings, files)
    }

    fn start_as(program: PathBuf, argument: &str, settings: &str, files: &[(&str, &[u8])]) -> io::Result<Self> {
        Self::prepare(program, argument, settings, files)?.started()
    }

    fn prepare(program: PathBuf, argument: &str, settings: &str, files: &[(&str, &[u8])]) -> io::Result<Self> {
        let watched = Watched::over(crate::scratch_dir()?, "pid")?;
        for (name, content) in files {
            fs::write(watched.directory().join(name), content)?;
        }
        let (client, child) = (Redis::new(free_address()?), Mutex::new(None));
        let server = Self { client, program, child, watched, ahead: Duration::ZERO };
        server.configure(argument, settings)?;
        Ok(server)
    }

    fn started(self) -> io::Result<Self> {
        self.restart().map_err(|error| {
            let log = fs::read_to_string(self.log_file()).unwrap_or_default();
            io::Error::other(format!("{} doesn't start: {error}: {log}", self.program.display()))
        })?;
        Ok(self)
    }

    fn configure(&self, argument: &str, settings: &str) -> io::Result<()> {
        let directory = self.watched.directory().display().to_string();
        let port = self.address().port();
        let place = format!("dir {directory}\npidfile {directory}/pid\nlogfile {directory}/log\n");
        let (mode, base) = if argument == "--sentinel" { ("sentinel", "") } else { ("server", SETTINGS) };
        let settings = settings.replace("DIR", &directory).replace("PORT", &port.to_string());
        let listen = if settings.contains("tls-port") { "port 0".to_owned() } else { format!("port {port}") };
        fs::write(self.watched.directory().join("mode"), mode)?;
        fs::write(self.watched.directory().join("conf"), format!("{base}{listen}\n{place}{settings}\n"))
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.watched.log_file()
    }

    /// Its directory.
    pub fn directory(&self) -> &Path {
        self.watched.directory()
    }

    /// Starts it again after it was ended, and waits until it answers. Blocks.
    pub fn restart(&self) -> io::Result<()> {
        let directory = self.watched.directory();
        let mut command = Command::new(&self.program);
        command.arg(directory.join("conf")).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        if fs::read(directory.join("mode"))? == b"sentinel" {
            command.arg("--sentinel");
        }
        if !self.ahead.is_zero() {
            command.env("LD_PRELOAD", libfaketime()?).env("FAKETIME", format!("+{}s", self.ahead.as_secs()));
            command.env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        }
        let child = command.current_dir(directory).spawn()?;
        fs::write(directory.join("pid"), format!("{}\n", child.id()))?;
        *self.child() = Some(child);
        let has_ended = || self.child().as_mut().is_none_or(|child| !matches!(child.try_wait(), Ok(None)));
        block_until("it to answer", || self.is_up() || has_ended())?;
        if has_ended() { Err(io::Error::other("it ended before it answered")) } else { Ok(()) }
    }

    /// Whether it takes commands. A server that is still loading doesn't, and of one that wants TLS no more is known than that it
    /// listens.
    fn is_up(&self) -> bool {
        let is_tls = fs::read_to_string(self.directory().join("conf")).is_ok_and(|conf| conf.contains("tls-port"));
        if is_tls {
            return TcpStream::connect(self.address()).is_ok();
        }
        match self.command(&["PING"]) {
            Ok(_) => true,
            Err(error) => error.to_string().contains("NOAUTH"),
        }
    }

    fn child(&self) -> MutexGuard<'_, Option<Child>> {
        self.child.lock()
    }

    /// Waits until a section of INFO says this. Blocks.
    pub fn wait_for(&self, section: &str, text: &str) -> io::Result<()> {
        block_until(text, || self.command(&["INFO", section]).is_ok_and(|info| info.contains(text)))
    }

    /// Kills it, as `kill -9` does. Blocks.
    pub fn kill(&self) -> io::Result<()> {
        if let Some(mut child) = self.child().take() {
            child.kill()?;
            child.wait()?;
            // Another process may reuse the PID, so the watchdog must not signal it.
            fs::write(self.directory().join("pid"), "")?;
        }
        Ok(())
    }

    /// Pauses it, as a host does that hangs, or lets it go on.
    pub fn pause(&self, paused: bool) -> io::Result<()> {
        let signal = if paused { Signal::STOP } else { Signal::CONT };
        let id = self.child().as_ref().and_then(|child| i32::try_from(child.id()).ok()).and_then(Pid::from_raw);
        Ok(kill_process(id.ok_or_else(|| io::Error::other("it doesn't run"))?, signal)?)
    }

    /// CPU time that it has used.
    pub fn cpu_time(&self) -> io::Result<Duration> {
        let id = self.child().as_ref().and_then(|child| i32::try_from(child.id()).ok());
        usage::family_cpu_time(id.ok_or_else(|| io::Error::other("it doesn't run"))?)
    }
}

impl Deref for RedisServer {
    type Target = Redis;

    fn deref(&self) -> &Redis {
        &self.client
    }
}

impl Drop for RedisServer {
    /// Before the watcher is let go: it waits until the process is gone, which is ours to wait for.
    fn drop(&mut self) {
        let _ = self.kill();
    }
}
