//! Real PostgreSQL servers, PgBouncer in front of them, and a proxy that cuts connections around a commit.
//!
//! [`PostgresServer`] owns a server process. [`Postgres`] only connects to one, so tests can share it.

mod client;
mod commit_proxy;
mod environment;
mod pooler;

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
use crate::watchdog::Watchdog;
use crate::{by_tier, free_address, tools};
use environment::Environment;
pub use environment::libfaketime;

pub use client::Postgres;
pub use commit_proxy::{CommitFaultProxy, CutPoint};
pub use pooler::Pooler;

/// The ID of `nobody` and `nogroup`. Used when tests run as root, which PostgreSQL does not allow.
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
    /// Returns the releases to run a scenario on: the oldest, or both under `cargo xtask test --full`.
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
    bin_dir: PathBuf,
    watchdog: Watchdog,
    environment: Environment,
}

impl Deref for PostgresServer {
    type Target = Postgres;

    fn deref(&self) -> &Postgres {
        &self.client
    }
}

/// Settings for speed and many connections. Without fsync, data still survives a process crash.
const SETTINGS: &str = "fsync = off\nmax_connections = 400\nshared_buffers = 64MB\nlisten_addresses = '127.0.0.1'\n\
    log_line_prefix = '%m [%p] %d '\n";

impl PostgresServer {
    /// Starts an empty server and blocks until it accepts connections.
    ///
    /// All servers of a release are copies of one cluster and have the same system identifier.
    pub fn start(release: Release) -> io::Result<Self> {
        Self::start_with(release, "", &[])
    }

    /// Like [`start`](Self::start), with extra `postgresql.conf` lines and extra files in the data
    /// directory. Only the server can read the files.
    pub fn start_with(release: Release, settings: &str, files: &[(&str, &[u8])]) -> io::Result<Self> {
        Self::start_in(release, settings, files, |_| Ok(Environment::default()))
    }

    /// Starts a server with a separate file system of size `bytes` for
    /// [`PostgresServer::database_on_small_disk`]. Blocks.
    ///
    /// The WAL is stored elsewhere, so a full disk fails writes without crashing the server. The
    /// file system does not survive a restart. Mounting it requires root or user namespaces.
    pub fn start_on_small_disk(release: Release, bytes: u64) -> io::Result<Self> {
        Self::start_in(release, "", &[], |directory| Environment::small_disk(directory.join("disk"), bytes))
    }

    /// Starts a server that supports [`PostgresServer::set_clock`]. Requires Debian's `faketime`. Blocks.
    pub fn start_with_clock(release: Release) -> io::Result<Self> {
        Self::start_in(release, "", &[], |directory| Environment::clock(directory.join("clock")))
    }

    /// Starts a server whose programs run under the command `wrapper`, such as a profiler. Blocks.
    pub fn start_under(release: Release, settings: &str, wrapper: Vec<String>) -> io::Result<Self> {
        Self::start_in(release, settings, &[], |_| Ok(Environment::Wrapped(wrapper)))
    }

    fn start_in(
        release: Release,
        settings: &str,
        files: &[(&str, &[u8])],
        environment: impl FnOnce(&Path) -> io::Result<Environment>,
    ) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        chown_to_server(directory.path())?;
        let data = directory.path().join("data");
        run(Command::new("cp").arg("-a").arg(empty_cluster(release)?).arg(&data))?;
        for (name, content) in files {
            let mut file =
                fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(data.join(name))?;
            file.write_all(content)?;
            chown_to_server(&data.join(name))?;
        }
        let environment = environment(directory.path())?;
        if let Some(disk) = environment.disk() {
            chown_to_server(disk)?;
        }
        Self::run(release, directory, &format!("{SETTINGS}{settings}"), environment)
    }

    /// Starts a streaming standby called `name` and blocks until it accepts connections. This
    /// server is restarted so that its data and current settings can be copied.
    pub fn standby(&self, name: &str) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        chown_to_server(directory.path())?;
        let data = directory.path().join("data");
        self.stop()?;
        let copied = run(Command::new("cp").arg("-a").arg(self.watchdog.directory().join("data")).arg(&data));
        self.restart()?;
        copied?;
        fs::write(data.join("standby.signal"), "")?;
        chown_to_server(&data.join("standby.signal"))?;
        let conninfo = format!("host=127.0.0.1 port={} user=postgres application_name={name}", self.address().port());
        let settings = format!("primary_conninfo = '{conninfo}'");
        Self::run(self.client.release, directory, &settings, Environment::default())
    }

    /// Replaces this stopped server's data with a copy of `primary`, and starts it as a standby. Blocks.
    pub fn follow(&self, primary: &Self) -> io::Result<()> {
        let data = self.watchdog.directory().join("data");
        fs::remove_dir_all(&data)?;
        let options = ["--write-recovery-conf", "--checkpoint=fast", "--no-sync", "--dbname", &primary.url("postgres")];
        run(unprivileged(&self.program("pg_basebackup")).args(options).arg("--pgdata").arg(&data))?;
        self.configure("")?;
        self.restart()
    }

    /// Starts the cluster in `directory/data`.
    fn run(release: Release, directory: TempDir, settings: &str, environment: Environment) -> io::Result<Self> {
        let watchdog = Watchdog::new(directory, "data/postmaster.pid")?;
        let client = Postgres::new(free_address()?, release);
        let server = Self { client, bin_dir: release.bin_dir()?, watchdog, environment };
        server.configure(settings)?;
        server.pg_ctl(&["start"])?;
        Ok(server)
    }

    /// Appends the listen address and `settings` to `postgresql.conf`. Later lines override earlier ones.
    fn configure(&self, settings: &str) -> io::Result<()> {
        let directory = self.watchdog.directory();
        let listen = format!("port = {}\nunix_socket_directories = '{}'\n", self.address().port(), directory.display());
        let mut file = fs::OpenOptions::new().append(true).open(directory.join("data/postgresql.conf"))?;
        write!(file, "\n{listen}{settings}\n")
    }

    /// Returns the path of one of this release's programs, such as `pgbench`.
    pub fn program(&self, name: &str) -> PathBuf {
        self.bin_dir.join(name)
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.watchdog.log_file()
    }

    /// Returns the URL of a database at another address, such as a pooler or proxy.
    pub fn url_at(address: SocketAddr, database: &str) -> String {
        format!("postgres://postgres@{address}/{database}")
    }

    /// Creates a database on the small disk and returns its name. Fails if called twice.
    pub async fn database_on_small_disk(&self) -> io::Result<String> {
        let disk = self.environment.disk().ok_or_else(|| io::Error::other("the server has no small disk"))?;
        self.execute("postgres", &format!("CREATE TABLESPACE small LOCATION '{}'", disk.display())).await?;
        self.create_database("TABLESPACE small").await
    }

    /// Fills the small disk completely, or frees the space if `full` is false.
    pub async fn fill_disk(&self, full: bool) -> io::Result<()> {
        let disk = self.environment.disk().ok_or_else(|| io::Error::other("the server has no small disk"))?;
        let filler = disk.join("filler");
        let filler = filler.display();
        // Only the server's processes can see the mount. `cat` fails once the disk is full.
        let program = if full { format!("cat /dev/zero > {filler} || true") } else { format!("rm -f {filler}") };
        self.execute("postgres", &format!("COPY (SELECT) TO PROGRAM '{program}'")).await
    }

    /// Offsets the server's clock from the system clock by `seconds`.
    pub fn set_clock(&self, seconds: i64) -> io::Result<()> {
        self.environment.set_clock(seconds)
    }

    /// Pauses or resumes all server processes to simulate a hung host.
    pub fn pause(&self, paused: bool) -> io::Result<()> {
        let signal = if paused { Signal::STOP } else { Signal::CONT };
        let postmaster = self.pid()?;
        // Signal the postmaster first so that it cannot fork more children.
        kill_process(postmaster, signal)?;
        for process in usage::children(postmaster.as_raw_nonzero().get())? {
            match kill_process(process, signal) {
                // The process may have exited since it was listed.
                Ok(()) | Err(rustix::io::Errno::SRCH) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn pid(&self) -> io::Result<Pid> {
        let pid_file = fs::read_to_string(self.watchdog.directory().join("data/postmaster.pid"))?;
        let pid = pid_file.lines().next().and_then(|line| line.trim().parse().ok()).and_then(Pid::from_raw);
        pid.ok_or_else(|| io::Error::other("the server has no pid"))
    }

    /// Crashes and restarts the server, without closing connections or flushing data. Blocks.
    pub fn crash(&self) -> io::Result<()> {
        self.pg_ctl(&["restart", "-m", "immediate"])
    }

    /// Shuts the server down cleanly and disconnects its clients. Blocks.
    pub fn stop(&self) -> io::Result<()> {
        self.pg_ctl(&["stop", "-m", "fast"])
    }

    /// Crashes the server without restarting it. Blocks.
    pub fn kill(&self) -> io::Result<()> {
        self.pg_ctl(&["stop", "-m", "immediate"])
    }

    /// Promotes a standby to primary. Blocks.
    pub fn promote(&self) -> io::Result<()> {
        self.pg_ctl(&["promote"])
    }

    /// Starts a stopped server. Blocks.
    pub fn restart(&self) -> io::Result<()> {
        self.pg_ctl(&["start"])
    }

    /// Returns the CPU time of all server processes, including those that have exited.
    pub fn cpu_time(&self) -> io::Result<Duration> {
        usage::cpu_time_with_children(self.pid()?.as_raw_nonzero().get())
    }

    fn pg_ctl(&self, args: &[&str]) -> io::Result<()> {
        let data = self.watchdog.directory().join("data");
        let mut command = self.environment.command(&self.bin_dir.join("pg_ctl"))?;
        // On macOS, the server refuses to start without a valid locale.
        command.env("LC_ALL", "C");
        run(command.arg("-D").arg(data).arg("-l").arg(self.log_file()).args(["-w", "-t", "60", "-s"]).args(args))
    }
}

/// Returns a data directory that `initdb` created once. Copying it is faster than `initdb`.
///
/// It is cached with the release's programs, so reinstalling them discards it.
fn empty_cluster(release: Release) -> io::Result<PathBuf> {
    let bin_dir = release.bin_dir()?;
    let cached = bin_dir.with_file_name("empty-cluster");
    let lock = fs::File::create(cached.with_extension("lock"))?;
    lock.lock()?;
    if !cached.exists() {
        let partial = TempDir::new_in(bin_dir.join(".."))?;
        chown_to_server(partial.path())?;
        let options = ["--auth=trust", "--username=postgres", "--encoding=UTF8", "--locale=C"];
        run(unprivileged(&bin_dir.join("initdb")).args(options).arg(partial.path()))?;
        fs::rename(partial.keep(), &cached)?;
    }
    Ok(cached)
}

fn chown_to_server(path: &Path) -> io::Result<()> {
    if geteuid().is_root() { chown(path, Some(NOBODY), Some(NOBODY)) } else { Ok(()) }
}

/// Builds a command that runs as `nobody` if the tests run as root.
fn unprivileged(program: &Path) -> Command {
    if !geteuid().is_root() {
        return Command::new(program);
    }
    let mut command = Command::new("setpriv");
    command.args([format!("--reuid={NOBODY}"), format!("--regid={NOBODY}"), "--clear-groups".to_owned()]).arg(program);
    command
}

/// Runs a command and includes its output in any error. Output goes to a file because a daemon
/// would inherit a pipe and keep it open.
fn run(command: &mut Command) -> io::Result<()> {
    let mut output = tempfile::tempfile()?;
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
    let mut message = String::new();
    io::Seek::rewind(&mut output)?;
    io::Read::read_to_string(&mut output, &mut message)?;
    Err(io::Error::other(format!("{}: {status}: {message}", command.get_program().display())))
}
