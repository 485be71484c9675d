//! Store maintenance commands: `oncekey sweep` and `oncekey stats`.

use oncekey_store::{GuaranteeLevel, Operator, StoreHandle};

use crate::admin::session::Session;
use crate::admin::view::StatsView;
use crate::cli::console::{Console, escape, table};
use crate::config::RouteConfig;
use crate::error::Error;
use crate::guarantees::guarantee_levels;

/// Deletes all expired records and marks expired claims `unknown`.
///
/// Unlike a running gateway, this command cannot detect clock jumps and always trusts the store's
/// clock. The sweep is added to the audit log even if it fails partway.
pub(crate) async fn sweep(store: &StoreHandle, operator: &Operator, console: &mut Console<'_>) -> Result<(), Error> {
    let totals = Session::for_command(store).sweep(operator).await?.expect("a command trusts the clock");
    if console.json {
        console.print_json(&totals)?;
    } else {
        let rows = [("deleted", totals.deleted), ("marked unknown", totals.marked_unknown)];
        console.print(&table(&rows.map(|(name, number)| [name.to_owned(), number.to_string()])))?;
    }
    Ok(())
}

/// Prints record counts, sizes and guarantee levels. If `routes` is empty, it reports the store's level.
pub(crate) async fn stats(
    store: &StoreHandle,
    routes: &[RouteConfig],
    assumed: Option<GuaranteeLevel>,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let stats = store.count().await?;
    let guarantee = store.guarantee().await?.assume(assumed);
    let levels = guarantee_levels(routes, &guarantee);
    let view = StatsView::new(stats, &levels, store);
    if console.json {
        console.print_json(&view)?;
    } else {
        console.print(&render_table(&view, !routes.is_empty()))?;
    }
    Ok(())
}

fn render_table(view: &StatsView, has_routes: bool) -> String {
    let mut rows = Vec::new();
    let mut add_row = |name: &str, value: &str| rows.push([name.to_owned(), value.to_owned()]);
    for (state, count) in &view.records {
        add_row(state, &count.to_string());
    }
    add_row("bytes", &view.bytes.to_string());
    let note = if has_routes { "" } else { " (the store's level; a route's own depends on its mode)" };
    add_row("guarantee", &format!("{}{note}", view.guarantee));
    add_row("store", &escape(&view.store));
    add_row("namespace", &view.namespace);
    add_row("version", view.version);
    for (route, level) in &view.route_guarantees {
        add_row(&format!("guarantee for {}", escape(route)), level);
    }
    if view.assumed {
        add_row("assumed", "yes");
    }
    for route in &view.shadow {
        add_row("shadow route", &escape(route));
    }
    table(&rows)
}
