//! Listeners, unique ports and directories, and the open file limit.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, LazyLock};

use parking_lot::Mutex;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tempfile::TempDir;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;

/// A TCP server on a free loopback port. Dropping it closes the listener and all connections.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    _task: JoinSet<Infallible>,
}

impl Server {
    /// Runs `serve` in a new task for each connection, with a handle to `state`.
    pub(crate) async fn start<S, F>(state: &Arc<S>, serve: fn(TcpStream, Arc<S>) -> F) -> io::Result<Self>
    where
        S: Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let state = Arc::clone(state);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                tokio::select! {
                    Ok((stream, _)) = listener.accept() => drop(connections.spawn(serve(stream, Arc::clone(&state)))),
                    Some(_) = connections.join_next() => {}
                }
            }
        });
        Ok(Self { address, _task: task })
    }
}

/// Connects with Nagle's algorithm disabled.
pub(crate) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Reserves a loopback address for the life of this process. Use it for a server that restarts on
/// the same port, or to get a refused connection.
///
/// The port stays bound without listening, so the kernel never assigns it automatically. A server
/// can still bind it explicitly with `SO_REUSEADDR`, which most servers set. Only Linux allows that, so other
/// systems get a port that is merely free now.
pub fn free_address() -> io::Result<SocketAddr> {
    static RESERVED: Mutex<Vec<TcpSocket>> = Mutex::new(Vec::new());
    // Each reservation holds a descriptor, and a test run can exceed the default soft limit.
    static FILE_LIMIT: LazyLock<io::Result<Option<u64>>> = LazyLock::new(raise_open_files);
    let _ = &*FILE_LIMIT;
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    let address = socket.local_addr()?;
    if cfg!(target_os = "linux") {
        RESERVED.lock().push(socket);
    }
    Ok(address)
}

/// Creates a temporary directory that is deleted on drop.
pub fn scratch_dir() -> io::Result<TempDir> {
    tempfile::Builder::new().prefix("oncekey-test-").tempdir()
}

/// Raises the open file limit of this process and its future children to the hard limit. Returns
/// the new limit, or `None` if unlimited.
pub fn raise_open_files() -> io::Result<Option<u64>> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // macOS reports no hard limit, but may refuse more than its `OPEN_MAX`.
    let current = if cfg!(target_os = "macos") { maximum.or(Some(10_240)) } else { maximum };
    setrlimit(Resource::Nofile, Rlimit { current, maximum })?;
    Ok(current)
}

/// Returns 16 random hexadecimal digits, for names that must be unique across test processes.
pub(crate) fn unique_id() -> String {
    format!("{:016x}", getrandom::u64().expect("the system provides random numbers"))
}
