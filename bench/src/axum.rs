//! Starts the axum application in `apps/axum`, and checks its orders.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_testkit::PostgresServer;

use crate::database::{Database, POSTGRES_DATABASE, Store};
use crate::protection::NONE;
use crate::server::Server;
use crate::target::Target;
use crate::{Result, workspace};

const PACKAGE: &str = "oncekey-bench-axum";

/// Builds the application and returns its path.
pub(crate) fn build() -> Result<PathBuf> {
    Ok(workspace::build(&["--package", PACKAGE])?.join(PACKAGE))
}

/// Starts the application with its own database and no orders. Checks that it replays a retry if it has keys.
pub(crate) async fn start(program: &Path, keys: &str) -> Result<Target> {
    let database = Database::start(Store::Postgres)?;
    let address = database.postgres()?.address();
    start_with(program, keys, database, address).await
}

/// Like [`start`], with a `database` that the application reaches at `address`.
pub(crate) async fn start_with(program: &Path, keys: &str, database: Database, address: SocketAddr) -> Result<Target> {
    let url = PostgresServer::url_at(address, POSTGRES_DATABASE);
    let server = Server::start(Command::new(program).args([&url, keys])).await?;
    server.check_retry(keys != NONE.keys).await.map_err(|error| format!("{keys}: {error}"))?;
    database.postgres()?.execute(POSTGRES_DATABASE, "TRUNCATE orders").await?;
    Ok(Target::new(server, database))
}

/// Checks that each of `operations`, which had a key of its own, made exactly one order.
pub(crate) async fn check_orders(target: &Target, operations: u64) -> Result {
    let postgres = target.database.postgres()?;
    let orders = postgres.number(POSTGRES_DATABASE, "SELECT count(*) FROM orders").await?;
    let keys = postgres.number(POSTGRES_DATABASE, "SELECT count(DISTINCT request_key) FROM orders").await?;
    if [orders, keys] != [operations.cast_signed(); 2] {
        return Err(format!("{operations} operations made {orders} orders with {keys} different keys").into());
    }
    Ok(())
}
