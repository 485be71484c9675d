//! References to secrets. Errors never repeat the input, which may be a secret.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use oncekey_store::pasted::may_be_secret;

use crate::config::Environment;

/// Parses the path of a file. Refuses a pasted secret, because logs and `check-config` print paths.
pub(super) fn parse_path(text: &str) -> Result<PathBuf, String> {
    if may_be_secret(text) {
        return Err("expected a path, not a secret or a file's contents; save the value in a file".to_owned());
    }
    Ok(text.into())
}

/// The location of a secret. Settings hold this reference instead of the secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SecretRef {
    /// `env:NAME`.
    Environment(String),
    /// `file:PATH`. Surrounding whitespace in the file is ignored.
    File(PathBuf),
}

/// The maximum length of a secret, chosen to fit comfortably in an HTTP header.
const MAX_SECRET_BYTES: usize = 4096;

impl FromStr for SecretRef {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            Some(("env" | "file", "")) => Err("missing name after the colon".to_owned()),
            Some(("env", name)) if name.contains(['=', '\0']) || may_be_secret(name) => {
                Err("invalid environment variable name".to_owned())
            }
            Some(("env", name)) => Ok(Self::Environment(name.to_owned())),
            Some(("file", path)) => parse_path(path).map(Self::File),
            _ => Err("inline secrets are not allowed; refer to a variable or file".to_owned()),
        }
    }
}

impl fmt::Display for SecretRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Environment(name) => write!(f, "env:{name}"),
            Self::File(path) => write!(f, "file:{}", path.display()),
        }
    }
}

impl SecretRef {
    /// Reads the secret. It must be visible ASCII because it is sent in a header. Errors never
    /// include the value.
    pub(crate) fn read(&self, environment: &Environment) -> Result<String, String> {
        let text = self.read_text(environment)?;
        if text.len() > MAX_SECRET_BYTES || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!("{self} must contain 1 to {MAX_SECRET_BYTES} visible ASCII characters"));
        }
        Ok(text)
    }

    /// Reads any text that is not empty.
    pub(crate) fn read_text(&self, environment: &Environment) -> Result<String, String> {
        let text = match self {
            Self::Environment(name) => environment.get(name)?.ok_or_else(|| format!("{name} is not set"))?.to_owned(),
            Self::File(path) => std::fs::read_to_string(path)
                .map_err(|error| format!("cannot read {}: {error}", path.display()))?
                .trim()
                .to_owned(),
        };
        if text.is_empty() {
            return Err(format!("{self} is empty"));
        }
        Ok(text)
    }
}
