//! Runs the examples of the client guide.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{Client, Process, TestRequest, node, python};
use serde::Serialize;
use serde_json::{Value, json};

use super::{PROGRAMS, applications, docs};

#[derive(Clone, Copy, PartialEq)]
enum Runtime {
    Python,
    Node,
    Browser,
}

/// A third-party client.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Library {
    /// The heading of its example in the guide.
    pub(super) name: &'static str,
    /// The guide's file name, without the extension.
    guide: &'static str,
    /// Its packages, as `REGISTRY:NAME`.
    pub(super) packages: &'static [&'static str],
    /// The heading of its gateway settings in the guide, unless it works with the defaults.
    section: Option<&'static str>,
    runtime: Runtime,
    /// The file in [`PROGRAMS`] that places an order with the example, unless the example does that itself.
    caller: Option<&'static str>,
}

pub(super) const STRIPE_PYTHON: Library = Library {
    name: "stripe-python",
    guide: "clients/retry-libraries",
    packages: &["pypi:stripe"],
    section: Some("Stripe SDKs"),
    runtime: Runtime::Python,
    caller: None,
};
pub(super) const STRIPE_NODE: Library = Library {
    name: "stripe-node",
    guide: "clients/retry-libraries",
    packages: &["npm:stripe"],
    section: Some("Stripe SDKs"),
    runtime: Runtime::Node,
    caller: None,
};
pub(super) const YOOKASSA: Library = Library {
    name: "yookassa",
    guide: "clients/retry-libraries",
    packages: &["pypi:yookassa"],
    section: Some("YooKassa SDK"),
    runtime: Runtime::Python,
    caller: None,
};
pub(super) const REQUESTS: Library = Library {
    name: "requests",
    guide: "clients/write-a-client",
    packages: &["pypi:requests"],
    section: None,
    runtime: Runtime::Python,
    caller: Some("call_send_once.py"),
};
pub(super) const FETCH: Library = Library {
    name: "fetch",
    guide: "clients/write-a-client",
    packages: &["system:Chromium"],
    section: Some("Browsers and CORS"),
    runtime: Runtime::Browser,
    caller: Some("call_send_once.js"),
};
pub(super) const URLLIB3: Library = Library {
    name: "urllib3",
    guide: "clients/retry-libraries",
    packages: &["pypi:urllib3"],
    section: None,
    runtime: Runtime::Python,
    caller: Some("call_post.py"),
};
pub(super) const HTTPX_RETRIES: Library = Library {
    name: "httpx-retries",
    guide: "clients/retry-libraries",
    packages: &["pypi:httpx-retries", "pypi:httpx"],
    section: None,
    runtime: Runtime::Python,
    caller: Some("call_post.py"),
};
pub(super) const KY: Library = Library {
    name: "ky",
    guide: "clients/retry-libraries",
    packages: &["npm:ky"],
    section: None,
    runtime: Runtime::Node,
    caller: Some("call_post.js"),
};
pub(super) const AXIOS_RETRY: Library = Library {
    name: "axios-retry",
    guide: "clients/retry-libraries",
    packages: &["npm:axios-retry", "npm:axios"],
    section: None,
    runtime: Runtime::Node,
    caller: Some("call_post.js"),
};

fn read_program(file: &str) -> String {
    std::fs::read_to_string(Path::new(PROGRAMS).join(file)).expect(file)
}

impl Library {
    /// Returns the gateway settings that the guide recommends for this client.
    pub(super) fn settings(self) -> String {
        self.section.map_or_default(|section| docs::example(self.guide, section, "toml"))
    }

    /// Returns the guide's code.
    pub(super) fn example(self) -> String {
        docs::example(self.guide, self.name, if self.runtime == Runtime::Python { "python" } else { "js" })
    }

    /// Loads the client. A Python client trusts the certificates in `ca_file`.
    pub(super) async fn start(self, ca_file: Option<&Path>) -> Driver {
        self.runtime.start(self.with_caller(&self.example()), ca_file).await
    }

    /// Loads a changed copy of the guide's code.
    pub(super) async fn start_variant(self, example: &str) -> Driver {
        self.runtime.start(self.with_caller(example), None).await
    }

    /// The caller comes first, so that a variant can define its own.
    fn with_caller(self, example: &str) -> String {
        format!("{}\n{example}", self.caller.map_or_default(read_program))
    }
}

impl Runtime {
    async fn start(self, source: String, ca_file: Option<&Path>) -> Driver {
        let (mut command, driver) = match self {
            Self::Python => (Command::new(python().expect("Python is installed")), "driver.py"),
            Self::Node | Self::Browser => (node().expect("Node.js is installed"), "driver.cjs"),
        };
        command.current_dir(PROGRAMS).arg(driver).arg(source).args((self == Self::Browser).then_some("browser"));
        command.env("no_proxy", "*").envs(ca_file.map(|file| ("REQUESTS_CA_BUNDLE", file)));
        let process = Process::start(&mut command).expect("start driver");
        let line = process.stdout().wait_for("listening on ").await.expect("driver should listen");
        Driver { process, address: line.trim_start_matches("listening on ").parse().expect("address") }
    }
}

/// The arguments of an example's function.
#[derive(Clone, Copy, Serialize)]
pub(super) struct Order<'a> {
    pub(super) base_url: &'a str,
    pub(super) token: &'a str,
    pub(super) key: &'a str,
    pub(super) amount: u32,
    /// The timeout of each attempt, in seconds.
    pub(super) timeout: u32,
    /// The number of retries, for an SDK.
    pub(super) retries: u32,
    /// The seconds after which the other clients start no retry.
    pub(super) patience: u32,
    /// The origin of the page, in a browser.
    pub(super) origin: &'a str,
}

impl<'a> Order<'a> {
    /// Creates an order that is not retried, so that a retry cannot hide an error.
    pub(super) fn new(base_url: &'a str, key: &'a str) -> Self {
        Self { base_url, token: "first", key, amount: 1200, timeout: 50, retries: 0, patience: 0, origin: "" }
    }
}

/// A loaded client: a process that calls the example's function for each HTTP request to its address.
pub(super) struct Driver {
    process: Process,
    address: SocketAddr,
}

impl Driver {
    /// Loads a client that is a file in [`PROGRAMS`] instead of an example.
    pub(super) async fn load(file: &str) -> Self {
        let runtime = if Path::new(file).extension() == Some("py".as_ref()) { Runtime::Python } else { Runtime::Node };
        runtime.start(read_program(file), None).await
    }

    /// Returns the order's ID or the client's error. Panics if the client reports success without an ID.
    pub(super) async fn create(&self, order: Order<'_>) -> Result<String, String> {
        self.call(serde_json::to_value(order).expect("serialize")).await
    }

    /// Like [`Self::create`], but with the timeout and the limit on retries that the guide prints.
    pub(super) async fn create_as_printed(&self, order: Order<'_>) -> Result<String, String> {
        let Order { base_url, token, key, amount, origin, .. } = order;
        self.call(json!({"base_url": base_url, "token": token, "key": key, "amount": amount, "origin": origin})).await
    }

    async fn call(&self, arguments: Value) -> Result<String, String> {
        let response = Client::new(self.address).call(&TestRequest::post("/").json(arguments.to_string())).await;
        let id =
            serde_json::from_value::<Result<Value, String>>(response.expect("response").json()).expect("result")?;
        Ok(id.as_str().unwrap_or_else(|| panic!("the client mistook a failure for success: {arguments}")).to_owned())
    }

    pub(super) async fn stop(self) {
        applications::stop(self.process).await;
    }
}
