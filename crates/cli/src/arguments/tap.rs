//! The arguments of `oncekey tap`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::PossibleValuesParser;
use oncekey_config::{Environment, Purpose, Sources};
use oncekey_core::RecordId;
use reqwest::Url;

/// Arguments of `tap`.
#[derive(Clone, Debug, Args)]
pub(crate) struct TapArguments {
    /// URL of the gateway's admin listener [default: the `admin.listen` setting]
    #[arg(value_name = "URL", value_parser = parse_url)]
    pub(crate) url: Option<Url>,
    /// The configuration file (TOML) to read the admin address and token from
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    filter: TapFilterArguments,
    /// Print one JSON object per line
    #[arg(long)]
    pub(crate) json: bool,
}

/// Request filter. An empty filter matches all requests.
#[derive(Clone, Debug, Args)]
struct TapFilterArguments {
    /// Only requests for this route; `-` selects requests that match no route
    #[arg(long, value_name = "PATH", allow_hyphen_values = true)]
    route: Option<String>,
    /// Only these outcomes
    #[arg(long, value_parser = PossibleValuesParser::new(oncekey_tower::outcomes()), value_delimiter = ',')]
    outcome: Vec<String>,
    /// Only requests with this method
    #[arg(long, value_name = "METHOD")]
    method: Option<String>,
    /// Only requests in this scope
    #[arg(long, value_name = "SCOPE")]
    scope: Option<String>,
    /// Only requests with this key
    #[arg(long, value_name = "KEY")]
    key: Option<String>,
    /// Only requests with this operation ID
    #[arg(long, value_name = "ID")]
    id: Option<RecordId>,
}

impl TapArguments {
    /// Returns the configuration sources.
    pub(crate) fn sources(&self, environment: Environment) -> Sources {
        Sources { file: self.config.clone(), flags: Vec::new(), environment, purpose: Purpose::Operate }
    }

    /// Returns the filter as admin API query parameters.
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        let TapFilterArguments { route, outcome, method, scope, key, id } = self.filter.clone();
        let outcome = (!outcome.is_empty()).then(|| outcome.join(","));
        let id = id.map(|id| id.to_string());
        let params =
            [("route", route), ("outcome", outcome), ("method", method), ("scope", scope), ("key", key), ("id", id)];
        params.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }
}

/// Parses a listener URL. The scheme defaults to `http://`.
fn parse_url(text: &str) -> Result<Url, String> {
    let text = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
    let url: Url = text.parse().map_err(|error| format!("{error}"))?;
    match url.scheme() {
        "http" | "https" if url.has_host() => Ok(url),
        _ => Err("expected an http:// or https:// URL".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use crate::arguments::{Arguments, Command};

    fn parse_query(line: &str) -> Result<Vec<(&'static str, String)>, String> {
        let line = format!("oncekey tap {line}");
        let arguments =
            Arguments::parse_args(line.split_whitespace().map(OsString::from)).map_err(|error| error.to_string())?;
        let Command::Tap(tap) = arguments.command else { panic!("not tap") };
        Ok(tap.query())
    }

    #[test]
    fn filters_become_query_parameters() {
        let query =
            parse_query("localhost:1 --outcome key_reused,unknown --outcome shadow_key_reused --route - --method POST");
        let pairs: Vec<_> = query.unwrap().iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(pairs, ["route=-", "outcome=key_reused,unknown,shadow_key_reused", "method=POST"]);
    }

    #[test]
    fn invalid_arguments_are_rejected() {
        let error = parse_query("--outcome replyed").expect_err("invalid outcome");
        assert!(oncekey_tower::outcomes().all(|outcome| error.contains(outcome)), "{error}");
        assert!(parse_query("--id 7").is_err());
        assert!(parse_query("ftp://gateway").is_err());
    }
}
