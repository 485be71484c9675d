//! Computes the effective guarantee levels, enforces `min_guarantee`, and monitors the store for changes
//! (protocol rules G1, G2 and G4).
//!
//! A *guarantee level*, such as `at_most_once`, states how well a route is protected against a second
//! execution (see `docs/concepts/guarantees.md`). The store's durability settings determine its level.
//! A route's policy can lower that level, and a transactional route raises `at_most_once` to
//! `exactly_once`. A route's `min_guarantee` setting is the lowest level it accepts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::GuaranteeLevel;
use oncekey_core::policy::GuaranteeLimit;
use oncekey_store::{Guarantee, StoreHandle};
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::admin::view::Guarantees;
use crate::admin::{publish_assumed, publish_guarantee};
use crate::config::{Config, RouteConfig};
use crate::error::Error;

/// How often the store's durability settings are polled.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Tracks and publishes the current guarantee levels.
pub(crate) struct GuaranteeMonitor {
    store: StoreHandle,
    /// The `assume_guarantee` setting.
    assumed: Option<GuaranteeLevel>,
    inputs: Mutex<Inputs>,
    current: watch::Sender<Guarantees>,
}

/// The values from which the levels are computed.
struct Inputs {
    /// The store's last reported guarantee.
    guarantee: Guarantee,
    routes: Routes,
}

/// Routes grouped by mode. Shadow routes guarantee nothing.
#[derive(Default)]
struct Routes {
    enforcing: Vec<RouteLimits>,
    shadow: Vec<String>,
    /// Whether the node has no routes and reports the level of the SQL interface instead.
    is_sql_interface: bool,
}

impl Routes {
    fn new(routes: &[RouteConfig]) -> Self {
        let (shadow, enforcing): (Vec<_>, Vec<_>) = routes.iter().partition(|route_config| route_config.is_shadow());
        let names = shadow.into_iter().map(|route_config| route_config.route.name().to_owned());
        Self {
            enforcing: enforcing.into_iter().map(RouteLimits::new).collect(),
            shadow: names.collect(),
            is_sql_interface: false,
        }
    }
}

/// The limits that a route's policy places on its guarantee level.
struct RouteLimits {
    route: String,
    limits: Vec<GuaranteeLimit>,
    transactional: bool,
}

impl RouteLimits {
    fn new(route_config: &RouteConfig) -> Self {
        let policy = route_config.route.get_policy();
        Self { route: policy.route.to_string(), limits: policy.guarantee_limits(), transactional: policy.transactional }
    }

    /// Returns the route's level, given the level of the store.
    fn level(&self, store: GuaranteeLevel) -> GuaranteeLevel {
        match transactional_level(store) {
            GuaranteeLevel::ExactlyOnce if self.transactional => GuaranteeLevel::ExactlyOnce,
            _ => self.limits.iter().map(|limit| limit.level).fold(store, Ord::min),
        }
    }
}

/// Returns the level of a record that commits together with the application's writes.
fn transactional_level(store: GuaranteeLevel) -> GuaranteeLevel {
    if store >= GuaranteeLevel::AtMostOnce { GuaranteeLevel::ExactlyOnce } else { store }
}

impl GuaranteeMonitor {
    /// Computes and logs the levels. Fails if a route's `min_guarantee` is not met.
    pub(crate) async fn new(store: StoreHandle, config: &Config) -> Result<Self, Error> {
        let guarantees = Self::read(store, config).await?;
        guarantees.set_routes(&config.routes)?;
        Ok(guarantees)
    }

    /// Computes the level of the records that applications write through the SQL interface.
    pub(crate) async fn for_sql_interface(store: StoreHandle, config: &Config) -> Result<Self, Error> {
        let guarantees = Self::read(store, config).await?;
        guarantees.apply(&mut guarantees.inputs.lock(), Routes { is_sql_interface: true, ..Routes::default() });
        Ok(guarantees)
    }

    async fn read(store: StoreHandle, config: &Config) -> Result<Self, Error> {
        let assumed = config.store.assume_guarantee;
        let guarantee = store.guarantee().await?.assume(assumed);
        let (current, _) = watch::channel(compute_levels(&Routes::default(), &guarantee));
        Ok(Self { store, assumed, inputs: Mutex::new(Inputs { guarantee, routes: Routes::default() }), current })
    }

    /// Replaces the routes and logs their levels. Fails without changing anything if the store's
    /// last reported guarantee does not meet a route's `min_guarantee`.
    pub(crate) fn set_routes(&self, routes: &[RouteConfig]) -> Result<(), Error> {
        let mut inputs = self.inputs.lock();
        check_requirements(routes, &inputs.guarantee)?;
        self.apply(&mut inputs, Routes::new(routes));
        Ok(())
    }

    fn apply(&self, inputs: &mut Inputs, routes: Routes) {
        let Inputs { guarantee, routes: current } = inputs;
        *current = routes;
        for route in &current.shadow {
            tracing::warn!(route, "shadow mode: requests are observed but not protected");
        }
        for route_limits in &current.enforcing {
            let route = &route_limits.route;
            tracing::info!(route, guarantee = %route_limits.level(guarantee.level), "guarantee level");
            for GuaranteeLimit { level, setting } in &route_limits.limits {
                tracing::warn!(route, guarantee = %level, "{setting} limits the route's guarantee level");
            }
        }
        if guarantee.is_assumed {
            tracing::info!(guarantee = %guarantee.level, "the store's guarantee level is assumed, not verified");
        }
        for limit in &guarantee.limits {
            tracing::warn!(guarantee = %guarantee.level, "{limit}");
        }
        self.publish(compute_levels(current, guarantee));
    }

    fn publish(&self, levels: Guarantees) {
        publish_guarantee(levels.lowest);
        publish_assumed(levels.is_assumed);
        self.current.send_replace(levels);
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Guarantees> {
        self.current.subscribe()
    }

    /// Polls the store's settings forever. A level change is logged and exported as a metric, but
    /// never stops the gateway.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            match self.store.guarantee().await {
                Ok(guarantee) => self.update(guarantee.assume(self.assumed)),
                Err(error) => tracing::debug!(%error, "cannot refresh the store's guarantee level"),
            }
        }
    }

    fn update(&self, guarantee: Guarantee) {
        let mut inputs = self.inputs.lock();
        let (before, now) = (inputs.guarantee.level, guarantee.level);
        if now < before {
            let shortfalls = guarantee.limits.join(" ");
            tracing::error!(%before, %now, shortfalls, "the store's guarantee level decreased");
        } else if now > before {
            tracing::info!(%before, %now, "the store's guarantee level increased");
        }
        self.publish(compute_levels(&inputs.routes, &guarantee));
        inputs.guarantee = guarantee;
    }
}

/// Returns the guarantee levels of `routes` on a store with the given guarantee.
pub fn guarantee_levels(routes: &[RouteConfig], store: &Guarantee) -> Guarantees {
    compute_levels(&Routes::new(routes), store)
}

fn compute_levels(routes: &Routes, store: &Guarantee) -> Guarantees {
    // Routes that differ only in their methods share a name, which gets the lowest of their levels.
    let mut route_levels = BTreeMap::new();
    for limits in &routes.enforcing {
        let level = limits.level(store.level);
        let lowest = route_levels.entry(limits.route.clone()).or_insert(level);
        *lowest = level.min(*lowest);
    }
    let without_routes = if routes.is_sql_interface { transactional_level(store.level) } else { store.level };
    let levels = Guarantees::new(without_routes, route_levels);
    Guarantees { is_assumed: store.is_assumed, shadow: routes.shadow.clone(), ..levels }
}

/// Fails on the first route whose `min_guarantee` is not met.
pub(crate) fn check_requirements(routes: &[RouteConfig], guarantee: &Guarantee) -> Result<(), Error> {
    routes.iter().filter(|route| !route.is_shadow()).try_for_each(|route| check_requirement(route, guarantee))
}

/// Checks one route. The error names the store or route setting that lowers the level.
fn check_requirement(config: &RouteConfig, guarantee: &Guarantee) -> Result<(), Error> {
    let Some(required) = config.min_guarantee else { return Ok(()) };
    let route_limits = RouteLimits::new(config);
    if route_limits.level(guarantee.level) >= required {
        return Ok(());
    }
    let RouteLimits { route, limits, .. } = route_limits;
    if guarantee.level < required {
        return Err(Error::usage(format_args!(
            "route {route}: min_guarantee = \"{required}\", but the store only guarantees {}. {}",
            guarantee.level,
            guarantee.limits.join(" ")
        )));
    }
    match limits.iter().find(|limit| limit.level < required) {
        Some(GuaranteeLimit { level, setting }) => Err(Error::usage(format_args!(
            "route {route}: min_guarantee = \"{required}\", but {setting} limits the guarantee to {level}"
        ))),
        None => Ok(()),
    }
}
