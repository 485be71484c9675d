//! Runs programs under Valgrind's callgrind, and reads its profiles.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{PostgresServer, Release, TempDir, scratch_dir};

use crate::Result;
use crate::database::Database;

/// Returns the options of `valgrind` that write a profile to `file` at exit, and the first dump to `FILE.1`.
pub(crate) fn options(file: &Path) -> [String; 3] {
    let output = format!("--callgrind-out-file={}", file.display());
    ["--tool=callgrind".to_owned(), "--compress-strings=no".to_owned(), output]
}

/// Sends a command, such as `zero` or `dump`, to a process that runs under callgrind.
pub(crate) fn control(pid: i32, command: &str) -> Result {
    let output = Command::new("vgdb").arg(format!("--pid={pid}")).args(command.split(' ')).output()?;
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into()) }
}

/// Starts PostgreSQL under callgrind. Also returns the directory to which each connection writes its profile.
pub(crate) fn start_postgres(settings: &str) -> Result<(Database, TempDir)> {
    let profiles = scratch_dir()?;
    fs::set_permissions(profiles.path(), Permissions::from_mode(0o777))?; // The server may run as another user.
    let mut valgrind = vec!["valgrind".to_owned(), "--trace-children=yes".to_owned()];
    valgrind.extend(options(&profiles.path().join("%p")));
    valgrind.push("--toggle-collect=PostgresMain".to_owned());
    // Turn off the pipes for vgdb, which are named after the PID. A killed Python process leaves its pipes behind, and
    // a server process of another user would fail to start if it got the same PID.
    valgrind.push("--vgdb=no".to_owned());
    let settings = format!("autovacuum = off\n{settings}");
    let database = Database::Postgres(PostgresServer::start_under(Release::V15, &settings, valgrind)?);
    Ok((database, profiles))
}

/// Stops a server from [`start_postgres`], and returns the profiles of its processes.
pub(crate) fn stop_postgres(database: &Database, profiles: &TempDir) -> Result<Vec<Profile>> {
    database.postgres()?.stop()?;
    fs::read_dir(profiles.path())?.map(|file| Profile::read(&file?.path())).collect()
}

pub(crate) struct Profile(String);

impl Profile {
    pub(crate) fn read(file: &Path) -> Result<Self> {
        Ok(Self(fs::read_to_string(file)?))
    }

    pub(crate) fn instructions(&self) -> Result<u64> {
        let totals = self.0.lines().find_map(|line| line.strip_prefix("totals:"));
        Ok(totals.ok_or("callgrind's profile has no total")?.trim().parse()?)
    }

    /// Counts the calls for which `is_counted` accepts the names of the caller and the callee.
    pub(crate) fn calls(&self, is_counted: impl Fn(&str, &str) -> bool) -> u64 {
        let (mut caller, mut target, mut calls) = ("", "", 0);
        for (name, value) in self.0.lines().filter_map(|line| line.split_once('=')) {
            match name {
                "fn" => caller = value,
                "cfn" => target = value,
                "calls" if is_counted(caller, target) => {
                    calls += value.split(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0);
                }
                _ => {}
            }
        }
        calls
    }
}
