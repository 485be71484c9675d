//! Runs a server with a small disk, an adjustable clock or a profiler.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::{getegid, geteuid};

use super::{NOBODY, chown_to_server, unprivileged};

/// The conditions that a server runs under.
#[derive(Clone, Debug, Default)]
pub(super) enum Environment {
    #[default]
    Normal,
    /// A private tmpfs that lasts as long as the server.
    SmallDisk { directory: PathBuf, bytes: u64 },
    /// A clock whose offset is read from this file.
    Clock(PathBuf),
    /// A command that runs the server's programs.
    Wrapped(Vec<String>),
}

impl Environment {
    pub(super) fn small_disk(directory: PathBuf, bytes: u64) -> io::Result<Self> {
        fs::create_dir(&directory)?;
        Ok(Self::SmallDisk { directory, bytes })
    }

    pub(super) fn clock(file: PathBuf) -> io::Result<Self> {
        set_clock(&file, 0)?;
        Ok(Self::Clock(file))
    }

    pub(super) fn disk(&self) -> Option<&Path> {
        if let Self::SmallDisk { directory, .. } = self { Some(directory) } else { None }
    }

    /// Offsets the clock by `seconds`.
    pub(super) fn set_clock(&self, seconds: i64) -> io::Result<()> {
        let Self::Clock(file) = self else { return Err(io::Error::other("the server has no adjustable clock")) };
        set_clock(file, seconds)
    }

    /// Builds a command that runs `program` in this environment.
    pub(super) fn command(&self, program: &Path) -> io::Result<Command> {
        let file = match self {
            Self::Normal => return Ok(unprivileged(program)),
            Self::SmallDisk { directory, bytes } => return Ok(with_tmpfs(directory, *bytes, &unprivileged(program))),
            Self::Wrapped(wrapper) => {
                let mut command = unprivileged(Path::new("env"));
                command.args(wrapper).arg(program);
                return Ok(command);
            }
            Self::Clock(file) => file,
        };
        // Preload after dropping privileges. The server cannot access libfaketime state created by root.
        let mut command = unprivileged(Path::new("env"));
        command.arg(env_assignment("LD_PRELOAD", &libfaketime()?)).arg(env_assignment("FAKETIME_TIMESTAMP_FILE", file));
        // Reread the offset on every call, and leave the monotonic clock alone so that timeouts work.
        command.args(["FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1"]).arg(program);
        Ok(command)
    }
}

fn env_assignment(name: &str, value: &Path) -> OsString {
    let mut assignment = OsString::from(format!("{name}="));
    assignment.push(value);
    assignment
}

/// Wraps a command in a mount namespace with a tmpfs at `directory`.
fn with_tmpfs(directory: &Path, bytes: u64, inner: &Command) -> Command {
    let is_root = geteuid().is_root();
    let owner = if is_root { format!(",uid={NOBODY},gid={NOBODY}") } else { String::new() };
    let mount = format!("mount -t tmpfs -o size={bytes},mode=700{owner} tmpfs \"$0\" && exec \"$@\"");
    let mut command = Command::new("unshare");
    if !is_root {
        command.args(["--user", "--map-root-user"]);
    }
    command.args(["--mount", "sh", "-c", &mount]).arg(directory);
    if !is_root {
        // Map back to the original user, since PostgreSQL does not run as root.
        let (user, group) = (geteuid().as_raw(), getegid().as_raw());
        command.args(["unshare", "--user", &format!("--map-user={user}"), &format!("--map-group={group}")]);
    }
    command.arg(inner.get_program()).args(inner.get_args());
    command
}

/// Replaces the file atomically, since the server may read it at any time.
fn set_clock(file: &Path, seconds: i64) -> io::Result<()> {
    let temp = file.with_extension("new");
    fs::write(&temp, format!("{seconds:+}\n"))?;
    chown_to_server(&temp)?;
    fs::rename(&temp, file)
}

/// Returns the path of Debian's `libfaketime`.
pub fn libfaketime() -> io::Result<PathBuf> {
    let library = format!("/usr/lib/{}-linux-gnu/faketime/libfaketimeMT.so.1", std::env::consts::ARCH);
    let library = PathBuf::from(library);
    let missing = || io::Error::new(io::ErrorKind::NotFound, format!("{}: install faketime", library.display()));
    if library.exists() { Ok(library) } else { Err(missing()) }
}
