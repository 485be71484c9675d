//! Dispatches parsed arguments to the command implementations.

use std::io::{BufRead, BufReader, IsTerminal as _};
use std::path::Path;
use std::sync::Arc;

use oncekey_store::{AuditFilter, Filter, Operator, StoreAdmin};

use crate::admin::changes::{self, RecordAction};
use crate::admin::resolution::{self, parse_response, validate_reason};
use crate::cli::arguments::{
    Arguments, AuditArguments, ChangeArguments, Command, CopyArguments, RecordFilter, RecordsCommand, ResolveAs,
    Selection,
};
use crate::cli::console::Console;
use crate::cli::{check, demo, explain, manual, operator, verify};
use crate::config::{Flag, Settings, Sources, load};
use crate::error::Error;
use crate::{lifecycle, store_factory};

/// Runs the selected command on the standard streams.
pub(crate) async fn run(arguments: Arguments) -> Result<(), Error> {
    let Arguments { command, sources, json, .. } = arguments;
    let mut input = std::io::stdin().is_terminal().then(|| BufReader::new(std::io::stdin()));
    let console = &mut Console {
        stdout: &mut std::io::stdout(),
        stderr: &mut std::io::stderr(),
        stdin: input.as_mut().map(|input| input as &mut dyn BufRead),
        json,
    };
    match command {
        Command::Serve => lifecycle::serve(load(&sources)?, None).await,
        Command::Dashboard => lifecycle::serve_dashboard(load(&sources)?).await,
        Command::Demo(arguments) => demo::run(&arguments, console).await,
        Command::CheckConfig { file } => check::config(&Sources { file, ..sources }, console),
        Command::Check => check::run(&sources, console).await,
        Command::Explain(arguments) => explain::run(&arguments.requests(), &load(&sources)?, console).await,
        Command::Verify(arguments) => verify::run(arguments, console).await,
        Command::Migrate { print_sql } => migrate(&load(&sources)?.settings, print_sql, console).await,
        Command::Copy(arguments) => copy(arguments, &sources, console).await,
        Command::Records(command) => {
            let user = operator::current_user(&sources.environment);
            records(command, store_factory::open_admin(&load(&sources)?), user, console).await
        }
        Command::Health => operator::health(load(&sources)?.settings.admin_listen, console).await,
        Command::Sweep { reason } => {
            let operator = audit_operator(operator::current_user(&sources.environment), reason)?;
            let store = store_factory::open_admin(&load(&sources)?).await?;
            operator::sweep(&*store, &operator, console).await
        }
        Command::Stats => {
            let config = load(&sources)?;
            let store = store_factory::open_admin(&config).await?;
            // Without a file, `config.routes` holds only the implicit route, whose guarantee level may
            // differ from those of the gateway's routes. With no routes, `stats` reports the store's
            // level.
            let routes = if sources.file.is_some() { config.routes.as_slice() } else { &[] };
            operator::stats(&*store, routes, config.settings.assume_guarantee.map(|level| level.value), console).await
        }
        Command::Completions { shell } => manual::print_completions(shell, console),
        Command::Man { out } => manual::write_pages(out.as_deref(), console),
    }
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
    let reason = validate_reason(reason).map_err(|error| Error::usage(format_args!("--reason: {error}")))?;
    changes::operator(user, "cli", None, reason).map_err(Error::failed)
}

/// Runs a `records` subcommand on behalf of `user`.
/// `store` is awaited after validating the arguments, so that usage errors are reported first.
pub(crate) async fn records(
    command: RecordsCommand,
    store: impl Future<Output = Result<Arc<dyn StoreAdmin>, Error>>,
    user: String,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    match command {
        RecordsCommand::List { filter } => {
            let store = store.await?;
            operator::list(&*store, &record_filter(filter), console).await
        }
        RecordsCommand::Show { record, body } => operator::show(&*store.await?, record, body, console).await,
        RecordsCommand::Resolve { selection, outcome, response, change } => {
            let change = change_options(change, user)?;
            let action = RecordAction::Resolve(read_resolution(outcome, response.as_deref())?);
            let store = store.await?;
            operator::change(&*store, &record_selection(selection), &action, &change, console).await
        }
        RecordsCommand::Purge { selection, change } => {
            let change = change_options(change, user)?;
            let store = store.await?;
            let selection = record_selection(selection);
            operator::change(&*store, &selection, &RecordAction::Purge, &change, console).await
        }
        RecordsCommand::Audit { query } => {
            let AuditArguments { id, scope, key, limit } = query;
            operator::audit(&*store.await?, &AuditFilter { id, scope, key }, limit, console).await
        }
    }
}

/// Converts the arguments to a store filter.
fn record_filter(filter: RecordFilter) -> Filter {
    let RecordFilter { scope, key, state, route, older_than } = filter;
    Filter { scope, key, state, route, older_than }
}

fn record_selection(selection: Selection) -> operator::Selection {
    let Selection { id, all: _, filter } = selection;
    match id {
        Some(id) => operator::Selection::Id(id),
        None => operator::Selection::Matching(record_filter(filter)),
    }
}

fn change_options(change: ChangeArguments, user: String) -> Result<operator::ChangeOptions, Error> {
    let ChangeArguments { dry_run, yes, reason } = change;
    Ok(operator::ChangeOptions { dry_run, yes, operator: audit_operator(user, reason)? })
}

fn read_resolution(outcome: ResolveAs, response: Option<&Path>) -> Result<resolution::ResolveRequest, Error> {
    let response = match (outcome, response) {
        (ResolveAs::Failed, _) => None,
        (ResolveAs::Completed, None) => {
            return Err(Error::usage("--as completed requires --response FILE with the response to replay"));
        }
        (ResolveAs::Completed, Some(file)) => {
            let file_error =
                |message: &dyn std::fmt::Display| Error::usage(format_args!("{}: {message}", file.display()));
            let json = std::fs::read(file).map_err(|error| file_error(&error))?;
            Some(parse_response(&json).map_err(|error| file_error(&error))?.into())
        }
    };
    Ok(resolution::ResolveRequest { response })
}
