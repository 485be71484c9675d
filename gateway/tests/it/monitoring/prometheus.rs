//! Runs a real Prometheus with the shipped rules, and evaluates the Grafana dashboard's queries against it.

use std::collections::BTreeMap;
use std::fmt::{Debug, Write as _};
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::process::Command;
use std::time::Duration;

use oncekey_testkit::{Client, Process, TEST_TIMEOUT, TempDir, TestRequest, free_address, scratch_dir};
use serde_json::{Value, json};

use super::{dashboard, panels, repo_path, with_all_values};

/// The value of each series of a panel, by its name in the legend.
pub(super) type Figures = BTreeMap<String, f64>;

/// Scrapes one process, and evaluates the rules, every second.
pub(super) struct Prometheus {
    client: Client,
    _process: Process,
    _directory: TempDir,
}

impl Prometheus {
    /// Starts Prometheus, and waits until it has scraped `/metrics` at `target`.
    pub(super) async fn scraping(target: SocketAddr) -> Self {
        let (directory, address) = (scratch_dir().expect("create directory"), free_address().expect("allocate port"));
        // JSON is valid YAML.
        let config = json!({
            "global": { "scrape_interval": "1s", "evaluation_interval": "1s" },
            "rule_files": [repo_path("deploy/prometheus/parameters.yml"), repo_path("deploy/prometheus/rules.yml")],
            "scrape_configs": [{ "job_name": "shop", "static_configs": [{ "targets": [target.to_string()] }] }],
        });
        std::fs::write(directory.path().join("prometheus.yml"), config.to_string()).expect("write file");
        let mut command = Command::new("prometheus");
        command.current_dir(directory.path()).args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
        command.args(["--log.level=warn", &format!("--web.listen-address={address}")]);
        let mut process = Process::start(&mut command).expect("Prometheus starts; `cargo xtask ci` installs it");
        process.wait_until_ready(address, "/-/ready").await.expect("Prometheus should become ready");
        let prometheus = Self { client: Client::new(address), _process: process, _directory: directory };
        prometheus.wait_for_series("oncekey_build_info").await;
        prometheus
    }

    /// Returns the labels and the value of each series that `expression` has now.
    pub(super) async fn query(&self, expression: &str) -> Vec<(Value, f64)> {
        let mut path = "/api/v1/query?query=".to_owned();
        expression.bytes().for_each(|byte| write!(path, "%{byte:02X}").expect("write to a string"));
        let response = self.client.call(&TestRequest::get(path)).await.expect("response").json();
        let series = response["data"]["result"].as_array().unwrap_or_else(|| panic!("{expression}: {response}"));
        let value = |series: &Value| series["value"][1].as_str().and_then(|value| value.parse().ok()).expect("number");
        series.iter().map(|series| (series["metric"].clone(), value(series))).collect()
    }

    /// Waits until `expression` has a result.
    pub(super) async fn wait_for_series(&self, expression: &str) {
        wait_for(expression, async || self.query(expression).await, |series| !series.is_empty()).await;
    }

    /// Returns the latest values that Grafana shows in the panels with this title.
    pub(super) async fn panel(&self, title: &str) -> Figures {
        let dashboard = dashboard();
        let panels: Vec<_> = panels(&dashboard).iter().filter(|panel| panel["title"] == title).collect();
        assert!(!panels.is_empty(), "no panel has the title {title}");
        let mut figures = Figures::new();
        for panel in panels {
            figures.extend(self.figures(panel).await);
        }
        figures
    }

    pub(super) async fn figures(&self, panel: &Value) -> Figures {
        let mut figures = Figures::new();
        for target in panel["targets"].as_array().into_iter().flatten() {
            let mut expression = with_all_values(target["expr"].as_str().expect("expression"));
            // For a range query, a stat panel shows the last value in the range, however old that is.
            if panel["type"] == "stat" && target["instant"] != true {
                expression = format!("last_over_time(({expression})[10m:1s])");
            }
            for (labels, value) in self.query(&expression).await {
                let mut legend = target["legendFormat"].as_str().expect("legend").to_owned();
                for (name, value) in labels.as_object().expect("labels") {
                    legend = legend.replace(&format!("{{{{{name}}}}}"), value.as_str().expect("label"));
                }
                figures.insert(legend, value);
            }
        }
        figures
    }

    /// Waits until a panel has a series with this name in the legend, and with a value in `expected`.
    pub(super) async fn wait_for_figure(&self, title: &str, legend: &str, expected: RangeInclusive<f64>) {
        let is_right = |figures: &Figures| figures.get(legend).is_some_and(|value| expected.contains(value));
        let description = format!("\"{legend}\" in \"{title}\" to be in {expected:?}");
        wait_for(&description, async || self.panel(title).await, is_right).await;
    }
}

/// Reads a value until it is right. Panics with the last one after [`TEST_TIMEOUT`].
pub(super) async fn wait_for<T: Debug>(description: &str, read: impl AsyncFn() -> T, is_right: impl Fn(&T) -> bool) {
    let deadline = tokio::time::Instant::now() + TEST_TIMEOUT;
    loop {
        let value = read().await;
        if is_right(&value) {
            return;
        }
        assert!(tokio::time::Instant::now() < deadline, "waited for {description}, but got {value:?}");
        // Poll slowly, because Prometheus has new results only once a second.
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}
