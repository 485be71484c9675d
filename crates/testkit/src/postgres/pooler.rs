//! PgBouncer in transaction mode, where each transaction may use a different server connection.

use std::fs;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Postgres, PostgresServer, chown_to_server, run, unprivileged};
use crate::watchdog::Watchdog;
use crate::{block_until, free_address};

const PROGRAM: &str = "/usr/sbin/pgbouncer";

/// A running PgBouncer. It stops when this value is dropped or the process exits.
#[derive(Debug)]
pub struct Pooler {
    address: SocketAddr,
    watchdog: Watchdog,
}

impl Pooler {
    /// Starts PgBouncer for all databases of a server, without support for prepared statements.
    /// Blocks until it listens.
    pub fn start(server: &Postgres) -> io::Result<Self> {
        Self::start_with(server, 10)
    }

    /// Like [`start`](Self::start), with a pool size of `connections` per database.
    pub fn start_with(server: &Postgres, connections: u32) -> io::Result<Self> {
        let directory = crate::scratch_dir()?;
        chown_to_server(directory.path())?;
        let address = free_address()?;
        let target = server.address();
        let path = directory.path().to_owned();
        let path = path.display();
        let mut configuration = format!(
            "[databases]\n* = host={} port={}\n[pgbouncer]\nlisten_addr = {}\nlisten_port = {}\nunix_socket_dir =\n\
             auth_type = trust\nauth_file = {path}/users.txt\npool_mode = transaction\nserver_idle_timeout = 5\n\
             server_login_retry = 1\n\
             max_client_conn = 1000\ndefault_pool_size = {connections}\nlogfile = {path}/log\npidfile = {path}/pid\n",
            target.ip(),
            target.port(),
            address.ip(),
            address.port(),
        );
        if tracks_prepared_statements()? {
            configuration.push_str("max_prepared_statements = 0\n");
        }
        for (name, content) in [("users.txt", "\"postgres\" \"\"\n"), ("pgbouncer.ini", &configuration)] {
            fs::write(directory.path().join(name), content)?;
            chown_to_server(&directory.path().join(name))?;
        }
        let ini = directory.path().join("pgbouncer.ini");
        let watchdog = Watchdog::new(directory, "pid")?;
        run(unprivileged(Path::new(PROGRAM)).args(["-d", "-q"]).arg(ini))?;
        block_until("PgBouncer to listen", || TcpStream::connect(address).is_ok())?;
        Ok(Self { address, watchdog })
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.watchdog.log_file()
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the URL of a database through this pooler.
    pub fn url(&self, database: &str) -> String {
        PostgresServer::url_at(self.address, database)
    }
}

/// Returns whether PgBouncer is 1.21 or newer. Older versions reject `max_prepared_statements`.
fn tracks_prepared_statements() -> io::Result<bool> {
    let output = Command::new(PROGRAM).arg("--version").output()?;
    let output = String::from_utf8_lossy(&output.stdout);
    let version = output.split_whitespace().nth(1).unwrap_or_default();
    let components: Vec<u32> = version.split('.').map_while(|part| part.parse().ok()).collect();
    Ok(components >= vec![1, 21])
}
