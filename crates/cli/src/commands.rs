//! Dispatches parsed arguments to the command implementations.

mod records;

use std::io::{BufRead, BufReader, IsTerminal as _};

use oncekey_admin::changes;
use oncekey_admin::resolution::validate_reason;
use oncekey_config::{Environment, LoadedConfig, Sources, load};
use oncekey_gateway::{Listeners, store_factory};
use oncekey_store::{Clock as _, Operator, SystemClock};

use crate::arguments::{Arguments, Command, ExplainArguments, RekeyArguments, ReportArguments, TapArguments};
use crate::exit::CliError;
use crate::operator::{self, Console};
use crate::{check, check_config, demo, explain, manual, output};

/// Runs the selected command.
pub(crate) async fn run(arguments: Arguments, environment: Environment) -> Result<(), CliError> {
    match arguments.command {
        Command::Serve(arguments) => serve(arguments.sources(environment)).await,
        Command::Demo => demo::run().await,
        Command::CheckConfig { file } => check_config::run(file, environment),
        Command::Check(arguments) => {
            let json = arguments.json;
            let sources = arguments.sources(environment);
            with_console(json, async |console| check::run(&sources, console).await).await
        }
        Command::Explain(arguments) => explain(&arguments, environment).await,
        Command::Migrate(arguments) => {
            migrate(load_config(&arguments.store.sources(environment))?, arguments.print_sql).await
        }
        Command::Records(command) => {
            let user = operator::current_user(&environment);
            let loaded = load_config_with_keys(&command.sources(environment))?;
            records::run(command, loaded, user).await
        }
        Command::Tap(arguments) => tap(arguments, environment).await,
        Command::Sweep(arguments) => {
            let operator = audit_operator(operator::current_user(&environment), arguments.reason)?;
            let ReportArguments { store, json } = arguments.report;
            sweep(load_config_with_keys(&store.sources(environment))?, &operator, json).await
        }
        Command::Rekey(arguments) => {
            let RekeyArguments { store, dry_run, json } = arguments;
            rekey(load_config_with_keys(&store.sources(environment))?, dry_run, json).await
        }
        Command::Completions { shell } => manual::print_completions(shell),
        Command::Man { out } => manual::write_pages(out.as_deref()),
        Command::Report(arguments) => {
            let (days, json) = (arguments.days, arguments.json);
            report(&load_config(&arguments.sources(environment))?, days, json).await
        }
        Command::Stats(arguments) => {
            let sources = arguments.store.sources(environment);
            stats(&load_config_with_keys(&sources)?, sources.file.is_some(), arguments.json).await
        }
    }
}

/// Loads the configuration. An invalid one exits with status 64.
fn load_config(sources: &Sources) -> Result<LoadedConfig, CliError> {
    load(sources).map_err(CliError::usage)
}

/// Loads the configuration and reads the store's encryption keys.
fn load_config_with_keys(sources: &Sources) -> Result<LoadedConfig, CliError> {
    let mut loaded = load_config(sources)?;
    loaded.read_encryption_keys(&sources.environment).map_err(CliError::usage)?;
    Ok(loaded)
}

/// Runs the gateway until a shutdown signal arrives.
async fn serve(sources: Sources) -> Result<(), CliError> {
    let mut loaded = load_config_with_keys(&sources)?;
    loaded.resolve_probe_headers(&sources.environment).map_err(CliError::usage)?;
    let tokens = loaded.admin_tokens(&sources.environment).map_err(CliError::usage)?;
    let (tls, tls_warnings) = oncekey_gateway::load_tls(&loaded).map_err(|error| CliError::usage(error.errors))?;
    for warning in loaded.warnings.iter().chain(&tls_warnings) {
        tracing::warn!("{warning}");
    }
    let listeners = Listeners::bind(&loaded.config).await?;
    oncekey_gateway::run(loaded, Some(sources), tokens, tls, listeners).await.map_err(CliError::from)
}

async fn migrate(loaded: LoadedConfig, print_sql: bool) -> Result<(), CliError> {
    let config = &loaded.config.store;
    if print_sql {
        return output::print(&store_factory::migration_sql(config)?);
    }
    let (from, to) = store_factory::migrate(config).await?;
    if from == to {
        eprintln!("{}: schema version {to} is up to date", config.url);
    } else {
        eprintln!("{}: schema version {from} upgraded to {to}", config.url);
    }
    Ok(())
}

async fn explain(arguments: &ExplainArguments, environment: Environment) -> Result<(), CliError> {
    let loaded = load_config(&arguments.sources(environment))?;
    let files = arguments.requests();
    with_console(arguments.json, async |console| explain::run(&files, &loaded.config, console).await).await
}

async fn tap(arguments: TapArguments, environment: Environment) -> Result<(), CliError> {
    let loaded = load_config(&arguments.sources(environment.clone()))?;
    let token = loaded.least_privileged_token(&environment).map_err(CliError::usage)?;
    let listener = arguments.url.clone().unwrap_or_else(|| operator::local_url(loaded.config.admin.listen));
    let options = operator::TapOptions { listener, token, query: arguments.query() };
    with_console(arguments.json, async |console| operator::tap(options, console).await).await
}

/// Builds the operator details for the audit log.
fn audit_operator(user: String, reason: Option<String>) -> Result<Operator, CliError> {
    let reason = validate_reason(reason).map_err(|error| CliError::usage(format_args!("--reason: {error}")))?;
    changes::operator(user, "cli", None, reason).map_err(CliError::failed)
}

async fn sweep(loaded: LoadedConfig, operator: &Operator, json: bool) -> Result<(), CliError> {
    let store = store_factory::open_admin(&loaded.config.store).await?;
    with_console(json, async |console| operator::sweep(&*store, operator, console).await).await
}

async fn report(loaded: &LoadedConfig, days: u32, json: bool) -> Result<(), CliError> {
    let config = &loaded.config.store;
    let store = store_factory::open_for_operator(config).await?;
    let store = store.shadow_stats().map_err(CliError::usage)?;
    let period = (SystemClock.now(), days);
    with_console(json, async |console| operator::report(&**store, &config.namespace, period, console).await).await
}

async fn rekey(loaded: LoadedConfig, dry_run: bool, json: bool) -> Result<(), CliError> {
    let store = store_factory::open_for_rekey(&loaded.config.store).await?;
    with_console(json, async |console| operator::rekey(&store, dry_run, console).await).await
}

/// Without a configuration file the gateway's routes are unknown, so none are reported.
async fn stats(loaded: &LoadedConfig, from_file: bool, json: bool) -> Result<(), CliError> {
    let store = store_factory::open_admin(&loaded.config.store).await?;
    let routes = if from_file { loaded.config.routes.as_slice() } else { &[] };
    with_console(json, async |console| operator::stats(&*store, routes, console).await).await
}

/// Runs `command` with a console attached to the standard streams.
async fn with_console(
    json: bool,
    command: impl AsyncFnOnce(&mut Console<'_>) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let mut input = std::io::stdin().is_terminal().then(|| BufReader::new(std::io::stdin()));
    let mut console = Console {
        stdout: &mut std::io::stdout(),
        stderr: &mut std::io::stderr(),
        stdin: input.as_mut().map(|input| input as &mut dyn BufRead),
        json,
    };
    command(&mut console).await
}
