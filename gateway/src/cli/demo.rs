//! `oncekey demo`: runs the gateway with an embedded store in front of a non-idempotent orders API,
//! and prints requests to try. With `--traffic`, it also sends requests of its own.

mod orders;
mod simulation;
mod traffic;

use std::net::{Ipv4Addr, SocketAddr};

use oncekey_core::{Identity, Key, Namespace, Scope};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::admin_server::random_token;
use crate::cli::arguments::DemoArguments;
use crate::cli::console::Console;
use crate::config::{Environment, Flag, Purpose, Sources, load_str};
use crate::error::Error;
use crate::http_client::local_address;
use crate::lifecycle::{self, Listeners};
use crate::process::Signals;

/// The demo's store, in the working directory.
const STORE: &str = "sqlite:oncekey-demo.db";

const SCOPE: &str = "header:X-Account-Id";

/// A payment outlasts its `response_timeout`, so its client gets a 202 and can poll.
const PAYMENT_ROUTE: &str = "[[route]]\npath = \"/payments\"\nresponse_timeout = \"1s\"\n";

/// Protects every other write.
const DEFAULT_ROUTE: &str = "[[route]]\n";

/// Runs the demo until a shutdown signal arrives. Only the store file is left behind.
pub(crate) async fn run(arguments: &DemoArguments, console: &mut Console<'_>) -> Result<(), Error> {
    let proxy = listen("gateway", arguments.listen, 8080).await?;
    let api = listen("orders API", arguments.api, 3000).await?;
    let admin = listen("dashboard", arguments.admin, 9464).await?;
    let addresses = Addresses { proxy: proxy.address, api: api.address, admin: admin.address };
    // A short wait lets a duplicate of a slow order show the in-progress response, as a 202.
    let wait = ("ONCEKEY_DUPLICATE_WAIT", "1s");
    let accepted = ("ONCEKEY_IN_PROGRESS_STATUS", "202");
    let token = random_token()?;
    // The demo's orders do not outlive it, so it can run on any file system.
    let any_store = ("ONCEKEY_MIN_GUARANTEE", "best_effort");
    let environment = Environment::from([wait, accepted, any_store, ("ONCEKEY_ADMIN_TOKEN", token.as_str())]);
    let sources = Sources { file: None, flags: addresses.flags(), environment, purpose: Purpose::Serve };
    let settings = [if arguments.traffic { traffic::CONFIG } else { DEFAULT_ROUTE }, PAYMENT_ROUTE].concat();
    let config = load_str("built-in configuration", &settings, &sources)?;
    console.print(&addresses.banner(&fresh_key()?, &token, arguments.traffic))?;

    let tasks = TaskTracker::new();
    let stop = CancellationToken::new();
    let router = if arguments.traffic {
        let stopping = stop.child_token();
        spawn_traffic(&tasks, addresses.proxy, stopping.clone())?;
        simulation::extend(orders::router(), stopping)
    } else {
        orders::router()
    };
    let server = axum::serve(api.listener, router).with_graceful_shutdown(stop.clone().cancelled_owned());
    tasks.spawn(async move {
        if let Err(error) = server.await {
            tracing::error!(%error, "the orders API failed");
        }
    });
    let listeners = Listeners { proxy: proxy.listener, admin: admin.listener };
    let result = lifecycle::serve(config, Some(listeners)).await;
    stop.cancel();
    tasks.close();
    tasks.wait().await;
    result
}

/// Generates traffic until `stopping` is cancelled. A shutdown signal cancels it at once, so that the
/// gateway has nothing to wait for while it drains.
fn spawn_traffic(tasks: &TaskTracker, gateway: SocketAddr, stopping: CancellationToken) -> Result<(), Error> {
    let generator = traffic::Generator::new(gateway)?;
    let mut signals = Signals::listen()?;
    tasks.spawn(async move {
        tokio::select! {
            () = generator.run() => {}
            () = stopping.cancelled() => {}
            () = signals.wait_for_shutdown() => {}
        }
        stopping.cancel();
    });
    Ok(())
}

/// Generates a new key for each run, because records outlive the demo but orders do not.
fn fresh_key() -> Result<String, Error> {
    let suffix = getrandom::u32().map_err(Error::failed)? & 0xffff;
    Ok(format!("order-{suffix:04x}"))
}

struct BoundListener {
    listener: TcpListener,
    /// The address at which local clients reach the listener.
    address: SocketAddr,
}

/// Listens on the requested address. Without one, it tries `default_port` and then a free port.
async fn listen(name: &str, requested: Option<SocketAddr>, default_port: u16) -> Result<BoundListener, Error> {
    let address = requested.unwrap_or((Ipv4Addr::LOCALHOST, default_port).into());
    let listener = match TcpListener::bind(address).await {
        Ok(listener) => listener,
        Err(error) if requested.is_some() => {
            return Err(Error::failed(format_args!(
                "cannot listen on {address} for the {name}: {error}; choose another address, or port 0 for a free port"
            )));
        }
        Err(error) => {
            eprintln!("cannot bind port {default_port} for the {name} ({error}); using a free port");
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(Error::failed)?
        }
    };
    let bound = listener.local_addr().map_err(Error::failed)?;
    Ok(BoundListener { listener, address: local_address(bound) })
}

struct Addresses {
    proxy: SocketAddr,
    api: SocketAddr,
    admin: SocketAddr,
}

impl Addresses {
    /// Returns the gateway's settings. The demo ignores configuration files and the environment so
    /// that it always behaves the same.
    fn flags(&self) -> Vec<Flag> {
        let flag = |name, setting, text: String| Flag { name, setting, text };
        vec![
            flag("--listen", "listen", self.proxy.to_string()),
            flag("--upstream", "upstream", format!("http://{}", self.api)),
            flag("--scope", "scope", SCOPE.to_owned()),
            flag("--store", "store", STORE.to_owned()),
            flag("--admin", "admin.listen", self.admin.to_string()),
        ]
    }

    fn banner(&self, key: &str, token: &str, has_traffic: bool) -> String {
        let Self { proxy, api, admin } = self;
        let traffic = if has_traffic {
            "\n  traffic         about 10 requests per second; records expire after 10 minutes"
        } else {
            ""
        };
        let payment_key = key.replace("order", "payment");
        let scope = Scope::new(SCOPE, "acc-1").expect("the scope is valid");
        let id =
            Identity::new(Namespace::default(), scope, Key::from_decoded(&payment_key).expect("the key is valid")).id();
        let seconds = orders::PAYMENT_TIME.as_secs();
        format!(
            r#"oncekey demo
  gateway         http://{proxy}
  orders API      http://{api}   (upstream, not idempotent)
  dashboard       http://{admin}/#token={token}
  store           ./oncekey-demo.db{traffic}

Send this request twice. The order is created only once:

  curl -i http://{proxy}/orders -H 'X-Account-Id: acc-1' -H 'Idempotency-Key: {key}' \
    -H 'Content-Type: application/json' \
    -d '{{"items":[{{"sku":"SKU-1","qty":2}}],"amount":1200,"currency":"EUR"}}'

Reusing the key with a different amount is rejected:

  curl -i http://{proxy}/orders -H 'X-Account-Id: acc-1' -H 'Idempotency-Key: {key}' \
    -H 'Content-Type: application/json' \
    -d '{{"items":[{{"sku":"SKU-1","qty":2}}],"amount":1201,"currency":"EUR"}}'

A payment takes {seconds} seconds, so it gets a 202 after one. Start it, and then wait for its response:

  curl -i http://{proxy}/payments -H 'X-Account-Id: acc-1' -H 'Idempotency-Key: {payment_key}' -d amount=1200

  curl -i http://{proxy}/oncekey/operations/{id} \
    -H 'X-Account-Id: acc-1' -H 'Prefer: wait=60'

Press Ctrl-C to stop.

"#
        )
    }
}
