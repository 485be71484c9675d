//! Runs an installed gateway in front of an API that counts its executions.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use super::{VERSION, scratch_dir};
use crate::Result;
use crate::workspace::read;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const MAX_POLLS: u32 = 300;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Creates a command that has the given environment variables.
type CommandFactory<'a> = &'a dyn Fn(&[(&str, String)]) -> Command;

/// Describes how to run one package.
pub(super) struct Installation<'a> {
    /// Runs `oncekey`, without arguments so far.
    pub(super) oncekey: CommandFactory<'a>,
    /// The arguments that start the gateway.
    pub(super) serve_arguments: &'a [&'a str],
    /// Succeeds if the gateway is ready.
    pub(super) health_check: CommandFactory<'a>,
}

/// Calls [`run`] for a binary on this machine, in an empty working directory.
pub(super) fn run_binary(binary: &Path) -> Result {
    let directory = scratch_dir("gateway")?;
    let command = |environment: &[(&str, String)], arguments: &[&str]| {
        let mut command = Command::new(binary);
        command.args(arguments).env_clear().envs(environment.iter().cloned()).current_dir(&directory);
        command
    };
    run(&Installation {
        oncekey: &|environment| command(environment, &[]),
        serve_arguments: &["serve"],
        health_check: &|environment| command(environment, &["health"]),
    })
}

/// Checks the version, the health check and that a duplicate request executes once.
pub(super) fn run(installation: &Installation<'_>) -> Result {
    let version = read((installation.oncekey)(&[]).arg("--version"))?;
    if version.trim() != format!("oncekey {VERSION}") {
        return Err(format!("expected version {VERSION}, but found {version}").into());
    }

    let api = start_api()?;
    let [listen, admin] = free_addresses()?;
    let environment = [
        ("ONCEKEY_LISTEN", listen.to_string()),
        ("ONCEKEY_ADMIN_LISTEN", admin.to_string()),
        // A host name shows that name resolution works.
        ("ONCEKEY_UPSTREAM", format!("http://localhost:{}", api.port())),
        ("ONCEKEY_SCOPE", "header:X-Account-Id".to_owned()),
        // The store is in a temporary directory, or in a container without a volume.
        ("ONCEKEY_MIN_GUARANTEE", "best_effort".to_owned()),
    ];
    let is_healthy = || read(&mut (installation.health_check)(&environment)).is_ok();
    if is_healthy() {
        return Err("the health check passed before the gateway was started".into());
    }
    let log = scratch_dir("log")?.join("gateway.log");
    let mut serve = (installation.oncekey)(&environment);
    serve.args(installation.serve_arguments).stdin(Stdio::null()).stderr(File::create(&log)?);
    let _gateway = Gateway(serve.spawn()?);
    if !poll(is_healthy) {
        return Err(format!("the gateway did not become healthy:\n{}", fs::read_to_string(log)?).into());
    }

    let orders = [order(listen, "first")?, order(listen, "first")?, order(listen, "second")?];
    if orders != [r#"{"order":1}"#, r#"{"order":1}"#, r#"{"order":2}"#] {
        return Err(format!("expected order 1, its replay and order 2, but received {orders:?}").into());
    }
    println!("The duplicate request was replayed, and the API executed it once.");

    let report = read((installation.oncekey)(&[]).args(["verify", "--json", &format!("http://{listen}/orders")]))?;
    let report: serde_json::Value = serde_json::from_str(&report)?;
    // The command also succeeds if every check is inconclusive.
    if report["checks"][0]["status"] != "pass" {
        return Err(format!("`oncekey verify` did not confirm the replay: {report:#}").into());
    }
    println!("`oncekey verify` passed {} checks.", report["passed"]);
    Ok(())
}

/// Places an order and returns the response body.
fn order(gateway: SocketAddr, key: &str) -> Result<String> {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "30", "--json", "{}"]);
    curl.args(["--header", "X-Account-Id: acc-1", "--header", &format!("Idempotency-Key: {key}")]);
    read(curl.arg(format!("http://{gateway}/orders")))
}

/// Starts an API that answers each request with the next order number. It runs until this process exits.
fn start_api() -> Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        let mut orders = 0;
        for connection in listener.incoming().flatten() {
            if let Err(error) = create_order(&connection, &mut orders) {
                eprintln!("warning: the test API could not handle a request: {error}");
            }
        }
    });
    Ok(address)
}

fn create_order(mut connection: &TcpStream, orders: &mut u32) -> Result {
    connection.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    let mut request = BufReader::new(connection);
    let mut body_length = 0;
    for line in request.by_ref().lines() {
        let line = line?.to_lowercase();
        if let Some(length) = line.strip_prefix("content-length:") {
            body_length = length.trim().parse()?;
        } else if line.is_empty() {
            break;
        }
    }
    request.read_exact(&mut vec![0; body_length])?;
    *orders += 1;
    let body = format!(r#"{{"order":{orders}}}"#);
    let headers = format!("Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close", body.len());
    Ok(connection.write_all(format!("HTTP/1.1 201 Created\r\n{headers}\r\n\r\n{body}").as_bytes())?)
}

fn free_addresses() -> Result<[SocketAddr; 2]> {
    let [first, second] = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
    Ok([first.local_addr()?, second.local_addr()?])
}

/// Returns whether `condition` became true within about 30 seconds.
fn poll(mut condition: impl FnMut() -> bool) -> bool {
    (0..MAX_POLLS).any(|_| {
        thread::sleep(POLL_INTERVAL);
        condition()
    })
}

/// A gateway process, which is stopped on drop.
struct Gateway(Child);

impl Drop for Gateway {
    fn drop(&mut self) {
        // `Child::kill` sends SIGKILL, which would not let buildah stop its container.
        let _ = read(Command::new("sh").args(["-c", &format!("kill -TERM {}", self.0.id())]));
        if !poll(|| !matches!(self.0.try_wait(), Ok(None))) {
            let _ = self.0.kill();
        }
    }
}
