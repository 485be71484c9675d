//! PgBouncer in transaction mode: each transaction may run on another of the server's connections.

use std::fs;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Postgres, PostgresServer, give, run, unprivileged};
use crate::watch::Watched;
use crate::{block_until, free_address};

const PROGRAM: &str = "/usr/sbin/pgbouncer";

/// A running PgBouncer. Gone with the value, or with the process.
#[derive(Debug)]
pub struct Pooler {
    address: SocketAddr,
    watched: Watched,
}

impl Pooler {
    /// Starts PgBouncer for all databases of a server, without support for prepared statements.
    /// Blocks until it listens.
    pub fn start(server: &Postgres) -> io::Result<Self> {
        Self::start_with(server, 10)
    }

    /// The same with so many of the server's connections for each database.
    pub fn start_with(server: &Postgres, connections: u32) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        give(directory.path())?;
        let (address, to) = (free_address()?, server.address());
        let path = directory.path().to_owned();
        let path = path.display();
        let mut configuration = format!(
            "[databases]\n* = host={} port={}\n[pgbouncer]\nlisten_addr = {}\nlisten_port = {}\nunix_socket_dir =\n\
             auth_type = trust\nauth_file = {path}/users.txt\npool_mode = transaction\nserver_idle_timeout = 5\n\
             max_client_conn = 1000\ndefault_pool_size = {connections}\nlogfile = {path}/log\npidfile = {path}/pid\n",
            to.ip(),
            to.port(),
            address.ip(),
            address.port(),
        );
        if tracks_prepared_statements()? {
            configuration.push_str("max_prepared_statements = 0\n");
        }
        for (name, content) in [("users.txt", "\"postgres\" \"\"\n"), ("pgbouncer.ini", &configuration)] {
            fs::write(directory.path().join(name), content)?;
            give(&directory.path().join(name))?;
        }
        let ini = directory.path().join("pgbouncer.ini");
        let watched = Watched::over(directory, "pid")?;
        run(unprivileged(Path::new(PROGRAM)).args(["-d", "-q"]).arg(ini))?;
        block_until("PgBouncer to listen", || TcpStream::connect(address).is_ok())?;
        Ok(Self { address, watched })
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.watched.log_file()
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of a database by way of it.
    pub fn url(&self, database: &str) -> String {
        PostgresServer::url_by(self.address, database)
    }
}

/// Returns whether PgBouncer is 1.21 or newer. Older versions reject `max_prepared_statements`.
fn tracks_prepared_statements() -> io::Result<bool> {
    let output = Command::new(PROGRAM).arg("--version").output()?;
    let output = String::from_utf8_lossy(&output.stdout);
    let version = output.split_whitespace().nth(1).unwrap_or_default();
    Ok(version.split('.').map_while(|part| part.parse::<u32>().ok()).ge([1, 21]))
}
