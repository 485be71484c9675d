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
    pub peak_virtual: u64,
}

/// Returns the current memory usage of a process.
pub fn memory(pid: i32) -> io::Result<MemoryUsage> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let bytes = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let kibibytes = line.and_then(|rest| rest.trim().strip_suffix(" kB")).and_then(|text| text.parse::<u64>().ok());
        kibibytes.map(|kibibytes| kibibytes * 1024).ok_or_else(|| missing(name))
    };
    Ok(MemoryUsage { resident: bytes("VmRSS:")?, peak: bytes("VmHWM:")?, peak_virtual: bytes("VmPeak:")? })
}

/// Returns the CPU time of a process and its running and reaped children.
pub(crate) fn cpu_time_with_children(pid: i32) -> io::Result<Duration> {
    let parent = Stat::read(pid)?;
    let mut total = parent.own_ticks + parent.reaped_child_ticks;
    for child in children(pid)? {
        // A child that just exited is included in the parent's total on the next call.
        if let Ok(stat) = Stat::read(child.as_raw_nonzero().get()) {
            total += stat.own_ticks;
        }
    }
    Ok(ticks_to_duration(total))
}

/// Returns the current children of a process.
pub fn children(pid: i32) -> io::Result<Vec<Pid>> {
    let mut children = Vec::new();
    for process in fs::read_dir("/proc")? {
        let Some(child) = process?.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        if Stat::read(child).is_ok_and(|stat| stat.parent_pid == u64::from(pid.unsigned_abs())) {
            children.extend(Pid::from_raw(child));
        }
    }
    Ok(children)
}

/// The fields of `/proc/PID/stat` that this module uses. See `proc_pid_stat(5)`.
struct Stat {
    parent_pid: u64,
    /// User and system CPU time, in clock ticks.
    own_ticks: u64,
    /// The CPU time of the children that the process has waited for.
    reaped_child_ticks: u64,
}

impl Stat {
    fn read(pid: i32) -> io::Result<Self> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
        // The second field is the program's name in parentheses and may itself hold spaces and parentheses.
        let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
        // Only fields that are skipped below can fail to parse.
        let fields: Vec<u64> = after_name.split_whitespace().map(|field| field.parse().unwrap_or(0)).collect();
        let Some(&[_state, parent_pid, .., user, system, child_user, child_system]) = fields.first_chunk::<15>() else {
            return Err(missing("utime"));
        };
        Ok(Self { parent_pid, own_ticks: user + system, reaped_child_ticks: child_user + child_system })
    }
}

fn ticks_to_duration(ticks: u64) -> Duration {
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second())
}

fn missing(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("/proc has no {name} for a process that has ended"))
}
