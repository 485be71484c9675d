//! Dispatches parsed arguments to the command implementations.

use std::io::{BufRead, BufReader, IsTerminal as _};
use std::path::Path;

use oncekey_store::pasted::display_path;
use oncekey_store::{AuditFilter, Filter, Operator, StoreHandle};

use crate::admin::KnownSources;
use crate::admin::changes::{self, RecordAction};
use crate::admin::resolution::parse_response;
use crate::cli::arguments::{Arguments, AuditArguments, Command, CopyArguments, RecordsCommand, ResolveAs};
use crate::cli::console::Console;
use crate::cli::{check, demo, explain, manual, operator, verify};
use crate::config::{Config, Flag, Settings, Sources, load};
use crate::error::Error;
use crate::{lifecycle, store_factory};

/// Runs the selected command on the standard streams.
pub(crate) async fn run(arguments: Arguments) -> Result<(), Error> {
    let Arguments { command, mut sources, json, .. } = arguments;
    let mut input = std::io::stdin().is_terminal().then(|| BufReader::new(std::io::stdin()));
    let console = &mut Console {
        stdout: &mut std::io::stdout(),
        stderr: &mut std::io::stderr(),
        stdin: input.as_mut().map(|input| input as &mut dyn BufRead),
        json,
    };
    if let Command::CheckConfig { file: Some(file) } = &command {
        sources.file = Some(file.clone());
    }
    if command.takes_config() && sources.file.is_none() {
        sources.file = sources.environment.config_file();
        if sources.file.is_none() {
            report_ignored_file(&command, console);
        }
    }
    match command {
        Command::Serve => lifecycle::serve(load(&sources)?, None).await,
        Command::Dashboard => lifecycle::serve_dashboard(load(&sources)?).await,
        Command::Demo(arguments) => demo::run(&arguments, console).await,
        Command::CheckConfig { .. } => check::config(&sources, console),
        Command::Check => check::run(&sources, console).await,
        Command::Explain(arguments) => explain::run(&arguments.requests(), &load(&sources)?, console).await,
        Command::Verify(arguments) => verify::run(arguments, console).await,
        Command::Migrate { print_sql } => migrate(&load(&sources)?.settings, print_sql, console).await,
        Command::Copy(arguments) => copy(arguments, &sources, console).await,
        Command::Records(command) => {
            let user = operator::current_user(&sources.environment);
            let config = load(&sources)?;
            records(command, open_and_name_store(&config), &config.known_sources(), user, console).await
        }
        Command::Health => operator::health(load(&sources)?.settings.admin_listen, console).await,
        Command::Sweep { reason } => {
            let operator = audit_operator(operator::current_user(&sources.environment), reason)?;
            let store = open_and_name_store(&load(&sources)?).await?;
            operator::sweep(&store, &operator, console).await
        }
        Command::Stats => {
            let config = load(&sources)?;
            let store = store_factory::open_for_operator(&config).await?;
            // Without a file, `config.routes` holds only the implicit route, whose guarantee level may
            // differ from those of the gateway's routes. With no routes, `stats` reports the store's
            // level.
            let routes = if sources.file.is_some() { config.routes.as_slice() } else { &[] };
            operator::stats(&store, routes, config.settings.assume_guarantee.map(|level| level.value), console).await
        }
        Command::Completions { shell } => manual::print_completions(shell, console),
        Command::Man { out } => manual::write_pages(out.as_deref(), console),
    }
}

/// Warns of an `oncekey.toml` in the working directory, whose owner may expect it to be read.
///
/// It is not read, because the directory in which a command happens to run must not choose the store.
fn report_ignored_file(command: &Command, console: &mut Console<'_>) {
    const WARNING: &str = "./oncekey.toml is ignored; to use it, pass --config oncekey.toml or set ONCEKEY_CONFIG";
    if !Path::new("oncekey.toml").is_file() {
        return;
    }
    match command {
        Command::Serve | Command::Dashboard => tracing::warn!("{WARNING}"),
        _ => console.note(&format!("warning: {WARNING}")),
    }
}

/// Opens the store and says which it is, because an empty result from the wrong store or namespace looks like good news.
async fn open_and_name_store(config: &Config) -> Result<StoreHandle, Error> {
    let store = store_factory::open_for_operator(config).await?;
    eprintln!("Using the namespace `{}` of {}.", store.namespace().as_str(), store.describe());
    Ok(store)
}

async fn migrate(settings: &Settings, print_sql: bool, console: &mut Console<'_>) -> Result<(), Error> {
    if print_sql {
        return console.print(&store_factory::migration_sql(settings)?).map(drop);
    }
    let (from, to) = store_factory::migrate(settings).await?;
    if from == to {
        eprintln!("{}: schema version {to} is up to date", settings.store);
    } else if from == 0 {
        eprintln!("{}: created schema version {to}", settings.store);
    } else {
        eprintln!("{}: schema version {from} upgraded to {to}", settings.store);
    }
    Ok(())
}

async fn copy(arguments: CopyArguments, sources: &Sources, console: &mut Console<'_>) -> Result<(), Error> {
    let store = |name, url: Option<String>| {
        let flags = url.into_iter().map(|text| Flag { name, setting: "store", text }).collect();
        load(&Sources { flags, ..sources.clone() }).map(|config| config.settings)
    };
    if arguments.reactivate.is_some() {
        return operator::reactivate(&store("--reactivate", arguments.reactivate)?, console).await;
    }
    Box::pin(operator::copy(&store("--from", arguments.from)?, &store("--to", arguments.to)?, console)).await
}

/// Builds the operator details for the audit log.
fn audit_operator(user: String, reason: Option<String>) -> Result<Operator, Error> {
    changes::operator(user, "cli", None, reason).map_err(|error| Error::usage(format_args!("--reason: {error}")))
}

/// Runs a `records` subcommand on behalf of `user`.
/// `store` is awaited after validating the arguments, so that usage errors are reported first.
pub(crate) async fn records(
    command: RecordsCommand,
    store: impl Future<Output = Result<StoreHandle, Error>>,
    sources: &KnownSources,
    user: String,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    match command {
        RecordsCommand::List { filter, status } => {
            let filter = Filter { recorded_errors: status.is_some(), ..filter.into() };
            operator::list(&store.await?, &filter, console).await
        }
        RecordsCommand::Show { record, body } => operator::show(&store.await?, sources, record, body, console).await,
        RecordsCommand::Resolve { selection, outcome, response, change } => {
            let operator = audit_operator(user, change.reason.clone())?;
            let action = read_resolution(outcome, response.as_deref())?;
            operator::change(&store.await?, selection, action, &change, &operator, console).await
        }
        RecordsCommand::Purge { selection, change } => {
            let operator = audit_operator(user, change.reason.clone())?;
            operator::change(&store.await?, selection, RecordAction::Purge, &change, &operator, console).await
        }
        RecordsCommand::Audit { query } => {
            let AuditArguments { id, scope, key, limit } = query;
            operator::audit(&store.await?, &AuditFilter { id, scope, key }, limit, console).await
        }
    }
}

fn read_resolution(outcome: ResolveAs, response: Option<&Path>) -> Result<RecordAction, Error> {
    if outcome == ResolveAs::Failed {
        return Ok(RecordAction::Resolve(None));
    }
    let file =
        response.ok_or_else(|| Error::usage("--as completed requires --response FILE with the response to replay"))?;
    let action = std::fs::read(file).map_err(|error| error.to_string()).and_then(|json| parse_response(&json));
    action.map_err(|error| Error::usage(format_args!("{}: {error}", display_path(file))))
}
