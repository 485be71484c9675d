//! The admin API always needs a token, and a process in a terminal generates one.

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::{Client, Process, TempDir, TestRequest, free_address, python, scratch_dir, wait_until};

use crate::command::oncekey;
use crate::server::postgres_url;

/// Replaces itself with the command in its arguments, whose output reaches ours through a terminal.
const IN_TERMINAL: &str = "import os, sys
master, terminal = os.openpty()
if os.fork() == 0:
    os.close(terminal); os.dup2(master, 0); os.execv('/bin/cat', ['cat'])
os.dup2(terminal, 1); os.execv(sys.argv[1], sys.argv[1:])";

const SERVE: [&str; 6] =
    ["serve", "--store=memory:", "--scope=path", "--listen=127.0.0.1:0", "--config", "oncekey.toml"];

fn in_terminal() -> Command {
    let mut command = Command::new(python().expect("Python"));
    command.env_clear().args(["-c", IN_TERMINAL]).arg(oncekey().get_program());
    command
}

struct Listener {
    process: Process,
    address: SocketAddr,
    directory: TempDir,
}

impl Listener {
    async fn start(mut command: Command, arguments: &[&str], host: &str) -> Self {
        let (address, directory) = (free_address().expect("allocate port"), scratch_dir().expect("create directory"));
        std::fs::write(directory.path().join("oncekey.toml"), "").expect("write file");
        command.current_dir(&directory).args(arguments).arg(format!("--admin={host}:{}", address.port()));
        let mut process = Process::start(command.env("RUST_LOG", "trace")).expect("start oncekey");
        process.wait_until_ready(address, "/readyz").await.expect("oncekey should become ready");
        Self { process, address, directory }
    }

    async fn printed_token(&self) -> String {
        let link = format!("http://{}/#token=", self.address);
        let printed = self.process.stdout().wait_for(&link).await.expect("a link");
        printed.split_once(&link).expect("a link").1.trim().to_owned()
    }

    async fn status(&self, path: &str, token: &str) -> u16 {
        let request = TestRequest::get(path).header("authorization", &format!("Bearer {token}"));
        Client::new(self.address).call(&request).await.expect("response").status.as_u16()
    }

    /// Stops the process, and returns its output and its log.
    async fn stop(mut self) -> [String; 2] {
        self.process.terminate().expect("SIGTERM");
        self.process.wait_for_exit(oncekey_testkit::TEST_TIMEOUT).await.expect("process should exit");
        [self.process.stdout().wait_for_eof().await.join("\n"), self.process.stderr().wait_for_eof().await.join("\n")]
    }
}

/// An API that fetches URLs for its clients is such a program.
#[tokio::test]
async fn local_program_cannot_read_records_without_a_token() {
    for (command, host) in [(oncekey(), "127.0.0.1"), (in_terminal(), "0.0.0.0")] {
        let listener = Listener::start(command, &SERVE, host).await;
        for path in ["/api/v1/records", "/"] {
            let response = Client::new(listener.address).call(&TestRequest::get(path)).await.expect("response");
            assert_eq!(response.status, 403, "{path}");
            assert!(response.json()["detail"].as_str().expect("detail").contains("ONCEKEY_ADMIN_TOKEN"));
        }
        assert_eq!(listener.status("/metrics", "").await, 200);
        let [output, log] = listener.stop().await;
        assert!(output.is_empty() && log.contains("without `admin.token`"), "{output}\n{log}");
    }
}

#[tokio::test]
async fn printed_link_has_a_new_token_that_is_never_logged() {
    let store = postgres_url().await;
    assert!(crate::command::run(&["migrate", "--store", &store]).status.success());
    let demo = ["demo", "--listen=127.0.0.1:0", "--api=127.0.0.1:0"];
    let commands =
        [(in_terminal(), &SERVE[..]), (in_terminal(), &["dashboard", "--store", &store]), (oncekey(), &demo)];
    let mut earlier_token = String::new();
    for (command, arguments) in commands {
        let listener = Listener::start(command, arguments, "127.0.0.1").await;
        let token = listener.printed_token().await;
        assert_eq!(listener.status("/api/v1/records", &token).await, 200);
        assert_eq!(listener.status("/api/v1/records", &earlier_token).await, 401);
        let [_, log] = listener.stop().await;
        assert!(token.len() == 32 && !log.contains(&token), "{token}\n{log}");
        earlier_token = token;
    }
}

#[tokio::test]
async fn generated_token_survives_a_reload_until_one_is_configured() {
    let mut listener = Listener::start(in_terminal(), &SERVE, "127.0.0.1").await;
    let token = listener.printed_token().await;
    listener.process.hang_up().expect("SIGHUP");
    listener.process.stderr().wait_for("the configuration was reloaded").await.expect("reload");
    assert_eq!(listener.status("/api/v1/records", &token).await, 200);

    let file = listener.directory.path().join("token");
    std::fs::write(&file, "viewer").expect("write file");
    let settings = format!("admin.read_token = 'file:{}'", file.display());
    std::fs::write(file.with_file_name("oncekey.toml"), settings).expect("write file");
    listener.process.hang_up().expect("SIGHUP");
    wait_until("the reload", async || (listener.status("/api/v1/records", "viewer").await == 200).then_some(())).await;
    assert_eq!(listener.status("/api/v1/records", &token).await, 401);
}
