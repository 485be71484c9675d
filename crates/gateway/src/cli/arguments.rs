//! Command-line definition. Usage errors exit with status 64.

mod records;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Args, CommandFactory as _, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

use crate::config::{Environment, Flag, Purpose, Sources};

pub(crate) use records::{AuditArguments, ChangeArguments, RecordSelector, RecordsCommand, ResolveAs, Selection};

const EXAMPLES: &str = "\
Examples:
  oncekey demo
  oncekey serve --upstream http://127.0.0.1:3000
  oncekey records list --state unknown";

/// Makes HTTP APIs execute each operation once.
#[derive(Debug, Parser)]
#[command(name = "oncekey", version, propagate_version = true, after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) logging: LoggingArguments,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Logging options. Logs go to stderr.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Logging")]
pub(crate) struct LoggingArguments {
    /// Log format [default: text on a terminal, json otherwise]
    #[arg(long, global = true, value_enum, value_name = "FORMAT")]
    pub(crate) log_format: Option<LogFormat>,
    /// Log level; overrides RUST_LOG [default: info]
    #[arg(long, global = true, value_enum, value_name = "LEVEL")]
    pub(crate) log_level: Option<LogLevel>,
}

/// Log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

/// Minimum level to log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogLevel {
    Off,
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run the gateway in front of an API
    ///
    /// Flags override ONCEKEY_* environment variables, which override the configuration file.
    ///
    /// SIGHUP reloads the configuration. SIGTERM or Ctrl-C lets running requests finish before
    /// exiting; a second signal exits immediately.
    Serve(ServeArguments),
    /// Serve the dashboard, admin API and metrics without a gateway
    ///
    /// For applications that use the Python package or the SQL interface. Requires a postgres://
    /// store with the current schema. It never migrates, sweeps or runs queued operations.
    Dashboard(DashboardArguments),
    /// Run a local demo: a sample orders API behind the gateway
    Demo(DemoArguments),
    /// Validate a configuration and print the effective settings with their sources
    CheckConfig {
        /// The configuration file; if omitted, only the environment and defaults are used
        file: Option<PathBuf>,
    },
    /// Check that the gateway could start and reach its store and upstream
    ///
    /// Also checks the configuration, secrets and TLS files. Nothing is modified.
    ///
    /// Exit status: 0 if `serve` would run, 64 for a configuration error, 69 if a required service
    /// is unavailable, 1 for any other error.
    Check(CheckArguments),
    /// Show the key, scope, canonical form and fingerprint of a request
    ///
    /// Requests are read in HTTP/1.1 format: request line, headers, empty line, body. Lines may end
    /// with LF. Without Content-Length, the body is the rest of the file minus one trailing
    /// newline.
    ///
    /// Given two requests, checks whether the second is a retry of the first and lists their
    /// differences. Exits with status 1 if the gateway would reject a request or if the second is
    /// not a retry.
    Explain(ExplainArguments),
    /// Check from the outside that an API honors Idempotency-Key
    ///
    /// Works with any server. Checks replay, concurrent duplicates, key reuse, scope isolation, client
    /// disconnect, path spellings and replay without credentials. Sends at most 100 requests, which are
    /// real writes.
    ///
    /// Exit status: 1 if a check fails, 69 if the server is unreachable, 64 for invalid arguments,
    /// and otherwise 0. An inconclusive check counts as a failure only with --strict.
    Verify(crate::cli::verify::VerifyArguments),
    /// Create or upgrade the store's schema
    Migrate(MigrateArguments),
    /// Copy records, queued operations and the audit log to another store
    ///
    /// Stop all gateways first. The copy covers every namespace and needs no encryption keys. It
    /// retires the source, and the destination is incomplete until it finishes; `serve` refuses
    /// both. Run the same command again to resume.
    ///
    /// Exits with status 1 if a gateway holds a lease or the destination has a conflicting record.
    Copy(CopyArguments),
    /// Inspect, resolve and purge records
    #[command(subcommand)]
    Records(RecordsCommand),
    /// Check whether the gateway on this machine is ready
    ///
    /// Requests /readyz from the admin listener. Exits with status 1 if the gateway is starting,
    /// draining or unreachable. The container image uses this command as its health check.
    Health(HealthArguments),
    /// Delete expired records now
    ///
    /// Also marks records as unknown if their gateway's lease has expired. Running gateways do both
    /// periodically.
    Sweep(SweepArguments),
    /// Show record counts, store size and guarantee levels
    Stats(StatsArguments),
    /// Print a shell completion script
    Completions {
        /// The shell to generate completions for
        shell: Shell,
    },
    /// Print the main man page, or write a page for each command
    Man {
        /// Write all pages to this directory, creating it if needed
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
    },
}

impl Command {
    /// Returns whether `--json` was given.
    pub(crate) const fn prints_json(&self) -> bool {
        match self {
            Self::Check(arguments) => arguments.json,
            Self::Explain(arguments) => arguments.json,
            Self::Verify(arguments) => arguments.json,
            Self::Copy(arguments) => arguments.json,
            Self::Stats(arguments) => arguments.json,
            Self::Sweep(arguments) => arguments.stats.json,
            Self::Records(command) => command.output().json,
            _ => false,
        }
    }

    /// Returns whether the command runs a server.
    pub(crate) const fn is_server(&self) -> bool {
        matches!(self, Self::Serve(_) | Self::Demo(_))
    }
}

/// Arguments of `serve`. Values are validated later, together with the file and environment.
#[derive(Clone, Debug, Args)]
pub(crate) struct ServeArguments {
    /// The configuration file (TOML)
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Address to listen on [default: 127.0.0.1:8080]
    #[arg(long, value_name = "ADDR")]
    listen: Option<String>,
    #[arg(
        long,
        value_name = "URL",
        help = "URL of the API to protect, or unix:PATH; repeat for replicas [default: http://127.0.0.1:3000]"
    )]
    upstream: Vec<String>,
    /// How callers are identified, such as authorization or header:NAME; required unless listening on loopback
    #[arg(long, value_name = "SOURCE")]
    scope: Vec<String>,
    /// Record store: sqlite:PATH, postgres://... or redis://... [default: sqlite:oncekey.db]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
    /// Redis server that keeps duplicates of running requests away from a postgres:// store
    #[arg(long, value_name = "URL")]
    redis_lock: Option<String>,
    /// Address for health checks, metrics and the admin API [default: 127.0.0.1:9464]
    #[arg(long, value_name = "ADDR")]
    admin: Option<String>,
    /// Convention that clients expect: default, ietf, stripe, yookassa or webhook
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
}

impl ServeArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(self, environment: Environment) -> Sources {
        let list = |items: Vec<String>| (!items.is_empty()).then(|| items.join(","));
        let flags = [
            ("--listen", "listen", self.listen),
            ("--upstream", "upstream", list(self.upstream)),
            ("--scope", "scope", list(self.scope)),
            ("--store", "store", self.store),
            ("--redis-lock", "redis_lock", self.redis_lock),
            ("--admin", "admin.listen", self.admin),
            ("--profile", "profile", self.profile),
        ];
        Sources { file: self.config, flags: collect_flags(flags), environment, purpose: Purpose::Serve }
    }
}

/// Arguments of `dashboard`.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("store", |store| store.help("The application's database: postgres://...")))]
pub(crate) struct DashboardArguments {
    #[command(flatten)]
    store: StoreArguments,
    /// Address of the dashboard, metrics and admin API [default: 127.0.0.1:9464]
    #[arg(long, value_name = "ADDR")]
    admin: Option<String>,
}

impl DashboardArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(self, environment: Environment) -> Sources {
        let mut sources = self.store.sources(environment);
        sources.flags.extend(collect_flags([("--admin", "admin.listen", self.admin)]));
        sources
    }
}

/// Arguments of `demo`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Port 0 selects a free port. A default port that is in use is also replaced by a free one.")]
pub(crate) struct DemoArguments {
    /// Address of the gateway [default: 127.0.0.1:8080]
    #[arg(long, value_name = "ADDR")]
    pub(crate) listen: Option<SocketAddr>,
    /// Address of the dashboard, metrics and admin API [default: 127.0.0.1:9464]
    #[arg(long, value_name = "ADDR")]
    pub(crate) admin: Option<SocketAddr>,
    /// Address of the sample orders API [default: 127.0.0.1:3000]
    #[arg(long, value_name = "ADDR")]
    pub(crate) api: Option<SocketAddr>,
    /// Generate requests with retries, duplicates and failures to watch in the dashboard
    #[arg(long)]
    pub(crate) traffic: bool,
}

/// Arguments of `check`.
#[derive(Clone, Debug, Args)]
pub(crate) struct CheckArguments {
    #[command(flatten)]
    pub(crate) serve: ServeArguments,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Arguments of `explain`.
#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArguments {
    /// File containing a request, or `-` for stdin [default: stdin]; pass twice to compare two requests
    #[arg(long = "request", value_name = "FILE")]
    requests: Vec<PathBuf>,
    /// Read the request from stdin
    #[arg(value_name = "-", value_parser = ["-"], hide_possible_values = true, conflicts_with = "requests")]
    stdin: Option<String>,
    /// The configuration file (TOML) to read routes from; if omitted, the default route applies
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl ExplainArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(&self, environment: Environment) -> Sources {
        Sources { file: self.config.clone(), flags: Vec::new(), environment, purpose: Purpose::Operate }
    }

    /// Returns one or two request files; `-` means stdin.
    pub(crate) fn requests(&self) -> Vec<PathBuf> {
        if self.requests.is_empty() { vec![PathBuf::from("-")] } else { self.requests.clone() }
    }

    fn validate(&self) -> Result<(), &'static str> {
        match self.requests.as_slice() {
            [first, second] if first == second && first.as_os_str() == "-" => {
                Err("only one request can come from stdin")
            }
            [_, _, _, ..] => Err("at most two requests can be compared"),
            _ => Ok(()),
        }
    }
}

/// Arguments of `health`.
#[derive(Clone, Debug, Args)]
pub(crate) struct HealthArguments {
    /// Address of the gateway's admin listener [default: 127.0.0.1:9464]
    #[arg(long, value_name = "ADDR")]
    admin: Option<String>,
    /// The configuration file (TOML) to read the admin address from
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl HealthArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(self, environment: Environment) -> Sources {
        let flags = collect_flags([("--admin", "admin.listen", self.admin)]);
        Sources { file: self.config, flags, environment, purpose: Purpose::Operate }
    }
}

/// Selects the store for a command. `ONCEKEY_STORE` can be used instead.
#[derive(Clone, Debug, Args)]
pub(crate) struct StoreArguments {
    /// Record store: sqlite:PATH, postgres://... or redis://... [default: sqlite:oncekey.db]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
    /// Namespace to use instead of the configured one
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,
    /// The configuration file (TOML) to read the store settings from
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl StoreArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(self, environment: Environment) -> Sources {
        let flags = [("--store", "store", self.store), ("--namespace", "namespace", self.namespace)];
        Sources { file: self.config, flags: collect_flags(flags), environment, purpose: Purpose::Operate }
    }
}

/// Returns the flags that were given. Each item is a flag's name, the setting it overrides and its value.
fn collect_flags<const N: usize>(flags: [(&'static str, &'static str, Option<String>); N]) -> Vec<Flag> {
    flags.into_iter().filter_map(|(name, setting, value)| value.map(|text| Flag { name, setting, text })).collect()
}

/// Arguments of `migrate`.
#[derive(Clone, Debug, Args)]
pub(crate) struct MigrateArguments {
    #[command(flatten)]
    pub(crate) store: StoreArguments,
    /// Print the schema SQL for a postgres:// store instead of running it
    #[arg(long)]
    pub(crate) print_sql: bool,
}

/// Arguments of `copy`.
#[derive(Clone, Debug, Args)]
pub(crate) struct CopyArguments {
    /// The store to copy and retire: sqlite:PATH, postgres://... or redis://...
    #[arg(long, value_name = "URL", required_unless_present = "reactivate")]
    pub(crate) from: Option<String>,
    /// The store to copy to; its schema is created if needed
    #[arg(long, value_name = "URL", required_unless_present = "reactivate")]
    pub(crate) to: Option<String>,
    /// Return a retired or incomplete store to service; operations can run twice if both stores are used
    #[arg(long, value_name = "URL", conflicts_with_all = ["from", "to", "json"])]
    pub(crate) reactivate: Option<String>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl CopyArguments {
    /// Returns the configuration sources for the store that `flag` names.
    pub(crate) fn sources(flag: &'static str, url: Option<String>, environment: Environment) -> Sources {
        Sources { file: None, flags: collect_flags([(flag, "store", url)]), environment, purpose: Purpose::Operate }
    }
}

/// Arguments of `sweep`.
#[derive(Clone, Debug, Args)]
pub(crate) struct SweepArguments {
    #[command(flatten)]
    pub(crate) stats: StatsArguments,
    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: Option<String>,
}

/// Arguments shared by commands that print store statistics.
#[derive(Clone, Debug, Args)]
pub(crate) struct StatsArguments {
    #[command(flatten)]
    pub(crate) store: StoreArguments,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl Arguments {
    /// Parses and validates a command line. `--help` and `--version` are also returned as errors;
    /// use [`clap::Error::use_stderr`] to tell them from usage errors.
    pub(crate) fn parse_args(args: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let arguments = Self::try_parse_from(args)?;
        let conflict = |text| Self::command().error(ErrorKind::ArgumentConflict, text);
        match &arguments.command {
            Command::Records(records) => records.validate().map_err(conflict)?,
            Command::Explain(explain) => explain.validate().map_err(conflict)?,
            _ => {}
        }
        Ok(arguments)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::load;

    fn parse(line: &str) -> Result<Arguments, clap::Error> {
        Arguments::parse_args(line.split(' ').map(OsString::from))
    }

    #[test]
    fn command_definition_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn serve_flags_override_settings() {
        let line = "oncekey serve --listen 127.0.0.1:1 --upstream http://h:2 --store memory: --admin 127.0.0.1:3 \
                    --profile stripe";
        let Command::Serve(serve) = parse(line).expect("valid arguments").command else { panic!("not serve") };
        let config = load(&serve.sources(Environment::default())).expect("valid config").config;
        assert_eq!(config.listen.to_string(), "127.0.0.1:1");
        assert_eq!(config.upstream.describe(), "http://h:2");
        assert_eq!(config.store.url.to_string(), "memory:");
        assert_eq!(config.admin.listen.to_string(), "127.0.0.1:3");
        assert_eq!(config.response_options.format().profile, oncekey_core::problem::Profile::Stripe);
    }

    #[test]
    fn redis_lock_requires_postgres() {
        let load = |line| {
            let Command::Serve(serve) = parse(line).expect("valid arguments").command else { panic!("not serve") };
            load(&serve.sources(Environment::default())).map(|loaded| loaded.config.store.redis_lock.is_some())
        };
        assert!(matches!(load("oncekey serve --store postgres://h/d --redis-lock redis://h"), Ok(true)));
        let error = load("oncekey serve --store sqlite:x.db --redis-lock redis://h").expect_err("an embedded store");
        assert!(error.to_string().contains("flag --redis-lock: redis_lock: requires a postgres:// store"), "{error}");
    }

    #[test]
    fn store_commands_accept_store_flags() {
        for command in ["migrate", "sweep", "stats", "records list", "records purge --state unknown"] {
            assert!(parse(&format!("oncekey {command} --store memory:")).is_ok(), "{command}");
            let with_namespace = parse(&format!("oncekey {command} --store memory: --namespace pay"));
            assert!(with_namespace.is_ok(), "{command}");
        }
    }
}
