//! Runs the recipes of the proxy guide in nginx, Caddy, Traefik, PgBouncer and Pgpool-II.

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::{
    Client, CloseMode, CountingUpstream, FaultProxy, Pooler, PostgresServer, Process, Release, TempDir, TestRequest,
    TestResponse, free_address, scratch_dir, tool_directory, wait_until,
};
use tokio::net::TcpStream;

use super::docs::example;
use crate::gateway::harness::{Gateway, assert_problem, order, response_poll, setup};

/// The addresses in the guide.
const API: &str = "127.0.0.1:3000";
const GATEWAY: &str = "127.0.0.1:8080";
const SECOND_GATEWAY: &str = "127.0.0.1:8081";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Software {
    Nginx,
    Caddy,
    Traefik,
}

/// A reverse proxy with a configuration from the guide, killed on drop.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    _process: Process,
    _directory: TempDir,
}

impl Proxy {
    /// Starts a proxy that sends both reads and writes to `server`.
    pub(crate) async fn for_server(software: Software, server: SocketAddr) -> Self {
        Self::start(software, None, [(API, server), (GATEWAY, server)]).await
    }

    /// Runs the recipe under `heading`, or else the software's own, with two of its addresses replaced.
    async fn start(software: Software, heading: Option<&str>, servers: [(&str, SocketAddr); 2]) -> Self {
        let (address, directory) = (free_address().expect("allocate port"), scratch_dir().expect("create directory"));
        let recipe = |own_heading, language| {
            let recipe = example("gateway/proxies", heading.unwrap_or(own_heading), language);
            servers.iter().fold(recipe, |recipe, (from, to)| recipe.replace(from, &to.to_string()))
        };
        let (tool, command_line, configuration) = match software {
            Software::Nginx => {
                let site = recipe("nginx", "nginx").replace("listen 80;", &format!("listen {address};"));
                return Self::nginx(address, directory, &site).await;
            }
            Software::Caddy => {
                let site = recipe("Caddy", "caddyfile").replace("api.example.com", &format!(":{}", address.port()));
                let configuration = format!("{{\nadmin off\ndefault_bind {}\n}}\n{site}", address.ip());
                ("caddy", "bin/caddy run --adapter caddyfile --config recipe.yml".to_owned(), configuration)
            }
            Software::Traefik => {
                let options = "--global.checkNewVersion=false --providers.file.filename=recipe.yml";
                let command_line = format!("bin/traefik {options} --entryPoints.web.address={address}");
                ("traefik", command_line, recipe("Traefik", "yaml"))
            }
        };
        Self::run(tool, &command_line, &configuration, address, directory).await
    }

    /// Starts nginx in `directory`, with `site` in its `http` block.
    pub(super) async fn nginx(address: SocketAddr, directory: TempDir, site: &str) -> Self {
        // The default group does not exist on Debian. nginx ignores `user` unless it runs as root.
        let main = "user root; daemon off; master_process off; pid nginx.pid; events {}";
        // Relative paths keep nginx's temporary files in the scratch directory.
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|n| format!("{n}_temp_path {n};"));
        let configuration = format!("{main} http {{ access_log off; {} {site} }}", paths.concat());
        Self::run("nginx", "sbin/nginx -e stderr -p . -c recipe.yml", &configuration, address, directory).await
    }

    async fn run(tool: &str, command_line: &str, configuration: &str, address: SocketAddr, directory: TempDir) -> Self {
        // Only Traefik cares about the extension.
        std::fs::write(directory.path().join("recipe.yml"), configuration).expect("write file");
        let (program, arguments) = command_line.split_once(' ').expect("arguments");
        let mut command = Command::new(tool_directory(tool).expect(tool).join(program));
        // Caddy keeps its state under `HOME`.
        command.args(arguments.split(' ')).current_dir(directory.path()).env_clear().env("HOME", directory.path());
        let process = Process::start(&mut command).expect(tool);
        wait_until(tool, async || TcpStream::connect(address).await.ok()).await;
        Self { address, _process: process, _directory: directory }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    async fn send(&self, request: &TestRequest) -> TestResponse {
        Client::new(self.address).call(request).await.expect("response")
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn only_writes_and_polls_reach_the_gateway() {
    let (_, gateway) = &setup("[defaults]\nscope = ['authorization']\nresponse_timeout = '1m'").await;
    for software in [Software::Nginx, Software::Caddy, Software::Traefik] {
        let api = CountingUpstream::start().await;
        let proxy = Proxy::start(software, None, [(API, api.address()), (GATEWAY, gateway.address)]).await;
        // Traefik responds with 404 until it has loaded its routes.
        let read = TestRequest::get("/orders?page=2").scope("forged").header("host", "shop.example:8443");
        wait_until("the routes", async || (proxy.send(&read).await.status == 200).then_some(())).await;
        let headers = &api.requests()[0].headers;
        assert!(headers["host"] == "shop.example:8443" && !headers.contains_key("x-account-id"), "{software:?}");

        let user = |request: TestRequest| request.header("authorization", &format!("{software:?}"));
        for is_replay in [false, true] {
            let response = proxy.send(&user(order("k"))).await;
            assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay), "{software:?}");
        }
        let poll = response_poll(&proxy.send(&user(order("k"))).await);
        assert_eq!(proxy.send(&user(poll)).await.status, 201, "{software:?}");
        assert_eq!(api.total(), 1, "{software:?}");
    }
}

/// By default, nginx sends the name of its upstream as `Host`.
#[tokio::test]
#[ignore = "runs third-party software"]
async fn retry_and_poll_survive_a_switch_of_nginx_s_upstream() {
    let (upstream, gateway) = setup("[defaults]\nresponse_timeout = '1m'").await;
    for (key, headers) in [("plain", ""), ("proxied", "proxy_set_header X-Forwarded-Host $host;")] {
        let start = async |name: &str| {
            let address = free_address().expect("allocate port");
            let server = format!("server {{ listen {address}; location / {{ proxy_pass http://{name}; {headers} }} }}");
            let site = format!("upstream {name} {{ server {}; }} {server}", gateway.address);
            Proxy::nginx(address, scratch_dir().expect("create directory"), &site).await
        };
        let (blue, green) = (start("blue").await, start("green").await);
        let at_shop = |request: TestRequest| request.header("host", "shop.example");
        let first = blue.send(&at_shop(order(key))).await;
        assert!(green.send(&at_shop(order(key))).await.is_replay(), "{key}");
        assert_eq!(green.send(&at_shop(response_poll(&first).scope("acc-1"))).await.body, first.body, "{key}");
    }
    assert_eq!(upstream.total(), 2);
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn request_id_absorbs_the_retries_of_a_proxy_unless_it_is_propagated() {
    const HEADING: &str = "Absorb a proxy's own retries";
    let request = TestRequest::post("/orders").header("authorization", "ann").header("x-request-id", "from-caller");
    // The negative control has no route that reads the ID.
    for (settings, executions) in [(example("gateway/proxies", HEADING, "toml"), 1), (String::new(), 2)] {
        let (upstream, first) = setup(&settings).await;
        let (second, link) =
            (first.start_peer(&upstream.url(), &settings).await, FaultProxy::start(first.address).await);
        let gateways = [(GATEWAY, link.address()), (SECOND_GATEWAY, second.address)];
        let proxy = Proxy::start(Software::Nginx, Some(HEADING), gateways).await;

        // nginx loses its connection to the first gateway during the execution.
        let slow = request.clone().header("x-test-gate", "slow");
        let (response, ()) = tokio::join!(proxy.send(&slow), async {
            upstream.wait_for_requests(1).await;
            link.hold_responses();
            link.cut(CloseMode::Rst);
            upstream.open_gate("slow");
        });
        assert_eq!((response.status.as_u16(), upstream.total()), (201, executions));
        // nginx overwrites the caller's ID, so the same request is a new operation.
        assert_eq!((proxy.send(&request).await.status.as_u16(), upstream.total()), (201, executions + 1));

        if executions == 1 {
            // If the caller's ID reaches the gateway, only its first call executes.
            assert_eq!(
                [second.send(&request).await.is_replay(), second.send(&request).await.is_replay()],
                [false, true]
            );
            assert_problem(&second.send(&request.clone().json("{}")).await, 409, "key-reused");
        }
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn poolers_reveal_the_standby_and_never_read_from_it() {
    let primary = PostgresServer::start_with(Release::V15, "fsync = on", &[]).unwrap();
    let standby = primary.standby("standby").unwrap();
    // The standby never gets oncekey's tables, so any statement that runs there fails.
    standby.execute("postgres", "SELECT pg_wal_replay_pause()").await.unwrap();
    let pgbouncer = Pooler::pgbouncer(&primary, &example("gateway/proxies", "PgBouncer", "ini")).unwrap();
    let pgpool = Pooler::pgpool(&primary, &standby, &example("gateway/proxies", "Pgpool-II", "ini")).unwrap();
    // Without the recipe, a new connection's check for a primary can pass by chance. Here it always does.
    let balancing = Pooler::pgpool(&primary, &standby, "primary_routing_query_pattern_list = 'SHOW.*'\n").unwrap();
    let upstream = CountingUpstream::start().await;
    for (key, pooler) in [("balancing", &balancing), ("pgpool", &pgpool), ("pgbouncer", &pgbouncer)] {
        let gateway =
            Gateway::on_store(&pooler.url("postgres"), &upstream.url(), "defaults.response_timeout = '1m'").await;
        gateway.wait_for_guarantee("at_most_once_until_failover").await;
        let poll = response_poll(&gateway.send(&order(key)).await);
        assert_eq!(gateway.send(&poll.scope("acc-1").header("prefer", "wait=50")).await.status, 201, "{key}");
        for is_replay in [false, true] {
            assert_eq!(gateway.send(&order(&format!("{key}-2"))).await.is_replay(), is_replay, "{key}");
        }
    }
}
