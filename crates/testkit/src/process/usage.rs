//! Process resource usage from `/proc`. Linux only.

use std::fs;
use std::io;
use std::time::Duration;

use rustix::process::Pid;

/// The memory of a process, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryUsage {
    /// Current resident set size (`VmRSS`).
    pub resident: u64,
    /// Peak resident set size (`VmHWM`).
    pub peak: u64,
    /// Peak virtual memory size (`VmPeak`).
    pub reserved: u64,
}

pub(super) fn memory(pid: i32) -> io::Result<MemoryUsage> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let bytes = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let kibibytes = line.and_then(|rest| rest.trim().strip_suffix(" kB")).and_then(|text| text.parse::<u64>().ok());
        kibibytes.map(|kibibytes| kibibytes * 1024).ok_or_else(|| missing(name))
    };
    Ok(MemoryUsage { resident: bytes("VmRSS:")?, peak: bytes("VmHWM:")?, reserved: bytes("VmPeak:")? })
}

pub(super) fn cpu_time(pid: i32) -> io::Result<Duration> {
    let fields = stat_fields(pid)?;
    Ok(ticks(fields[UTIME] + fields[UTIME + 1]))
}

/// Returns the CPU time of a process and its running and reaped children.
pub(crate) fn cpu_time_with_children(pid: i32) -> io::Result<Duration> {
    let mut total: u64 = stat_fields(pid)?[UTIME..].iter().sum();
    for child in children(pid)? {
        // A child that just exited is included in the parent's total on the next call.
        if let Ok(fields) = stat_fields(child.as_raw_nonzero().get()) {
            total += fields[UTIME] + fields[UTIME + 1];
        }
    }
    Ok(ticks(total))
}

/// Returns the current children of a process.
pub fn children(pid: i32) -> io::Result<Vec<Pid>> {
    let mut children = Vec::new();
    for process in fs::read_dir("/proc")? {
        let Some(child) = process?.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        if stat_fields(child).is_ok_and(|fields| fields[PPID] == u64::from(pid.unsigned_abs())) {
            children.extend(Pid::from_raw(child));
        }
    }
    Ok(children)
}

/// Indexes into [`stat_fields`]. `utime` is followed by `stime`, `cutime` and `cstime`.
const PPID: usize = 0;
const UTIME: usize = 10;

/// Returns the fields of `/proc/PID/stat` from `ppid` to `cstime`.
fn stat_fields(pid: i32) -> io::Result<[u64; 14]> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    // The second field is the program's name in parentheses and may itself hold spaces and parentheses.
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    // Some unused fields may be negative.
    let fields = after_name.split_whitespace().skip(1).map(|field| field.parse().unwrap_or(0));
    fields.take(14).collect::<Vec<u64>>().try_into().map_err(|_| missing("utime"))
}

fn ticks(ticks: u64) -> Duration {
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second())
}

fn missing(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("/proc has no {name} for a process that has ended"))
}
