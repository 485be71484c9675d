//! Measures the CPU time that the Python package adds to an application that does a realistic amount of work.

use std::fmt::Write as _;

use super::python::{self, POOL_SIZE, PROTECTIONS, Protection, SHOP, SHOP_WITH_NEW_CONNECTIONS};
use crate::Result;
use crate::compare::{Comparison, Config, Workload};
use crate::report::Report;

pub(crate) async fn run(config: Config) -> Result<Report> {
    let package = python::build_package()?;
    let config = Config { clients: POOL_SIZE, warm_up: config.duration / 4, ..config };
    let protections = &PROTECTIONS[..SHOP.protections];
    let mut method = String::new();
    let mut rows = String::new();
    for application in [SHOP, SHOP_WITH_NEW_CONNECTIONS] {
        let mut targets = Vec::new();
        for Protection { keys, .. } in protections {
            targets.push((*keys, application.start(keys, &package).await?));
        }
        let comparison = Comparison::run(config, &targets, async |config, target| {
            config.measure_with_database(&target.server, &target.database, Workload::FirstExecution).await
        })
        .await?;
        method = comparison.method();
        for Protection { name, keys, baseline } in protections {
            let series = comparison.get(keys);
            let (python, postgres) = (series.median().cpu / 1e3, series.median().database_cpu / 1e3);
            let ratios = baseline.map(|own| series.cpu_ratios(comparison.get(own)).to_string()).unwrap_or_default();
            writeln!(rows, "| {} | {name} | {python:.1} | {postgres:.1} | {ratios} |", application.name)?;
        }
    }
    let text = format!(
        "{method} CPU time per request.\n\n\
         | Connections | Protection | Python ms | PostgreSQL ms | Total, relative to the own table |\n\
         |---|---|---:|---:|---:|\n{rows}"
    );
    Ok(Report::new("python-realistic", text))
}
