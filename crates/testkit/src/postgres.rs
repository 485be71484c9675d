//! Real PostgreSQL servers, PgBouncer in front of them, and a proxy that cuts connections around a commit.
//!
//! [`PostgresServer`] owns a server process. [`Postgres`] only connects to one, so tests can share it.

mod client;
mod cutter;
mod pooler;
mod seed;
mod surroundings;

use std::fs;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::ops::Deref;
use std::os::unix::fs::{OpenOptionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

use crate::process::usage;
use crate::watch::Watched;
use crate::{by_tier, free_address, tools};
use surroundings::Surroundings;
pub(crate) use surroundings::libfaketime;

pub use client::Postgres;
pub use cutter::{CommitCutter, CutAt};
pub use pooler::Pooler;
pub use seed::SEED_TABLE;

/// Whom servers run as, where the tests run as root: PostgreSQL refuses to. `nobody` and `nogroup`.
const NOBODY: u32 = 65534;

/// A major release of PostgreSQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Release {
    /// The oldest supported release.
    V15,
    /// The newest supported release.
    V18,
}

impl Release {
    /// Returns the releases that a repeated scenario runs on: the oldest, or both in the full tier.
    pub fn for_tier() -> Vec<Self> {
        by_tier(vec![Self::V15], vec![Self::V15, Self::V18])
    }

    fn bin_dir(self) -> io::Result<PathBuf> {
        let name = match self {
            Self::V15 => "postgres-15",
            Self::V18 => "postgres-18",
        };
        Ok(tools::directory(name)?.join("bin"))
    }
}

/// A server on loopback that a test can stop, pause or crash. It dereferences to [`Postgres`].
///
/// The server stops when this value is dropped or the process exits.
#[derive(Debug)]
pub struct PostgresServer {
    client: Postgres,
    programs: PathBuf,
    watched: Watched,
    surroundings: Surroundings,
}

impl Deref for PostgresServer {
    type Target = Postgres;

    fn deref(&self) -> &Postgres {
        &self.client
    }
}

/// What makes a server fast and roomy. Without fsync it still survives every crash but the machine's own.
const SETTINGS: &str = "fsync = off\nmax_connections = 400\nshared_buffers = 64MB\nlisten_addresses = '127.0.0.1'\n\
    log_line_prefix = '%m [%p] %d '\n";

impl PostgresServer {
    /// Starts an empty server and blocks until it accepts connections.
    ///
    /// All servers of a release are copies of one cluster and have the same system identifier.
    pub fn start(release: Release) -> io::Result<Self> {
        Self::start_with(release, "", &[])
    }

    /// The same with further settings (lines of `postgresql.conf`) and files in its data directory, which only the server can
    /// read.
    pub fn start_with(release: Release, settings: &str, files: &[(&str, &[u8])]) -> io::Result<Self> {
        Self::start_in(release, settings, files, |_| Ok(Surroundings::default()))
    }

    /// One that has a small file system of its own beside its data, for so many bytes. Databases are made on it
    /// ([`PostgresServer::database_on_small_disk`]), the log isn't there: a full one fails what is written and crashes nothing. Needs the right
    /// to mount, as root or in a user namespace. It goes when the server is ended, even for a restart. Blocks.
    pub fn start_on_small_disk(release: Release, bytes: u64) -> io::Result<Self> {
        Self::start_in(release, "", &[], |directory| Surroundings::small_disk(directory.join("disk"), bytes))
    }

    /// One whose clock can be set ([`PostgresServer::set_clock`]). Needs Debian's `faketime`. Blocks.
    pub fn start_with_clock(release: Release) -> io::Result<Self> {
        Self::start_in(release, "", &[], |directory| Surroundings::clock(directory.join("clock")))
    }

    fn start_in(
        release: Release,
        settings: &str,
        files: &[(&str, &[u8])],
        surroundings: impl FnOnce(&Path) -> io::Result<Surroundings>,
    ) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        give(directory.path())?;
        let data = directory.path().join("data");
        run(Command::new("cp").arg("-a").arg(empty_cluster(release)?).arg(&data))?;
        for (name, content) in files {
            let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(data.join(name))?;
            file.write_all(content)?;
            give(&data.join(name))?;
        }
        let surroundings = surroundings(directory.path())?;
        if let Some(disk) = surroundings.disk() {
            give(disk)?;
        }
        Self::run(release, directory, settings, surroundings)
    }

    /// Makes a standby of this server, which streams from it under the name `name`, and waits until it takes connections.
    /// Its settings are this server's of the moment. This server is stopped for it and started again, so that its files can
    /// be copied. Blocks.
    pub fn standby(&self, name: &str) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        give(directory.path())?;
        let data = directory.path().join("data");
        self.stop()?;
        let copied = run(Command::new("cp").arg("-a").arg(self.watched.directory().join("data")).arg(&data));
        self.restart()?;
        copied?;
        fs::write(data.join("standby.signal"), "")?;
        give(&data.join("standby.signal"))?;
        let from = format!("host=127.0.0.1 port={} user=postgres application_name={name}", self.address().port());
        let settings = format!("primary_conninfo = '{from}'");
        Self::run(self.client.release, directory, &settings, Surroundings::default())
    }

    /// Starts the cluster in `directory/data`.
    fn run(release: Release, directory: TempDir, settings: &str, surroundings: Surroundings) -> io::Result<Self> {
        let watched = Watched::postgres(directory)?;
        let client = Postgres::new(free_address()?, release);
        let server = Self { client, programs: release.bin_dir()?, watched, surroundings };
        server.configure(settings)?;
        server.control(&["start"])?;
        Ok(server)
    }

    /// Says where it listens, and what else is set. Of several lines about one setting the last counts.
    fn configure(&self, settings: &str) -> io::Result<()> {
        let directory = self.watched.directory();
        let place = format!("port = {}\nunix_socket_directories = '{}'\n", self.address().port(), directory.display());
        let mut file = fs::OpenOptions::new().append(true).open(directory.join("data/postgresql.conf"))?;
        write!(file, "\n{SETTINGS}{place}{settings}\n")
    }

    /// Returns the path of one of this release's programs, such as `pgbench`.
    pub fn program(&self, name: &str) -> PathBuf {
        self.programs.join(name)
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.watched.log_file()
    }

    /// The URL of a database, for who connects by some other address: a pooler's, a proxy's.
    pub fn url_by(address: SocketAddr, database: &str) -> String {
        format!("postgres://postgres@{address}/{database}")
    }

    /// Creates a database on the small disk and returns its name. Fails if called twice.
    pub async fn database_on_small_disk(&self) -> io::Result<String> {
        let disk = self.surroundings.disk().ok_or_else(|| io::Error::other("the server has no small disk"))?;
        self.execute("postgres", &format!("CREATE TABLESPACE small LOCATION '{}'", disk.display())).await?;
        self.create_database("TABLESPACE small").await
    }

    /// Fills the small disk up to its last byte, or makes room on it again.
    pub async fn fill_disk(&self, full: bool) -> io::Result<()> {
        let disk = self.surroundings.disk().ok_or_else(|| io::Error::other("it has no disk of its own"))?;
        let filler = disk.join("filler");
        let filler = filler.display();
        // The server's own process sees the disk; `cat` ends with an error when it is full.
        let program = if full { format!("cat /dev/zero > {filler} || true") } else { format!("rm -f {filler}") };
        self.execute("postgres", &format!("COPY (SELECT) TO PROGRAM '{program}'")).await
    }

    /// Sets the server's clock so many seconds off the machine's.
    pub fn set_clock(&self, seconds: i64) -> io::Result<()> {
        self.surroundings.set_clock(seconds)
    }

    /// Pauses all its processes, as a host does that hangs, or lets them go on.
    pub fn pause(&self, paused: bool) -> io::Result<()> {
        let signal = if paused { Signal::STOP } else { Signal::CONT };
        let server = self.pid()?;
        // First the one that could make new ones.
        kill_process(server, signal)?;
        for process in usage::children(server.as_raw_nonzero().get())? {
            match kill_process(process, signal) {
                // It has ended meanwhile.
                Ok(()) | Err(rustix::io::Errno::SRCH) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn pid(&self) -> io::Result<Pid> {
        let pid_file = fs::read_to_string(self.watched.directory().join("data/postmaster.pid"))?;
        let pid = pid_file.lines().next().and_then(|line| line.trim().parse().ok()).and_then(Pid::from_raw);
        pid.ok_or_else(|| io::Error::other("the server has no pid"))
    }

    /// Crashes it and starts it again: no connection is ended in order, and nothing is written that wasn't. Blocks.
    pub fn crash(&self) -> io::Result<()> {
        self.control(&["restart", "-m", "immediate"])
    }

    /// Ends it in order; connections are cut. Blocks.
    pub fn stop(&self) -> io::Result<()> {
        self.control(&["stop", "-m", "fast"])
    }

    /// Crashes it for good. Blocks.
    pub fn kill(&self) -> io::Result<()> {
        self.control(&["stop", "-m", "immediate"])
    }

    /// Lets a standby become a server of its own, as a failover does. Blocks.
    pub fn promote(&self) -> io::Result<()> {
        self.control(&["promote"])
    }

    /// Starts it again after it was ended. Blocks.
    pub fn restart(&self) -> io::Result<()> {
        self.control(&["start"])
    }

    /// CPU time that the server's processes have used: those that live, and those that have ended.
    pub fn cpu_time(&self) -> io::Result<Duration> {
        usage::family_cpu_time(self.pid()?.as_raw_nonzero().get())
    }

    fn control(&self, what: &[&str]) -> io::Result<()> {
        let (data, log) = (self.watched.directory().join("data"), self.log_file());
        let mut command = self.surroundings.program(&self.programs.join("pg_ctl"))?;
        run(command.arg("-D").arg(data).arg("-l").arg(log).args(["-w", "-t", "60", "-s"]).args(what))
    }
}

/// Returns a data directory that `initdb` created once. Copying it is ten times faster than `initdb`.
///
/// It is cached with the release's programs, so reinstalling them discards it.
fn empty_cluster(release: Release) -> io::Result<PathBuf> {
    let programs = release.bin_dir()?;
    let cached = programs.with_file_name("empty-cluster");
    let lock = fs::File::create(cached.with_extension("lock"))?;
    lock.lock()?;
    if !cached.exists() {
        let partial = TempDir::new_in(programs.join(".."))?;
        give(partial.path())?;
        let options = ["--auth=trust", "--username=postgres", "--encoding=UTF8", "--locale=C"];
        run(unprivileged(&programs.join("initdb")).args(options).arg(partial.path()))?;
        fs::rename(partial.keep(), &cached)?;
    }
    Ok(cached)
}

/// Makes a file or directory the server's own.
fn give(path: &Path) -> io::Result<()> {
    if geteuid().is_root() { chown(path, Some(NOBODY), Some(NOBODY)) } else { Ok(()) }
}

/// A program that must not run as root.
fn unprivileged(program: &Path) -> Command {
    if !geteuid().is_root() {
        return Command::new(program);
    }
    let mut command = Command::new("setpriv");
    command.args([format!("--reuid={NOBODY}"), format!("--regid={NOBODY}"), "--clear-groups".to_owned()]).arg(program);
    command
}

/// Runs a program to its end. Its output goes into the error: a server that it starts must not inherit a pipe, whose end would
/// then never come.
fn run(command: &mut Command) -> io::Result<()> {
    let output = tempfile::tempfile()?;
    let status = command
        .stdin(std::process::Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output.try_clone()?)
        .current_dir("/")
        .status()
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", command.get_program().display())))?;
    if status.success() {
        return Ok(());
    }
    let mut said = String::new();
    let mut output = output;
    io::Seek::rewind(&mut output)?;
    io::Read::read_to_string(&mut output, &mut said)?;
    Err(io::Error::other(format!("{}: {status}: {said}", command.get_program().display())))
}
