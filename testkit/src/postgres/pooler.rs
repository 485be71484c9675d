//! PgBouncer, which may run each transaction on another connection, and Pgpool-II, which sends reads to a standby.

use std::fs;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Postgres, PostgresServer, chown_to_server, run, unprivileged};
use crate::watchdog::Watchdog;
use crate::{block_until, free_address};

const PGPOOL: &str = "/usr/sbin/pgpool";

/// A running pooler. It stops when this value is dropped or the process exits.
#[derive(Debug)]
pub struct Pooler {
    address: SocketAddr,
    watchdog: Watchdog,
}

impl Pooler {
    /// Starts PgBouncer in transaction mode for all databases of a server, without support for prepared
    /// statements. Blocks until it listens.
    pub fn start(server: &Postgres) -> io::Result<Self> {
        Self::start_with(server, 10)
    }

    /// Like [`start`](Self::start), with a pool size of `connections` per database.
    pub fn start_with(server: &Postgres, connections: u32) -> io::Result<Self> {
        Self::pgbouncer(server, &format!("pool_mode = transaction\ndefault_pool_size = {connections}\n"))
    }

    /// Like [`start`](Self::start), with these pool settings.
    pub fn pgbouncer(server: &Postgres, settings: &str) -> io::Result<Self> {
        let (address, watchdog) = (free_address()?, watch_new_directory()?);
        let (path, target) = (watchdog.directory().display(), server.address().port());
        let mut configuration = format!(
            "[databases]\n* = host=127.0.0.1 port={target}\n[pgbouncer]\nlisten_addr = {}\nlisten_port = {}\n\
             unix_socket_dir =\nauth_type = trust\nauth_file = {path}/users.txt\nserver_idle_timeout = 5\n\
             server_login_retry = 1\nmax_client_conn = 1000\nlogfile = {path}/log\npidfile = {path}/pid\n{settings}",
            address.ip(),
            address.port(),
        );
        if tracks_prepared_statements()? {
            configuration.push_str("max_prepared_statements = 0\n");
        }
        write(&watchdog, "users.txt", "\"postgres\" \"\"\n")?;
        let file = write(&watchdog, "pgbouncer.ini", &configuration)?;
        run(unprivileged(pgbouncer_program()).args(["-d", "-q"]).arg(file))?;
        block_until("PgBouncer to listen", || TcpStream::connect(address).is_ok())?;
        Ok(Self { address, watchdog })
    }

    /// Starts Pgpool-II with `settings`. Every statement that it balances goes to the standby. Blocks until it listens.
    pub fn pgpool(primary: &Postgres, standby: &Postgres, settings: &str) -> io::Result<Self> {
        let (address, watchdog) = (free_address()?, watch_new_directory()?);
        let path = watchdog.directory().display();
        // Version 4.4 renamed `socket_dir`. Unknown settings are ignored.
        let configuration = format!(
            "listen_addresses = '{}'\nport = {}\npcp_listen_addresses = ''\nsr_check_user = 'postgres'\n\
             backend_hostname0 = '127.0.0.1'\nbackend_port0 = {}\nbackend_weight0 = 0\n\
             backend_hostname1 = '127.0.0.1'\nbackend_port1 = {}\nbackend_weight1 = 1\n\
             socket_dir = '{path}'\nunix_socket_directories = '{path}'\npcp_socket_dir = '{path}'\n\
             logdir = '{path}'\npid_file_name = '{path}/pid'\n{settings}",
            address.ip(),
            address.port(),
            primary.address().port(),
            standby.address().port(),
        );
        let file = write(&watchdog, "pgpool.conf", &configuration)?;
        // As a daemon, it would discard its log.
        let script = format!("{PGPOOL} --dont-detach --config-file \"$0\" > {path}/log 2>&1 &");
        run(unprivileged(Path::new("sh")).args(["-c", &script]).arg(file))?;
        block_until("Pgpool-II to listen", || TcpStream::connect(address).is_ok())?;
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

/// Debian's directory is not on an ordinary user's `PATH`. Homebrew's is.
fn pgbouncer_program() -> &'static Path {
    let debian = Path::new("/usr/sbin/pgbouncer");
    if debian.exists() { debian } else { Path::new("pgbouncer") }
}

fn watch_new_directory() -> io::Result<Watchdog> {
    let directory = crate::scratch_dir()?;
    chown_to_server(directory.path())?;
    Watchdog::new(directory, "pid")
}

/// Writes a file in the pooler's directory and returns its path.
fn write(watchdog: &Watchdog, name: &str, content: &str) -> io::Result<PathBuf> {
    let path = watchdog.directory().join(name);
    fs::write(&path, content)?;
    chown_to_server(&path).map(|()| path)
}

/// Returns whether PgBouncer is 1.21 or newer. Older versions reject `max_prepared_statements`.
fn tracks_prepared_statements() -> io::Result<bool> {
    let output = Command::new(pgbouncer_program()).arg("--version").output()?;
    let output = String::from_utf8_lossy(&output.stdout);
    let version = output.split_whitespace().nth(1).unwrap_or_default();
    let components: Vec<u32> = version.split('.').map_while(|part| part.parse().ok()).collect();
    Ok(components >= vec![1, 21])
}
