//! A target is one program with its own empty store.

use std::fmt;

use crate::Result;
use crate::compare::{Comparison, Config, Workload};
use crate::database::{Database, Usage};
use crate::load::{Keys, Load};
use crate::server::Server;

/// The number of requests that a store receives before its initial size is measured.
const INITIAL_REQUESTS: u64 = 200;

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
            config.measure(&target.server, &target.database, workload).await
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
