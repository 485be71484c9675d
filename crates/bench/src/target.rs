//! A target is one program with its own empty store.

use std::fmt;
use std::path::PathBuf;

use crate::Result;
use crate::compare::{Comparison, Config, Workload};
use crate::database::{Database, Store, Usage};
use crate::load::{Keys, Load};
use crate::server::Server;

/// The number of requests that a store receives before its initial size is measured.
const INITIAL_REQUESTS: u64 = 200;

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
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Floor => "floor",
            Self::Oncekey => "oncekey",
            Self::Baseline => "baseline",
        })
    }
}

/// Identifies a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Setup {
    pub(crate) store: Store,
    pub(crate) program: Program,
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
    /// Holds the keys of an application that does not keep them in its database. It is not measured.
    pub(crate) _key_store: Database,
}

impl Target {
    pub(crate) fn new(server: Server, database: Database) -> Self {
        Self { server, database, _key_store: Database::Memory }
    }
}

impl Programs {
    /// Starts each program on each store, skipping the baseline if there is none.
    pub(crate) async fn start(
        &self,
        stores: &[Store],
        programs: &[Program],
        upstream: &Server,
    ) -> Result<Vec<(Setup, Target)>> {
        let mut targets = Vec::new();
        for setup in stores.iter().flat_map(|&store| programs.iter().map(move |program| program.on(store))) {
            let gateway = match (setup.program, &self.baseline) {
                (Program::Floor, _) => None,
                (Program::Oncekey, _) => Some(&self.gateway),
                (Program::Baseline, Some(baseline)) => Some(baseline),
                (Program::Baseline, None) => continue,
            };
            let database = Database::start(setup.store)?;
            let server = match gateway {
                Some(gateway) => Server::gateway(gateway, upstream.address, &database.url(), &[]).await?,
                None => Server::floor(upstream.address, Some(&database.url())).await?,
            };
            targets.push((setup, Target::new(server, database)));
        }
        Ok(targets)
    }
}

/// The results of first executions on several targets, which are identified by names of type `N`.
pub(crate) struct Executions<N> {
    pub(crate) comparison: Comparison<N>,
    /// The growth of each target's database per request.
    usage: Vec<(N, Usage)>,
}

impl<N: Copy + fmt::Display + PartialEq> Executions<N> {
    pub(crate) async fn measure(config: Config, targets: &[(N, Target)], workload: Workload) -> Result<Self> {
        let mut usage = Vec::new();
        for (name, target) in targets {
            // A store allocates some space only once, which must not count as the size of records.
            Load::execute(Keys::fresh(), INITIAL_REQUESTS).send(target.server.address, config.clients).await?;
            usage.push((*name, target.database.usage().await?));
        }
        let comparison = Comparison::run(config, targets, async |config, target| {
            config.measure_with_database(&target.server, &target.database, workload).await
        })
        .await?;
        for ((name, target), (_, usage)) in targets.iter().zip(&mut usage) {
            *usage = target.database.usage().await?.per_request(*usage, comparison.get(*name).median().requests);
        }
        Ok(Self { comparison, usage })
    }

    pub(crate) fn usage(&self, name: N) -> Usage {
        let (_, usage) = self.usage.iter().find(|(other, _)| *other == name).expect("the target was measured");
        *usage
    }
}
