//! Command-line definition. Usage errors exit with status 64.

mod records;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use tracing::level_filters::LevelFilter;

use crate::config::{Flag, Purpose, Sources};

pub(crate) use records::{AuditArguments, ChangeArguments, RecordSelector, RecordsCommand, ResolveAs, Selection};

const EXAMPLES: &str = "\
Examples:
  oncekey demo
  oncekey serve --upstream http://127.0.0.1:3000 --scope authorization
  oncekey records list --state unknown";

/// Makes HTTP APIs execute each operation once.
#[derive(Parser)]
#[command(name = "oncekey", version, propagate_version = true, after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) logging: LoggingArguments,
    #[command(subcommand)]
    pub(crate) command: Command,
    /// The file and the settings that the flags name. The caller adds the environment.
    #[arg(skip = Sources { purpose: Purpose::Operate, ..Sources::default() })]
    pub(crate) sources: Sources,
    /// Whether `--json` was given.
    #[arg(skip)]
    pub(crate) json: bool,
}

/// Logging options. Logs go to stderr.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Logging")]
pub(crate) struct LoggingArguments {
    /// Log format [default: text on a terminal, json otherwise]
    #[arg(long, global = true, value_enum, value_name = "FORMAT")]
    pub(crate) log_format: Option<LogFormat>,
    /// Log level; overrides RUST_LOG [default: info]
    #[arg(long, global = true, value_parser = level_parser(), value_name = "LEVEL")]
    pub(crate) log_level: Option<LevelFilter>,
}

/// Log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

fn level_parser() -> impl TypedValueParser<Value = LevelFilter> {
    PossibleValuesParser::new(["off", "error", "warn", "info", "debug", "trace"]).try_map(|name| name.parse())
}

/// The flags that override a setting, with its name. Their values are validated later, together with
/// the file and the environment.
const SETTING_FLAGS: [(&str, &str); 8] = [
    ("--listen", "listen"),
    ("--upstream", "upstream"),
    ("--scope", "scope"),
    ("--store", "store"),
    ("--redis-lock", "redis_lock"),
    ("--admin", "admin.listen"),
    ("--profile", "profile"),
    ("--namespace", "namespace"),
];

const SERVE_FLAGS: [&str; 8] =
    ["--config", "--listen", "--upstream", "--scope", "--store", "--redis-lock", "--admin", "--profile"];

const STORE_FLAGS: [&str; 3] = ["--store", "--namespace", "--config"];

/// Defines a flag that several commands share. [`Arguments::parse_args`] reads its value.
fn flag(name: &'static str) -> Arg {
    // A global flag also applies to the subcommands of its command.
    let flag = Arg::new(name).long(&name[2..]).global(true);
    let (value_name, help) = match name {
        "--json" => return flag.action(ArgAction::SetTrue).help("Print JSON"),
        "--config" => ("FILE", "The configuration file (TOML) [default: $ONCEKEY_CONFIG]"),
        "--listen" => ("ADDR", "Address to listen on [default: 127.0.0.1:8080]"),
        "--upstream" => {
            ("URL", "URL of the API to protect, or unix:PATH; repeat for replicas [default: http://127.0.0.1:3000]")
        }
        "--scope" => (
            "SOURCE",
            "How callers are identified, such as authorization or cookie:NAME; required unless the configuration sets it",
        ),
        "--store" => ("URL", "Record store: sqlite:PATH, postgres://... or redis://... [default: sqlite:oncekey.db]"),
        "--redis-lock" => {
            ("URL", "Redis server that keeps duplicates of running requests away from a postgres:// store")
        }
        "--admin" => ("ADDR", "Address for health checks, metrics and the admin API [default: 127.0.0.1:9464]"),
        "--profile" => ("NAME", "Convention that clients expect: default, ietf, stripe, yookassa, webhook or jsonrpc"),
        "--namespace" => ("NAME", "Namespace to use instead of the configured one"),
        _ => unreachable!("{name} is not a shared flag"),
    };
    let flag = flag.value_name(value_name).help(help);
    match name {
        "--config" => flag.value_parser(clap::value_parser!(PathBuf)),
        "--upstream" | "--scope" => flag.action(ArgAction::Append),
        _ => flag,
    }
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
    #[command(args = SERVE_FLAGS.map(flag))]
    Serve,
    /// Serve the dashboard, admin API and metrics without a gateway
    ///
    /// For applications that use the Rust library, the Python package or the SQL interface.
    /// Requires a postgres:// store with the current schema. It never migrates or sweeps.
    #[command(args = STORE_FLAGS.map(flag), arg = flag("--admin"))]
    #[command(mut_arg("--store", |store| store.help("The application's database: postgres://...")))]
    Dashboard,
    /// Run a local demo: a sample orders API behind the gateway
    Demo(DemoArguments),
    /// Validate a configuration and print the effective settings with their sources
    #[command(arg = flag("--config"))]
    CheckConfig {
        /// The same as --config
        #[arg(conflicts_with = "--config")]
        file: Option<PathBuf>,
    },
    /// Check that the gateway could start and reach its store and upstream
    ///
    /// Also checks the configuration, secrets and TLS files. Nothing is modified.
    ///
    /// Exit status: 0 if `serve` would run, 64 for a configuration error, 69 if a required service
    /// is unavailable, 1 for any other error.
    #[command(args = SERVE_FLAGS.map(flag), arg = flag("--json"))]
    Check,
    /// Show the key, scope, canonical form and fingerprint of a request
    ///
    /// Requests are read in HTTP/1.1 format: request line, headers, empty line, body. Lines may end
    /// with LF. Without Content-Length, the body is the rest of the file minus one trailing
    /// newline and the spaces before it.
    ///
    /// Given two requests, checks whether the second is a retry of the first and lists their
    /// differences. Exits with status 1 if the gateway would reject a request or if the second is
    /// not a retry.
    #[command(args = ["--config", "--json"].map(flag))]
    Explain(ExplainArguments),
    /// Check from the outside that an API honors Idempotency-Key
    ///
    /// Works with any server. Checks replay, concurrent duplicates, key reuse, scope isolation, client
    /// disconnect, path spellings and replay without credentials. Sends at most 100 requests, which are
    /// real writes.
    ///
    /// Exit status: 1 if a check fails, 69 if the server is unreachable, 64 for invalid arguments,
    /// and otherwise 0. An inconclusive check counts as a failure only with --strict.
    #[command(arg = flag("--json"))]
    Verify(crate::cli::verify::VerifyArguments),
    /// Create or upgrade the store's schema
    #[command(args = STORE_FLAGS.map(flag))]
    Migrate {
        /// Print the schema SQL for a postgres:// store instead of running it
        #[arg(long)]
        print_sql: bool,
    },
    /// Copy records and the audit log to another store
    ///
    /// Stop all gateways first. The copy covers every namespace and needs no encryption keys. It marks the source as
    /// retired, and marks the destination as incomplete until the copy finishes. `serve` does not start with a retired
    /// or incomplete store. If the copy is interrupted, run the same command again to resume.
    ///
    /// Exits with status 1 if a gateway or an application holds a lease, or the destination has a conflicting record.
    #[command(arg = flag("--json"))]
    Copy(CopyArguments),
    /// Inspect, resolve and purge records
    #[command(subcommand, args = STORE_FLAGS.map(flag), arg = flag("--json"))]
    Records(RecordsCommand),
    /// Check whether the gateway on this machine is ready
    ///
    /// Requests /readyz from the admin listener. Exits with status 1 if the gateway is starting,
    /// draining or unreachable. The container image uses this command as its health check.
    #[command(args = ["--admin", "--config"].map(flag))]
    Health,
    /// Delete expired records now
    ///
    /// Also marks records as unknown if their gateway's lease has expired. Running gateways do both
    /// periodically.
    ///
    /// It never deletes the steps of resumable routes. If you have turned off the sweeps of the Rust library or the
    /// Python package, schedule `SELECT oncekey.sweep(100)` instead, and repeat it until it returns less than 10.
    #[command(args = STORE_FLAGS.map(flag), arg = flag("--json"))]
    Sweep {
        /// Reason to record in the audit log
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// Show record counts, store size and guarantee levels
    #[command(args = STORE_FLAGS.map(flag), arg = flag("--json"))]
    Stats,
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
    /// Returns whether the command takes a configuration file.
    pub(crate) fn takes_config(&self) -> bool {
        !matches!(self, Self::Demo(_) | Self::Verify(_) | Self::Copy(_) | Self::Completions { .. } | Self::Man { .. })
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

/// Arguments of `explain`.
#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArguments {
    /// File containing a request, or `-` for stdin [default: stdin]; pass twice to compare two requests
    #[arg(long = "request", value_name = "FILE")]
    requests: Vec<PathBuf>,
    /// Read the request from stdin
    #[arg(value_name = "-", value_parser = ["-"], hide_possible_values = true, conflicts_with = "requests")]
    stdin: Option<String>,
}

impl ExplainArguments {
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
    #[arg(long, value_name = "URL", conflicts_with_all = ["from", "to", "--json"])]
    pub(crate) reactivate: Option<String>,
}

impl Arguments {
    /// Parses and validates a command line. `--help` and `--version` are also returned as errors;
    /// use [`clap::Error::use_stderr`] to tell them from usage errors.
    pub(crate) fn parse_args(args: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let matches = Self::command().try_get_matches_from(args)?;
        let mut arguments = Self::from_arg_matches(&matches)?;
        let conflict = |text| Self::command().error(ErrorKind::ArgumentConflict, text);
        match &arguments.command {
            Command::Records(records) => records.validate().map_err(conflict)?,
            Command::Explain(explain) => explain.validate().map_err(conflict)?,
            Command::Serve | Command::Check | Command::CheckConfig { .. } => arguments.sources.purpose = Purpose::Serve,
            _ => {}
        }
        let (_, matches) = matches.subcommand().expect("a command is required");
        // Looking up a flag that the command does not have is an error.
        arguments.json = matches!(matches.try_get_one("--json"), Ok(Some(true)));
        arguments.sources.file = matches.try_get_one("--config").ok().flatten().cloned();
        for (name, setting) in SETTING_FLAGS {
            if let Ok(Some(values)) = matches.try_get_many::<String>(name) {
                let text = values.cloned().collect::<Vec<_>>().join(",");
                arguments.sources.flags.push(Flag { name, setting, text });
            }
        }
        Ok(arguments)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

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
        let config = load(&parse(line).expect("valid arguments").sources).expect("valid config").settings;
        assert_eq!(config.listen.to_string(), "127.0.0.1:1");
        assert_eq!(config.describe_upstream(), "http://h:2");
        assert_eq!(config.store.to_string(), "memory:");
        assert_eq!(config.admin_listen.to_string(), "127.0.0.1:3");
        assert_eq!(config.profile.value, oncekey_core::problem::Profile::Stripe);
    }

    #[test]
    fn redis_lock_requires_postgres() {
        let load = |line| {
            load(&parse(line).expect("valid arguments").sources).map(|config| config.settings.redis_lock.is_some())
        };
        assert_matches!(load("oncekey serve --scope path --store postgres://h/d --redis-lock redis://h"), Ok(true));
        let error = load("oncekey serve --store sqlite:x.db --redis-lock redis://h").expect_err("an embedded store");
        assert!(error.to_string().contains("flag --redis-lock: redis_lock: requires a postgres:// store"), "{error}");
    }

    #[test]
    fn store_commands_accept_store_flags() {
        for command in ["migrate", "sweep", "stats", "records list", "records purge --scope acc-1"] {
            assert!(parse(&format!("oncekey {command} --store memory:")).is_ok(), "{command}");
            let with_namespace = parse(&format!("oncekey {command} --store memory: --namespace pay"));
            let settings = load(&with_namespace.expect(command).sources).expect(command).settings;
            assert_eq!(format!("{} {}", settings.store, settings.namespace.as_str()), "memory: pay");
        }
    }
}
