//! Ground to stand on: ports and directories that no other test uses, and files enough for many connections.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::LazyLock;

use parking_lot::Mutex;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tempfile::TempDir;
use tokio::net::TcpSocket;

/// A loopback address on which nothing listens, and which nobody else gets while this process runs: for programs that are told
/// where to listen, again after each restart, and for tests that need a refused connection.
///
/// The port stays bound, without listening. The system gives such a port to no server and no client of its own accord, but whoever
/// asks for it by number may listen on it, if both allow its reuse, as all usual servers do.
pub fn free_address() -> io::Result<SocketAddr> {
    static RESERVED: Mutex<Vec<TcpSocket>> = Mutex::new(Vec::new());
    // A run of tests starts more programs than many systems let a process have files at first.
    static ROOM: LazyLock<io::Result<Option<u64>>> = LazyLock::new(raise_open_files);
    let _ = &*ROOM;
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    let address = socket.local_addr()?;
    RESERVED.lock().push(socket);
    Ok(address)
}

/// A directory of the test's own, deleted with everything in it when dropped.
pub fn scratch_dir() -> io::Result<TempDir> {
    tempfile::Builder::new().prefix("oncekey-test-").tempdir()
}

/// Raises how many files and sockets this process, and each that it starts from now on, may have open to the most that
/// the system allows, and gives that number (`None`: no limit). For tests with thousands of connections.
pub fn raise_open_files() -> io::Result<Option<u64>> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;
    Ok(maximum)
}

/// Returns 16 random hexadecimal digits, for names that must be unique across test processes.
pub(crate) fn unique_id() -> String {
    format!("{:016x}", getrandom::u64().expect("the system provides random numbers"))
}
