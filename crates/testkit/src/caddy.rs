//! Caddy as a reverse proxy. It forwards requests with Go's HTTP client, as Traefik does.

use std::io;
use std::net::SocketAddr;
use std::process::Command;

use crate::{Process, TempDir, free_address, scratch_dir, tool_directory};

/// A running Caddy with its default settings. Killed on drop.
#[derive(Debug)]
pub struct Caddy {
    address: SocketAddr,
    _process: Process,
    _directory: TempDir,
}

impl Caddy {
    /// Starts a proxy for `upstream` on a free port and waits until it listens.
    pub async fn start(upstream: SocketAddr) -> io::Result<Self> {
        let (address, directory) = (free_address()?, scratch_dir()?);
        let site = format!("http://:{} {{\nbind {}\nreverse_proxy {upstream}\n}}\n", address.port(), address.ip());
        std::fs::write(directory.path().join("Caddyfile"), format!("{{\nadmin off\n}}\n{site}"))?;
        let mut command = Command::new(tool_directory("caddy")?.join("bin/caddy"));
        // Caddy keeps its state under `HOME`.
        command.arg("run").current_dir(directory.path()).env_clear().env("HOME", directory.path());
        let process = Process::start(&mut command)?;
        process.stderr().wait_for("serving initial configuration").await?;
        Ok(Self { address, _process: process, _directory: directory })
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns `http://ADDRESS`, for use with `--upstream`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}
