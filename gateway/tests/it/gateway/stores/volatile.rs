//! A store that is observed to lose records is refused at startup (protocol rule G2).

use oncekey_testkit::CountingUpstream;

use crate::command::{ANY_STORE, EXIT_USAGE, SCOPE, assert_failure, oncekey, stdout};
use crate::gateway::harness::{Gateway, order, serve_to_exit};
use crate::server::{blocking, postgres_url, start_redis};

const DURABLE: &str = "appendonly yes\nappendfsync always";

/// Keeps the harness from accepting every store.
const DEFAULTS: &str = "# no min_guarantee\n";

#[tokio::test]
async fn store_that_can_lose_records_needs_min_guarantee() {
    let upstream = CountingUpstream::start().await;
    let stock = start_redis("").await;
    let evicting = start_redis("appendonly yes\nappendfsync always\nmaxmemory-policy allkeys-lru").await;
    let directory = tempfile::tempdir_in("/dev/shm").expect("create directory on tmpfs");
    for (store, cause) in [
        (stock.url(), "`appendonly` is no"),
        (evicting.url(), "`maxmemory-policy`"),
        (format!("sqlite:{}/oncekey.db", directory.path().display()), "tmpfs"),
        (postgres_url().await, "`fsync` is off"),
    ] {
        // Neither an assumption nor another route's setting accepts the store.
        let other_route = "[[route]]\npath = '/a'\nmin_guarantee = 'best_effort'\n[[route]]\npath = '/b'\n";
        for settings in [DEFAULTS, &format!("assume_guarantee = 'at_most_once'\n{other_route}")] {
            assert_failure(&serve_to_exit(&store, settings), EXIT_USAGE, &[cause, "min_guarantee = \"best_effort\""]);
        }
        let arguments = ["check", "--store", &store, "--upstream", &upstream.url()].map(str::to_owned);
        let checked = blocking(move || oncekey().args(arguments).envs([SCOPE]).output()).await.expect("run oncekey");
        assert!(!checked.status.success() && stdout(&checked).contains(ANY_STORE.0), "{checked:?}");

        let gateway = Gateway::on_store_with_env(&[ANY_STORE], &store, &upstream.url(), DEFAULTS).await;
        assert_eq!(gateway.send(&order("k")).await.status, 201);
    }
}

#[tokio::test]
async fn memory_store_and_unreadable_settings_are_accepted() {
    let upstream = CountingUpstream::start().await;
    let server = start_redis(DURABLE).await;
    server.command(&["ACL", "SETUSER", "default", "-config"]).expect("hide the settings");
    for store in ["memory:", &server.url()] {
        let gateway = Gateway::on_store(store, &upstream.url(), DEFAULTS).await;
        assert_eq!(gateway.stats().await["guarantee"], "best_effort");
    }
}

#[tokio::test]
async fn reload_cannot_start_protecting_on_such_a_store() {
    let (upstream, server) = (CountingUpstream::start().await, start_redis("").await);
    let shadow = format!("{DEFAULTS}[defaults]\nmode = 'shadow'\n");
    let mut gateway = Gateway::on_store(&server.url(), &upstream.url(), &shadow).await;
    let (is_reloaded, log) = gateway.try_reload(DEFAULTS).await;
    assert!(!is_reloaded && log.concat().contains("`appendonly` is no"), "{log:?}");
    gateway.reload("[defaults]\nmin_guarantee = 'best_effort'\n").await;
}

/// The reload may be needed to revoke a token.
#[tokio::test]
#[ignore = "slow"]
async fn store_that_weakens_later_does_not_block_a_reload() {
    let (upstream, server) = (CountingUpstream::start().await, start_redis(DURABLE).await);
    let mut gateway = Gateway::on_store(&server.url(), &upstream.url(), DEFAULTS).await;
    server.command(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]).expect("change setting");
    gateway.wait_for_guarantee("best_effort").await;
    for settings in [DEFAULTS, "[defaults]\nmode = 'shadow'\n", "[[route]]\npath = '/orders'\n"] {
        gateway.reload(settings).await;
    }
}
