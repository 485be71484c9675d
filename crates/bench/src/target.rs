//! A target is one program with its own empty store.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use crate::compare::{Config, Sample, Workload};
use crate::database::{Database, Store};
use crate::server::Server;
use crate::{Result, delay};

/// The gateway binaries to measure.
pub(crate) struct Programs {
    pub(crate) gateway: PathBuf,
    pub(crate) baseline: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    /// The minimal gateway in `floor.rs`.
    Floor,
    Oncekey,
    /// The gateway binary given with `--baseline`.
    Baseline,
    /// The Node.js application, which needs no upstream and works only with Redis.
    Peer,
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Floor => "floor",
            Self::Oncekey => "oncekey",
            Self::Baseline => "baseline",
            Self::Peer => "@node-idempotency",
        })
    }
}

/// Identifies a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Setup {
    pub(crate) store: Store,
    pub(crate) program: Program,
}

impl Setup {
    pub(crate) const PEER: Self = Program::Peer.on(Store::Redis);

    /// Returns every combination of the stores and the programs. The peer is included only for Redis.
    pub(crate) fn combinations(stores: &[Store], programs: &[Program]) -> Vec<Self> {
        let all = stores.iter().flat_map(|&store| programs.iter().map(move |program| program.on(store)));
        all.filter(|&setup| setup.program != Program::Peer || setup == Self::PEER).collect()
    }
}

impl Program {
    pub(crate) const fn on(self, store: Store) -> Setup {
        Setup { store, program: self }
    }
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.store, self.program)
    }
}

pub(crate) struct Target {
    // The server is declared first so that it stops before its database.
    pub(crate) server: Server,
    pub(crate) database: Database,
}

impl Target {
    pub(crate) async fn measure(&self, config: Config, workload: Workload) -> Result<Sample> {
        config.measure_with_database(&self.server, &self.database, workload).await
    }
}

impl Programs {
    /// Starts a target for each setup, skipping the baseline if there is none. `store_delay` is added
    /// to each round trip to a database server.
    pub(crate) async fn start(
        &self,
        setups: &[Setup],
        upstream: &Server,
        store_delay: Option<Duration>,
    ) -> Result<Vec<(Setup, Target)>> {
        let mut targets = Vec::new();
        for &setup in setups.iter().filter(|setup| setup.program != Program::Baseline || self.baseline.is_some()) {
            let database = Database::start(setup.store)?;
            let mut url = database.url();
            if let Some((address, delay)) = database.address().zip(store_delay) {
                url = url.replace(&address.to_string(), &delay::start(address, delay)?.to_string());
            }
            let server = match (setup.program, &self.baseline) {
                (Program::Floor, _) => Server::floor(upstream.address, Some(&url)).await?,
                (Program::Peer, _) => Server::peer(&url).await?,
                (Program::Baseline, Some(baseline)) => Server::gateway(baseline, upstream.address, &url, &[]).await?,
                _ => Server::gateway(&self.gateway, upstream.address, &url, &[]).await?,
            };
            targets.push((setup, Target { server, database }));
        }
        Ok(targets)
    }
}
