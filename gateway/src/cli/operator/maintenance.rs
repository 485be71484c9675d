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

/// Prints record counts, sizes and guarantee levels. If `routes` is empty, the table has only the store's
/// durability, because an application that commits its records with its rows has a higher level than the store.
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
        console.print(&render_table(&view, routes.is_empty().then_some(guarantee.level)))?;
    }
    Ok(())
}

fn render_table(view: &StatsView, store_level: Option<GuaranteeLevel>) -> String {
    let mut rows = Vec::new();
    let mut add_row = |name: &str, value: &str| rows.push([name.to_owned(), value.to_owned()]);
    for (state, count) in &view.records {
        add_row(state, &count.to_string());
    }
    add_row("bytes", &view.bytes.to_string());
    match store_level {
        None => add_row("guarantee", view.guarantee),
        Some(GuaranteeLevel::BestEffort) => add_row("durability", "may lose records"),
        Some(GuaranteeLevel::AtMostOnceUntilFailover) => add_row("durability", "a failover may lose records"),
        Some(_) => add_row("durability", "durable"),
    }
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
