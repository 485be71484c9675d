//! `oncekey demo`: runs the gateway with an embedded store in front of a non-idempotent orders API,
//! and prints two requests to try.

mod orders;

use std::net::{Ipv4Addr, SocketAddr};

use oncekey_config::{Environment, Flag, Purpose, Sources};
use oncekey_gateway::Listeners;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::console::Console;
use crate::exit::CliError;

/// The demo's store, in the working directory.
const STORE: &str = "sqlite:oncekey-demo.db";

/// Runs the demo until a shutdown signal arrives. Only the store file is left behind.
pub(crate) async fn run(console: &mut Console<'_>) -> Result<(), CliError> {
    let proxy = listen("gateway", 8080).await?;
    let api = listen("orders API", 3000).await?;
    let admin = listen("dashboard", 9464).await?;
    let addresses = Addresses { proxy: proxy.address, api: api.address, admin: admin.address };
    // A short wait lets a duplicate of a slow order show the in-progress response.
    let environment = Environment::from([("ONCEKEY_WAIT", "1s")]);
    let sources = Sources { file: None, flags: addresses.flags(), environment, purpose: Purpose::Serve };

    let tasks = TaskTracker::new();
    let stop = CancellationToken::new();
    let server = orders::serve(api.listener, stop.clone().cancelled_owned());
    tasks.spawn(async move {
        if let Err(error) = server.await {
            tracing::error!(%error, "the orders API failed");
        }
    });
    console.print(&addresses.banner(&fresh_key()?))?;
    let listeners = Listeners { proxy: proxy.listener, admin: admin.listener };
    let result = oncekey_gateway::serve_on(sources, listeners).await;
    stop.cancel();
    tasks.close();
    tasks.wait().await;
    Ok(result?)
}

/// Generates a new key for each run, because records outlive the demo but orders do not.
fn fresh_key() -> Result<String, CliError> {
    let suffix = getrandom::u32().map_err(CliError::failed)? & 0xffff;
    Ok(format!("order-{suffix:04x}"))
}

struct BoundListener {
    listener: TcpListener,
    address: SocketAddr,
}

/// Listens on the documented port, falling back to a free one.
async fn listen(name: &str, port: u16) -> Result<BoundListener, CliError> {
    let listener = match TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await {
        Ok(listener) => listener,
        Err(error) => {
            eprintln!("cannot bind port {port} for the {name} ({error}); using a free port");
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(CliError::failed)?
        }
    };
    let address = listener.local_addr().map_err(CliError::failed)?;
    Ok(BoundListener { listener, address })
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
            flag("--scope", "scope", "header:X-Account-Id".to_owned()),
            flag("--store", "store", STORE.to_owned()),
            flag("--admin", "admin.listen", self.admin.to_string()),
        ]
    }

    fn banner(&self, key: &str) -> String {
        let Self { proxy, api, admin } = self;
        format!(
            r#"oncekey demo
  gateway         http://{proxy}
  orders API      http://{api}   (upstream, not idempotent)
  dashboard       http://{admin}
  store           ./oncekey-demo.db

Send this request twice. The order is created only once:

  curl -i http://{proxy}/orders -H 'X-Account-Id: acc-1' -H 'Idempotency-Key: {key}' \
    -H 'Content-Type: application/json' \
    -d '{{"items":[{{"sku":"SKU-1","qty":2}}],"amount":1200,"currency":"RUB"}}'

Reusing the key with a different amount is rejected:

  curl -i http://{proxy}/orders -H 'X-Account-Id: acc-1' -H 'Idempotency-Key: {key}' \
    -H 'Content-Type: application/json' \
    -d '{{"items":[{{"sku":"SKU-1","qty":2}}],"amount":1201,"currency":"RUB"}}'

Press Ctrl-C to stop.

"#
        )
    }
}
