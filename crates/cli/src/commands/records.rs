//! `oncekey records`: translates arguments into operator commands.

use std::path::Path;

use oncekey_admin::resolution::{self, parse_response};
use oncekey_config::LoadedConfig;
use oncekey_core::Namespace;
use oncekey_gateway::store_factory;
use oncekey_store::{AuditFilter, Filter};

use super::{audit_operator, with_console};
use crate::arguments::{
    AuditArguments, ChangeArguments, RecordFilter, RecordSelector, RecordsCommand, ResolveAs, Selection,
};
use crate::exit::CliError;
use crate::operator::{self, Detail, RecordRef};

/// Runs a `records` subcommand on behalf of `user`.
pub(super) async fn run(command: RecordsCommand, loaded: LoadedConfig, user: String) -> Result<(), CliError> {
    let config = &loaded.config.store;
    let namespace = &config.namespace;
    match command {
        RecordsCommand::List { filter, output } => {
            let (store, filter) = (store_factory::open_admin(config).await?, record_filter(namespace, filter));
            with_console(output.json, async |console| operator::list(&*store, &filter, console).await).await
        }
        RecordsCommand::Show { record, body, output } => {
            let (store, record) = (store_factory::open_admin(config).await?, record_ref(namespace, record));
            let detail = if body { Detail::WithResponse } else { Detail::Record };
            with_console(output.json, async |console| operator::show(&*store, &record, detail, console).await).await
        }
        RecordsCommand::Resolve { selection, verdict, response, change, output } => {
            let change = change_options(change, user)?;
            let verdict = read_resolution(verdict, response.as_deref())?;
            let (store, selection) = (store_factory::open_admin(config).await?, record_selection(namespace, selection));
            let resolve = async |console: &mut operator::Console<'_>| {
                operator::resolve(&*store, selection, &verdict, &change, console).await
            };
            with_console(output.json, resolve).await
        }
        RecordsCommand::Purge { selection, change, output } => {
            let change = change_options(change, user)?;
            let (store, selection) = (store_factory::open_admin(config).await?, record_selection(namespace, selection));
            let purge =
                async |console: &mut operator::Console<'_>| operator::purge(&*store, selection, &change, console).await;
            with_console(output.json, purge).await
        }
        RecordsCommand::Audit { query, output } => {
            let limit = query.limit;
            let (store, filter) = (store_factory::open_admin(config).await?, audit_filter(namespace, query));
            let audit =
                async |console: &mut operator::Console<'_>| operator::audit(&*store, &filter, limit, console).await;
            with_console(output.json, audit).await
        }
    }
}

fn record_filter(namespace: &Namespace, filter: RecordFilter) -> Filter {
    let RecordFilter { scope, key, state, route, older_than } = filter;
    Filter { namespace: Some(namespace.as_str().to_owned()), scope, key, state, route, older_than }
}

fn record_ref(namespace: &Namespace, record: RecordSelector) -> RecordRef {
    let RecordSelector { id, scope, key } = record;
    let namespace = Some(namespace.as_str().to_owned());
    id.map_or_else(|| RecordRef::ByKey(Filter { namespace, scope, key, ..Filter::default() }), RecordRef::Id)
}

/// Restricts the filter to `namespace` only if a scope or key is given. The unfiltered log covers
/// the whole store, because sweeps belong to no namespace.
fn audit_filter(namespace: &Namespace, query: AuditArguments) -> AuditFilter {
    let AuditArguments { id, scope, key, limit: _ } = query;
    let namespace = (scope.is_some() || key.is_some()).then(|| namespace.as_str().to_owned());
    AuditFilter { id, namespace, scope, key }
}

fn record_selection(namespace: &Namespace, selection: Selection) -> operator::Selection {
    let Selection { id, all: _, filter } = selection;
    match id {
        Some(id) => operator::Selection::Id(id),
        None => operator::Selection::Matching(record_filter(namespace, filter)),
    }
}

fn change_options(change: ChangeArguments, user: String) -> Result<operator::ChangeOptions, CliError> {
    let ChangeArguments { dry_run, yes, reason } = change;
    Ok(operator::ChangeOptions { dry_run, yes, operator: audit_operator(user, reason)? })
}

fn read_resolution(verdict: ResolveAs, response: Option<&Path>) -> Result<resolution::ResolveRequest, CliError> {
    let response = match (verdict, response) {
        (ResolveAs::Failed, _) => None,
        (ResolveAs::Completed, None) => {
            return Err(CliError::usage("--as completed requires --response FILE with the response to replay"));
        }
        (ResolveAs::Completed, Some(file)) => {
            let file_error =
                |message: &dyn std::fmt::Display| CliError::usage(format_args!("{}: {message}", file.display()));
            let json = std::fs::read(file).map_err(|error| file_error(&error))?;
            Some(parse_response(&json).map_err(|error| file_error(&error))?.into())
        }
    };
    Ok(resolution::ResolveRequest { response })
}
